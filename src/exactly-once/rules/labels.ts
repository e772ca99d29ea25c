/**
 * Tells the settings that may differ in a repeat from those that may stand for a tenant, in a session and in a statement.
 * Stored digests depend on what this computes.
 *
 * @module
 */

import { afterParenthesis, isMark, isWord, type Token } from "../../statement/span.ts";

/** Whether one of PostgreSQL's settings only names, logs or limits a statement. A name with a dot is the application's own. */
export function isLabelOrTimeout(name: string): boolean {
  if (name.includes(".")) return false;
  return name === "application_name" || name === "client_min_messages" ||
    name.startsWith("log_") || name.endsWith("_timeout");
}

/** The setting that a SET statement names, in lower case; `undefined`: it is none, or the name has a dot. */
export function nameOfSet(tokens: readonly Token[]): string | undefined {
  if (!isWord(tokens[0], "set")) return undefined;
  const at = isWord(tokens[1], "local") || isWord(tokens[1], "session") ? 2 : 1;
  return isMark(tokens[at + 1], ".") ? undefined : tokens[at]?.text;
}

/** A call of `set_config`. Its arguments are the tokens from `from` up to `to`. */
export interface ConfigCall {
  readonly from: number;
  readonly to: number;
  readonly isLabel: boolean;
}

export function configCallsIn(
  text: string,
  tokens: readonly Token[],
  params: readonly unknown[],
): ConfigCall[] {
  return tokens.flatMap((token, at) => {
    if (!isWord(token, "set_config") || !isMark(tokens[at + 1], "(")) return [];
    const to = afterParenthesis({ tokens, from: 0, to: tokens.length }, at + 1) - 1;
    const name = isMark(tokens[at + 3], ",") ? valueOf(text, tokens[at + 2], params) : undefined;
    const isLabel = typeof name === "string" && isLabelOrTimeout(name.toLowerCase());
    return { from: at + 2, to, isLabel };
  });
}

/** The value of a parameter, or the content of a plain string. */
export function valueOf(
  text: string,
  token: Token | undefined,
  params: readonly unknown[],
): unknown {
  const source = text.slice(token?.start, token?.end);
  if (token?.kind === "param") return params[Number(source.slice(1)) - 1];
  return token?.kind === "string" && source.startsWith("'") ? source.slice(1, -1) : undefined;
}

/** Whether a statement does nothing but set one label or timeout, by SET or by `select set_config(…)`. */
export function onlySetsLabel(
  text: string,
  tokens: readonly Token[],
  params: readonly unknown[],
): boolean {
  const end = tokens.findLastIndex((token) => !isMark(token, ";"));
  if (tokens.slice(0, end).some((token) => isMark(token, ";"))) return false;
  if (isWord(tokens[0], "set")) return isLabelOrTimeout(nameOfSet(tokens) ?? "");
  const [call] = isWord(tokens[0], "select") ? configCallsIn(text, tokens, params) : [];
  const from = isWord(tokens[1], "pg_catalog") ? 5 : 3;
  return call?.isLabel === true && call.from === from && call.to === end;
}
