/**
 * Function calls: whether a name before a parenthesis is one, by the tokens around it.
 *
 * Types (`::numeric(10, 2)`), aliases (`as t (a, b)`), the names of a WITH and intervals (`'1' second(2)`) look
 * the same. `test/src/statement/calls.test.ts` compares the result with PostgreSQL's own parser.
 *
 * @module
 */

import { closesValue, opensValue } from "../keywords.ts";
import { isMark, isName, isWord, type Span, wordAt } from "../span.ts";

/**
 * Keywords that PostgreSQL does not reserve, but that a value follows: `at time zone f()`. And the same of
 * MySQL: `a div f()`, `select sql_no_cache f()`.
 */
const BEFORE_VALUES =
  /^(?:content|default|document|escape|groups|passing|path|range|ref|rows|value|version|zone|binary|distinctrow|div|high_priority|interval|mod|r(?:like|egexp)|sql_\w+|xor)$/;
/** Keywords before a table with its columns, a type, or a sampling method. */
const BEFORE_NAMES = /^(?:as|into|tablesample)$/;

/** Whether the keyword is reserved: no function has such a name. */
export function isReserved(word: string): boolean {
  return opensValue(word) || closesValue(word);
}

/**
 * Whether the name at `at`, which a parenthesis follows, is a function call.
 *
 * @param opened the position of the opening parenthesis that belongs to the last closed one
 */
export function isCall(span: Span, at: number, opened: number): boolean {
  const { tokens, from } = span;
  let start = at;
  while (start - 2 >= from && isMark(tokens[start - 1], ".")) start -= 2;
  const before = start > from ? tokens[start - 1] : undefined;
  if (!before) return true;
  if (before.kind === "word") return mayStandBefore(before.text, span, at);
  if (isMark(before, ")")) return standBeforeValue(span, opened);
  if (isMark(before, ",")) return !isWithName(span, at);
  return !/^(?:string|quoted|param)$/.test(before.kind) && !isMark(before, "::");
}

/** Whether a call may follow the word. */
function mayStandBefore(word: string, span: Span, at: number): boolean {
  if (BEFORE_NAMES.test(word)) return false;
  if (word === "with" || word === "recursive") return !isWithName(span, at);
  if (word === "on") return !isWord(span.tokens[at], "conflict");
  return opensValue(word) || BEFORE_VALUES.test(word);
}

/** Whether a value follows the parentheses that open at `open`: `distinct on (a) f()`, `1 operator(+) f()`. */
function standBeforeValue(span: Span, open: number): boolean {
  const word = wordAt(span, open - 1);
  return word === "operator" || word === "on" && wordAt(span, open - 2) === "distinct";
}

/**
 * Whether the name defines a part of a WITH: `name (column, …) as (select …`. The columns of a function are `as
 * (a int, …`.
 */
function isWithName(span: Span, at: number): boolean {
  let close = at + 2;
  while (close < span.to && (isName(span.tokens[close]) || isMark(span.tokens[close], ","))) {
    close++;
  }
  if (!isMark(span.tokens[close], ")") || wordAt(span, close + 1) !== "as") return false;
  let open = close + 2;
  while (/^(?:not|materialized)$/.test(wordAt(span, open))) open++;
  if (!isMark(span.tokens[open], "(")) return false;
  const isQuery = /^(?:select|values|table|with|insert|update|delete|merge)$/.test(
    wordAt(span, open + 1),
  );
  const next = span.tokens[open + 2];
  return isMark(span.tokens[open + 1], "(") || isQuery && !isMark(next, ",") && !isMark(next, ")");
}
