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
      else blocks = openBlocksAfter(tokens, at, blocks);
    }
  }
  if (from < tokens.length) spans.push({ tokens, from, to: tokens.length });
  return spans;
}

/** The number of blocks that are open after this token: BEGIN ATOMIC … END, and the CASE … END inside it. */
function openBlocksAfter(tokens: readonly Token[], at: number, open: number): number {
  const token = tokens[at];
  if (isWord(token, "begin") && isWord(tokens[at + 1], "atomic")) return open + 1;
  if (open === 0) return 0;
  if (isWord(token, "case")) return open + 1;
  return isWord(token, "end") ? open - 1 : open;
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
