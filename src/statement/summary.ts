/**
 * Statement summaries for traces: a statement in a few words, or without its literals.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import { isMark, isName, isWord, type Span, wordAt } from "./span.ts";
import { splitStatements } from "./statements.ts";
import { tokenize } from "./lexer.ts";
import { isWriteVerb } from "./keywords.ts";

/** The limit of OpenTelemetry's `db.query.summary`. */
const MAX_SUMMARY_LENGTH = 255;
/** The part of a text that is summarised. The rows of a bulk insert add nothing. */
const MAX_SUMMED_UP = 4_000;
/** The longest text that is shown. */
export const MAX_SHOWN = 10_000;

/**
 * The operations and their tables, in order and as they are written: `SELECT orders customers`, `insert shipped
 * select orders`.
 */
export function summarize(text: string, dialect: Dialect): string {
  const { tokens } = tokenize(text.slice(0, MAX_SUMMED_UP), dialect);
  const words = splitStatements(tokens, dialect).flatMap((span) => wordsOf(span, text));
  let summary = "";
  for (const word of words) {
    if (summary.length + word.length >= MAX_SUMMARY_LENGTH) break;
    summary += summary === "" ? word : ` ${word}`;
  }
  return summary;
}

/** The text with `?` for each literal, and without comments, which may contain anything. */
export function withoutLiterals(text: string, dialect: Dialect): string {
  const { tokens, complete } = tokenize(text.slice(0, MAX_SHOWN), dialect);
  let shown = "";
  let end = 0;
  for (const token of tokens) {
    const isLiteral = token.kind === "string" || token.kind === "number";
    if (token.start > end && shown !== "") shown += " ";
    shown += isLiteral ? "?" : text.slice(token.start, token.end);
    end = token.end;
  }
  return complete && text.length <= MAX_SHOWN ? shown : `${shown} …`;
}

/** One pair of parentheses, or the statement itself. */
interface Scope {
  /**
   * Whether the scope contains a query or command. Only then does FROM name tables, unlike that of
   * `extract(year from d)`.
   */
  isQuery: boolean;
  /** Whether another table follows after a comma. */
  inList: boolean;
}

const NAMES_NEXT = /^(?:update|call|copy|truncate)$/;
const OBJECTS =
  /^(?:table|index|view|schema|sequence|function|procedure|trigger|type|extension|database|role|user)$/;
const BEFORE_NAME = /^(?:table|if|not|exists|only|lateral|ignore|concurrently|into|from)$/;
const LIST_ENDS =
  /^(?:where|group|order|having|limit|offset|fetch|for|union|except|intersect|window|set|values|returning)$/;

function wordsOf(span: Span, text: string): readonly string[] {
  const words: string[] = [];
  const scopes: Scope[] = [{ isQuery: false, inList: false }];
  const source = (at: number): string => text.slice(span.tokens[at]?.start, span.tokens[at]?.end);
  const target = (from: number): void => {
    const name = nameAt(span, from, text);
    if (name !== undefined) words.push(name);
  };
  for (let at = span.from; at < span.to; at++) {
    const token = span.tokens[at];
    const scope = scopes.at(-1) as (typeof scopes)[number];
    const word = wordAt(span, at);
    if (isMark(token, "(")) scopes.push({ isQuery: false, inList: false });
    else if (isMark(token, ")") && scopes.length > 1) scopes.pop();
    else if (isMark(token, ",") && scope.inList) target(at + 1);
    else if (isOperation(span, at, word)) {
      words.push(source(at));
      scope.isQuery = word !== "copy";
      scope.inList = false;
      if (NAMES_NEXT.test(word)) target(at + 1);
    } else if (isDefinition(span, at, word)) {
      words.push(source(at));
      target(at + 1);
      break; // the definition itself adds little
    } else if (word === "into") target(at + 1);
    else if (
      word === "join" || (word === "from" && scope.isQuery && wordAt(span, at - 1) !== "distinct")
    ) {
      scope.inList = true;
      target(at + 1);
    } else if (LIST_ENDS.test(word)) scope.inList = false;
  }
  return words;
}

/**
 * Whether the word begins an operation. SELECT is reserved; the others also appear in `for update`, `do
 * update`, `on delete`.
 */
function isOperation(span: Span, at: number, word: string): boolean {
  if (word === "select") return true;
  if (at === span.from) return word !== "" && word !== "with";
  const before = span.tokens[at - 1];
  return isWriteVerb(word) && (isMark(before, "(") || isMark(before, ")"));
}

/** Whether the word is the kind of object that is created, altered or dropped, as in `create unique index`. */
function isDefinition(span: Span, at: number, word: string): boolean {
  return at > span.from && OBJECTS.test(word) &&
    /^(?:create|alter|drop)$/.test(wordAt(span, span.from));
}

/** The name of a table, with its schema if there is one. A function call or a subquery has none. */
function nameAt(span: Span, from: number, text: string): string | undefined {
  let at = from;
  while (at < span.to && BEFORE_NAME.test(wordAt(span, at))) at++;
  const first = span.tokens[at];
  if (at >= span.to || !first || !isName(first) || isWord(first, "select")) {
    return undefined;
  }
  while (isMark(span.tokens[at + 1], ".") && isName(span.tokens[at + 2])) at += 2;
  const isCall = isMark(span.tokens[at + 1], "(") && /^(?:from|join)$/.test(wordAt(span, from - 1));
  return isCall ? undefined : text.slice(first.start, span.tokens[at]?.end);
}
