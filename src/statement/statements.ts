/**
 * Splits a text into its statements.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import { isMark, isWord, type Span, type Token } from "./span.ts";
import { tokenize } from "./lexer.ts";

/**
 * The statements of a text, without empty ones. A semicolon inside the body of a routine, or in a rule's list
 * of actions, does not end the CREATE around it.
 */
export function splitStatements(tokens: readonly Token[], dialect: Dialect): Span[] {
  const spans: Span[] = [];
  let from = 0;
  let inCreate = false;
  let parentheses = 0;
  // BEGIN ATOMIC … END, and the CASE … END inside it.
  let blocks = 0;
  for (let at = 0; at < tokens.length; at++) {
    const token = tokens[at];
    if (at === from) {
      inCreate = isWord(token, "create");
      if (inCreate && dialect === "mysql" && createsRoutine(tokens, at)) break;
    }
    if (isMark(token, ";") && blocks === 0 && parentheses === 0) {
      if (at > from) spans.push({ tokens, from, to: at });
      from = at + 1;
    } else if (inCreate) {
      if (isMark(token, "(")) parentheses++;
      else if (isMark(token, ")") && parentheses > 0) parentheses--;
      else if (isWord(token, "begin") && isWord(tokens[at + 1], "atomic")) blocks++;
      else if (isWord(token, "case") && blocks > 0) blocks++;
      else if (isWord(token, "end") && blocks > 0) blocks--;
    }
  }
  if (from < tokens.length) spans.push({ tokens, from, to: tokens.length });
  return spans;
}

/** The most words between MySQL's CREATE and the kind of object: OR REPLACE DEFINER = a @ b … */
const MAX_CREATE_WORDS = 16;

/**
 * Whether a MySQL text creates a routine. Its body may contain semicolons at any depth, and no statement can
 * follow it in one text.
 */
function createsRoutine(tokens: readonly Token[], at: number): boolean {
  return tokens.slice(at + 1, at + 1 + MAX_CREATE_WORDS).some((token) =>
    token.kind === "word" && /^(?:procedure|function|trigger|event)$/.test(token.text)
  );
}

/** The text of each statement in a text. */
export function statementTexts(text: string, dialect: Dialect): readonly string[] {
  const { tokens } = tokenize(text, dialect);
  return splitStatements(tokens, dialect).map(({ from, to }) => {
    return text.slice(tokens[from]?.start, tokens[to - 1]?.end);
  });
}
