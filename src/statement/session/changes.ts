/**
 * The settings that a PostgreSQL statement changes or rolls back, and whether it changes the schema.
 *
 * @module
 */

import { argumentsOf } from "../functions/session-arguments.ts";
import { withElements } from "../lists.ts";
import { contentOf } from "../literals.ts";
import { isMark, type Span, type Token, wordAt, wordOf, wordsOf } from "../span.ts";
import { stepOf } from "../transaction-control.ts";
import { changesOfCode } from "./code.ts";
import { type Argument, type SessionChange, setToUnknown } from "./session-use.ts";
import {
  endsWithTransaction,
  evaluatedIn,
  hasTemporaryKeyword,
  writesSettings,
} from "./clauses.ts";

/** The changes of one statement of `text`, in their order. Those inside called functions are not seen. */
export function readChanges(span: Span, text: string): readonly SessionChange[] {
  const { tokens, from, to } = span;
  const step = stepOf(span, "postgres");
  if (step === "ends" || step === "chains") return [{ kind: "end" }];
  const verb = wordAt(span, from);
  switch (verb) {
    case "set":
    case "reset":
      return [readSet(span, text, verb === "reset")];
    case "discard":
      return readDiscard(wordAt(span, from + 1));
    case "savepoint":
      return [{ kind: verb }];
    case "rollback":
      return step === "none" ? [] : [{ kind: "rollback to" }];
    case "create":
    case "alter":
    case "drop":
      return readDefinition(span, text);
    case "do":
      return changesOfCode(text.slice(tokens[from]?.start, tokens[to]?.start));
    default:
      return writesSettings(span) ? [setToUnknown(undefined)] : readCalls(span, text);
  }
}

/** `next` is the word after DISCARD. */
function readDiscard(next: string): readonly SessionChange[] {
  if (next.startsWith("temp")) return [{ ...setToUnknown("temp"), value: null }];
  return next === "all" ? [{ kind: "discard" }] : [];
}

/** Reads a CREATE, ALTER or DROP. */
function readDefinition(span: Span, text: string): readonly SessionChange[] {
  const { from, to } = span;
  const next = wordAt(span, from + 1);
  // An index changes no parameter or column type, and the server replans statements by itself.
  if (next === "index" || next === "unique") return [];
  const own: SessionChange = hasTemporaryKeyword(span, from + (next === "or" ? 3 : 1))
    ? setToUnknown("temp", endsWithTransaction(span))
    : { kind: "ddl" };
  // The server restores the settings after the query of a materialized view.
  const maySet = next !== "materialized" && evaluatedIn(span).from < to;
  return maySet ? [own, ...readCalls(span, text)] : [own];
}

/** The settings that have a syntax of their own. */
const KEYWORDS: ReadonlyMap<string, string> = new Map([
  ["time zone", "timezone"],
  ["xml option", "xmloption"],
  ["session authorization", "session_authorization"],
  ["role", "role"],
  ["schema", "search_path"],
  ["names", "client_encoding"],
]);

/** The setting that the two keywords at this position name, as TIME ZONE does. */
function settingOfPair(span: Span, at: number): string | undefined {
  return KEYWORDS.get(`${wordAt(span, at)} ${wordAt(span, at + 1)}`);
}

/** The scope after SET or RESET, if the statement has one. */
function scopeOf(span: Span): "local" | "session" | undefined {
  const at = span.from + 1;
  // `set local.name = …` sets a variable of the application.
  if (isMark(span.tokens[at + 1], ".") || settingOfPair(span, at)) return undefined;
  const word = wordAt(span, at);
  return word === "local" || word === "session" ? word : undefined;
}

/** The setting that a SET or RESET names. */
interface Target {
  readonly name: string;
  /** `assignment`: TO or = follows the name. `keyword`: the setting has a syntax of its own. */
  readonly form: "assignment" | "keyword" | "other";
  readonly valueAt: number;
}

