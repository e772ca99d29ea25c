/**
 * Whether a text may return rows, as far as its words tell.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import { isWriteVerb } from "./keywords.ts";
import { scan } from "./lists.ts";
import { afterParenthesis, isMark, type Span, type Token, wordOf } from "./span.ts";
import { splitStatements } from "./statements.ts";

/** The statements that return no rows without RETURNING, apart from INSERT, UPDATE, DELETE and MERGE. */
const WITHOUT_ROWS =
  /^(?:alter|analy[sz]e|cluster|comment|create|do|drop|grant|lock|notify|reassign|refresh|reindex|rename|replace|revoke|truncate|vacuum)$/;

const QUERY_VERBS = /^(?:select|values|table)$/;

/** In doubt it may. */
export function mayReturnRows(text: string, dialect: Dialect): boolean {
  const { tokens, complete } = scan(text, dialect);
  return !complete || !splitStatements(tokens, dialect).every(returnsNone);
}

function returnsNone(span: Span): boolean {
  const words = outerWords(span), [first = ""] = words;
  if (words.includes("returning")) return false;
  if (first !== "with") return isWriteVerb(first) || WITHOUT_ROWS.test(first);
  // The verbs of writes are not reserved, so a CTE may have such a name.
  const isNameAt = (at: number): boolean => /^(?:with|recursive|,)$/.test(words[at - 1] ?? "");
  const verb = words.find((word, at) =>
    QUERY_VERBS.test(word) || (isWriteVerb(word) && !isNameAt(at))
  );
  return isWriteVerb(verb ?? "");
}

/** The tokens outside parentheses. */
function outerWords(span: Span): string[] {
  const words: string[] = [];
  let at = span.from;
  while (at < span.to) {
    words.push(wordOf(span.tokens[at] as Token));
    at = isMark(span.tokens[at], "(") ? afterParenthesis(span, at) : at + 1;
  }
  return words;
}
