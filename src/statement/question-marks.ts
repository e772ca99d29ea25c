/**
 * Question marks in PostgreSQL: which are placeholders, and which are operators.
 *
 * PostgreSQL has operators with a question mark in them: `?`, `?|`, `?&` (jsonb, hstore), `@?` (jsonpath),
 * `?#`, `?-`, `?-|`, `?||` (geometry), `?@>`, `?<@`, `?~`, `?@` (ltree). The rules follow JDBC's `??`, and also
 * work for texts written without it:
 *
 * 1. In a text that uses `$1` anywhere, every `?` is an operator.
 * 2. `??` is the operator's question mark: `doc ?? ?`, `tags ??| ?`.
 * 3. Otherwise a `?` is a placeholder where a value may begin (after a keyword, a comma, an opening
 *   parenthesis, another operator) and an operator after the end of a value (`doc ? 'key'`, `doc -> 'a' ?|
 *   array['b']`). Where the position allows both, `@?` is the operator.
 *
 * So only the prefix operators `?-` and `?|` of geometry, and ltree's `^?`, need `??`.
 *
 * @module
 */

import { closesValue, opensValue } from "./keywords.ts";
import { isMark, isName, isWord, type Token } from "./span.ts";

/** A `?` that becomes a numbered placeholder, or an escaped `??` that becomes the operator `?`. */
export interface Edit {
  readonly start: number;
  readonly end: number;
}

/** The changes to a text without `$n`, in the order of the text. */
export function findQuestionMarks(tokens: readonly Token[]): Edit[] {
  const edits: Edit[] = [];
  let afterValue = false;
  for (let at = 0; at < tokens.length; at++) {
    const token = tokens[at];
    if (token?.kind === "operator") afterValue = readOperator(tokens, at, afterValue, edits);
    else if (token?.kind === "word") afterValue = endsValue(tokens, at, afterValue);
    else if (isMark(token, ")")) afterValue = !isNamedOperator(tokens, at);
    else afterValue = token?.kind !== "punctuation" || token.text === "]";
  }
  return edits;
}

/**
 * Reads a sequence of operator characters, which may contain placeholders, as in `a=?` or `?||?`. Returns
 * whether a value has just ended.
 */
function readOperator(
  tokens: readonly Token[],
  at: number,
  before: boolean,
  edits: Edit[],
): boolean {
  const token = tokens[at];
  if (!token) return before;
  const { text, start } = token;
  // A value in `select *`, `t.*` and `count(*)`, an operator in `a * b`.
  if (text === "*") return !before || isMark(tokens[at - 1], ".");
  const named = isWord(tokens[at - 1], "operator") || isNamedOperator(tokens, at + 1);
  let afterValue = before;
  for (let i = 0; i < text.length; i++) {
    if (text[i] === "?" && text[i + 1] === "?") {
      edits.push({ start: start + i, end: start + i + 2 });
      afterValue = false;
      i++;
    } else if (
      text[i] !== "?" || named || (before && text === "@?") ||
      (afterValue && !(i === 0 && isCounted(tokens, at)))
    ) {
      afterValue = false;
    } else {
      edits.push({ start: start + i, end: start + i + 1 });
      afterValue = true;
    }
  }
  return afterValue;
}

/** Whether the token before `at` is the keyword of `operator(schema.?)`. */
function isNamedOperator(tokens: readonly Token[], at: number): boolean {
  if (tokens[at - 1]?.kind !== "operator") return false;
  let before = at - 2;
  while (isMark(tokens[before], ".") && isName(tokens[before - 1])) before -= 2;
  return isMark(tokens[before], "(") && isWord(tokens[before - 1], "operator");
}

/**
 * Whether the `?` is a count: `rows ? preceding`, `fetch first ? rows`. These words may also be names, but no
 * operator stands between such.
 */
function isCounted(tokens: readonly Token[], at: number): boolean {
  const next = tokens[at + 1];
  if (isWord(next, "preceding") || isWord(next, "following")) return true;
  return (isWord(tokens[at - 1], "first") || isWord(tokens[at - 1], "next")) &&
    isWord(tokens[at - 2], "fetch");
}

function endsValue(tokens: readonly Token[], at: number, before: boolean): boolean {
  const text = tokens[at]?.text ?? "";
  if (isMark(tokens[at - 1], ".")) return true;
  if (closesValue(text)) return true;
  if (opensValue(text)) return false;
  if (text === "zone" && isWord(tokens[at - 1], "time") && isWord(tokens[at - 2], "at")) {
    return false;
  }
  // After a value an unreserved word acts like an operator (`x at …`, `x escape …`); elsewhere it is a name.
  return !before;
}