function readTarget(span: Span, first: number, isReset: boolean): Target {
  const { tokens } = span;
  let end = first + 1;
  while (isMark(tokens[end], ".")) end += 2;
  const name = tokens.slice(first, end).map((token) => token.text).join("").toLowerCase();
  if (!isReset && /^(?:to|=)$/.test(tokens[end]?.text ?? "")) {
    return { name, form: "assignment", valueAt: end + 1 };
  }
  const ofPair = settingOfPair(span, first);
  const keyword = ofPair ?? KEYWORDS.get(name);
  return {
    name: keyword ?? name,
    form: keyword ? "keyword" : "other",
    valueAt: ofPair ? end + 1 : end,
  };
}

function readSet(span: Span, text: string, isReset: boolean): SessionChange {
  const { tokens, from, to } = span;
  const scope = scopeOf(span);
  const first = from + (scope === undefined ? 1 : 2);
  const { name, form, valueAt } = readTarget(span, first, isReset);
  const value = text.slice(tokens[valueAt]?.start, tokens[to - 1]?.end);
  const resets = isReset || /^default$/i.test(value) && (form === "assignment" || name !== "role");
  const isPlain = isReset
    ? valueAt === to && scope === undefined
    : scope !== "local" && form !== "other";
  return {
    kind: "set",
    name: name === "" ? undefined : name,
    value: resets ? null : ["set", wordAt(span, valueAt) === "from" ? undefined : value],
    isLocal: String(scope === "local"),
    scopeAt: isPlain ? tokens[first]?.start : undefined,
  };
}

/** Keywords that may make a `set_config` call in the same statement run zero times, or several times. */
const CONDITIONAL = /^(?:from|where|having|case|coalesce|and|or|limit|offset|fetch|with)$/;
/** The tokens of an expression whose value depends only on its literals and parameters. */
const OF_A_CONSTANT = /^(?:[(),']|\|\||::|text|varchar|concat|format|quote_ident)$/;
/** `select set_config(name, value, false) [as alias], …`, with strings and parameters as arguments. */
const ONLY_CALLS =
  /^select(?:(?: ,)? (?:pg_catalog \. )?set_config \((?: (?:'|\$\d+|null)(?: :: text)? ,){2} false \)(?: as \S+)?)+$/;

function readCalls(span: Span, text: string): readonly SessionChange[] {
  const own = span.tokens.slice(span.from, span.to);
  if (!own.some((token) => token.text === "set_config")) return [];
  const tokens = withElements(own, text), words = wordsOf(tokens);
  const isCertain = words[0] === "select" && !words.some((word) => CONDITIONAL.test(word));
  const isPlain = words.includes("false") && ONLY_CALLS.test(words.join(" "));
  const toPart = (token: Token): Argument =>
    OF_A_CONSTANT.test(wordOf(token))
      ? token.kind + text.slice(token.start, token.end)
      : toArgument([token], text);
  return tokens.flatMap((token, at) => {
    if (token.text !== "set_config" || words[at + 1] !== "(") return [];
    const [first = [], value, third = []] = argumentsOf(tokens, at);
    const name = toArgument(first, text);
    return {
      kind: "set",
      name: typeof name === "string" ? name.toLowerCase() : name,
      value: isCertain && value ? value.map(toPart) : [undefined],
      isLocal: toArgument(third, text),
      scopeAt: isPlain ? third[0]?.start : undefined,
    };
  });
}

function toArgument([first, ...rest]: readonly Token[], text: string): Argument {
  if (!/^(?:::(?:text|varchar|bool|boolean))?$/.test(wordsOf(rest).join(""))) return undefined;
  if (first?.kind === "param") return Number(first.text.slice(1)) - 1;
  const source = first ? text.slice(first.start, first.end) : "";
  if (/^['$]/.test(source)) return contentOf(source);
  return /^(?:true|false)$/i.test(source) ? first?.text : undefined;
}
