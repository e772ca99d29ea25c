/**
 * Finds the statements that only change settings of the session, and writes their transaction-local forms. Values are
 * not parsed: the server evaluates them.
 *
 * @module
 */

import { afterParenthesis, isMark, isName, isWord, type Span, wordAt } from "../span.ts";

/** A statement whose only effect is to change settings. */
export interface SettingCommand {
  /** `SELECT`: a list of `set_config()` calls. `DISCARD`: DISCARD ALL. */
  readonly tag: "SET" | "RESET" | "SELECT" | "DISCARD";
  /** The name of each setting, or the index of the parameter that holds it. `all` stands for all settings. */
  readonly names: readonly (string | number)[];
  /** Whether it restores the default. */
  readonly resets: boolean;
  /** The statement with its effect limited to the transaction. Empty if it `resets`. */
  readonly local: string;
}

/** The settings that have a syntax of their own. */
const KEYWORDS: ReadonlyMap<string, string> = new Map([
  ["time zone", "timezone"],
  ["xml option", "xmloption"],
  ["role", "role"],
  ["schema", "search_path"],
  ["names", "client_encoding"],
]);

/** Reads one statement of `text`. `undefined`: it does something else, or more. */
export function readSettingCommand(span: Span, text: string): SettingCommand | undefined {
  const verb = wordAt(span, span.from);
  if (verb === "select") return readCalls(span, text);
  if (verb === "set" || verb === "reset") return readSet(span, text, verb === "reset");
  const discards = verb === "discard" && wordAt(span, span.from + 1) === "all";
  return discards ? { tag: "DISCARD", names: ["all"], resets: true, local: "" } : undefined;
}

function readSet(span: Span, text: string, isReset: boolean): SettingCommand | undefined {
  const { tokens, from, to } = span;
  // It also ends a SET ROLE.
  if (wordAt(span, from + 1) === "session" && wordAt(span, from + 2) === "authorization") {
    return { tag: "RESET", names: ["session_authorization", "role"], resets: true, local: "" };
  }
  const hasScope = !isReset && wordAt(span, from + 1) === "session" && isName(tokens[from + 2]);
  const first = from + (hasScope ? 2 : 1);
  let at = first + 1;
  while (isMark(tokens[at], ".")) at += 2;
  let name: string | undefined = tokens.slice(first, at).map((token) => token.text).join("");
  if (isReset ? at === to : wordAt(span, at) === "to" || text[tokens[at]?.start ?? -1] === "=") {
    at++;
  } else name = KEYWORDS.get(name) ?? KEYWORDS.get(`${name} ${wordAt(span, at++)}`);
  if (!name || !isName(tokens[first]) || isReset && at < to) return undefined;
  const value = at === to - 1 ? wordAt(span, at) : "";
  const resets = isReset || value === "default" && wordAt(span, at - 1) !== "role";
  const local = resets ? "" : `set local ${text.slice(tokens[first]?.start, tokens[to - 1]?.end)}`;
  return { tag: isReset ? "RESET" : "SET", names: [name], resets, local };
}

/** `select set_config(name, value, false) [as alias], …`, with constants and parameters as arguments. */
function readCalls(span: Span, text: string): SettingCommand | undefined {
  const { tokens, to } = span;
  const names: (string | number)[] = [];
  let local = "";
  let at = span.from;
  do {
    at += wordAt(span, at + 1) === "pg_catalog" && isMark(tokens[at + 2], ".") ? 3 : 1;
    if (wordAt(span, at) !== "set_config" || !isMark(tokens[at + 1], "(")) return undefined;
    const end = afterParenthesis(span, at + 1);
    const [name, ...rest] = tokens.slice(at + 2, end - 1).filter((token, i, all) =>
      !isMark(token, "::") && !(isWord(token, "text") && isMark(all[i - 1], "::"))
    );
    const scope = rest.pop();
    const isPlain = rest.every((token) =>
      token.kind === "string" || token.kind === "param" || isMark(token, ",")
    );
    if (!name || !scope || !isPlain || !isWord(scope, "false")) return undefined;
    if (name.kind === "param") names.push(Number(text.slice(name.start + 1, name.end)) - 1);
    else if (text[name.start] === "'") names.push(text.slice(name.start + 1, name.end - 1));
    else return undefined;
    // As long as `false`, so positions in both texts are equal.
    local += `${text.slice(local.length, scope.start)}true `;
    at = wordAt(span, end) === "as" ? end + 2 : end;
  } while (at < to && isMark(tokens[at], ","));
  if (at !== to) return undefined;
  return { tag: "SELECT", names, resets: false, local: local + text.slice(local.length) };
}
