/**
 * Function calls whose arguments decide whether they leave or read session state.
 *
 * @module
 */

import { withElements } from "../lists.ts";
import { isMark, isWord, type Span, type Token, wordAt, wordOf, wordsOf } from "../span.ts";

/** Without a limit, nested calls would take quadratic time. */
const MAX_ARGUMENT_TOKENS = 256;

/** The arguments of the call whose name is at `name`; none if they are too long. */
export function argumentsOf(tokens: readonly Token[], name: number): readonly (readonly Token[])[] {
  const all: Token[][] = [[]];
  for (let at = name + 2, depth = 0, token; (token = tokens[at]); at++) {
    const word = wordOf(token);
    if (at > name + MAX_ARGUMENT_TOKENS) return [];
    if (word === "(" || word === "[") depth++;
    else if ((word === ")" || word === "]") && --depth < 0) break;
    if (word === "," && depth === 0) all.push([]);
    else all.at(-1)?.push(token);
  }
  return all;
}

/** Whether `set_config(…, …, true)` holds for the transaction only. Anything but a plain `true` may not. */
export function isLocal({ tokens }: Span, name: number): boolean {
  return wordsOf(argumentsOf(tokens, name).slice(1).pop() ?? []).join() === "true";
}

/** Whether a replication slot is temporary: its third argument, or the one with that name, is a plain `true`. */
export function isTemporarySlot(span: Span, name: number, text: string): boolean {
  const length = argumentsOf(span.tokens, name).reduce((sum, one) => sum + one.length + 1, 2);
  const call = withElements(span.tokens.slice(name, name + length), text);
  return argumentsOf(call, 0).map(wordsOf).some(([first, , third], i) =>
    first === "temporary" ? third === "true" : i === 2 && first === "true"
  );
}

/**
 * Whether a sequence belongs to the table of the INSERT, as in `insert into orders (id, code) values (default,
 * 'A' || currval('orders_id_seq'))`. The new row itself has just advanced it.
 */
export function isOwnSequence(span: Span, text: string): boolean {
  if (wordAt(span, span.from) !== "insert") return false;
  let at = span.from + 2;
  while (isMark(span.tokens[at + 1], ".")) at += 2;
  const table = span.tokens[at]?.text ?? "";
  while (at < span.to && !isWord(span.tokens[at], "currval")) at++;
  while (at < span.to && span.tokens[at]?.kind !== "string") at++;
  const literal = span.tokens[at];
  if (table === "" || !literal || at >= span.to) return false;
  const named = text.slice(literal.start, literal.end).replaceAll(/['"]/g, "").split(".").at(-1);
  return named === table || named?.startsWith(`${table}_`) === true;
}
