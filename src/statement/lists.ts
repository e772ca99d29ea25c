/**
 * Long lists of plain values, such as `in (1, 2, 3, …)` and `values (1, 'a'), (2, 'b'), …`. The lexer skips
 * their elements: they do not affect what a text does, and a token for each would be most of the cost of
 * reading it.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import { isDigit, isSpace, isWordPart } from "./chars.ts";
import { tokenize, type Tokens } from "./lexer.ts";
import { endOfString, type StringRule } from "./literals.ts";
import { isMark, type Token } from "./span.ts";

const COMMA = 44;
const OPEN = 40;
const CLOSE = 41;
const QUOTE = 39;
const DOLLAR = 36;
const MARK = 63;
const DOT = 46;
const MINUS = 45;

/** The placeholders among the skipped elements. */
export interface Skipped {
  /** The highest number of a `$n`; 0: there is none. */
  highest: number;
  /** The position of each `?`. */
  readonly marks: number[];
}

/** A text's tokens without the plain elements of its lists. */
export interface Scanned extends Tokens {
  readonly skipped: Skipped;
}

/** Reads a text once, for its classification and its placeholders. */
export function scan(text: string, dialect: Dialect, plain?: StringRule): Scanned {
  const skipped: Skipped = { highest: 0, marks: [] };
  const { tokens, complete } = tokenize(
    text,
    dialect,
    (all, at) => skipElements(all, at, skipped),
    plain,
  );
  return { tokens, complete, skipped };
}

/**
 * A PostgreSQL text as the server reads it with `standard_conforming_strings` off, where `\'` ends no string.
 * `undefined`: its tokens are the `standard` ones, or it is no SQL then.
 */
export function scanEscaped(text: string, standard: Tokens): Scanned | undefined {
  const endsElsewhere = ({ start, end }: Token): boolean =>
    text.charCodeAt(start) === QUOTE && endOfString(text, start, "escaped") !== end;
  if (!text.includes("\\'") || standard.complete && !standard.tokens.some(endsElsewhere)) {
    return undefined;
  }
  const escaped = scan(text, "postgres", "escaped");
  return escaped.complete && !escaped.tokens.some((token) => isMark(token, "\\"))
    ? escaped
    : undefined;
}

/** Adds the elements that `scan` skipped between these tokens of a PostgreSQL text. */
export function withElements(tokens: readonly Token[], text: string): Token[] {
  const all: Token[] = [];
  for (const token of tokens) {
    const from = all.at(-1)?.end ?? 0;
    if (isMark(all.at(-1), ",") && token.start > from + 1) {
      const skipped = tokenize(text.slice(from, token.start), "postgres").tokens;
      for (const { kind, text: own, start, end } of skipped) {
        all.push({ kind, text: own, start: from + start, end: from + end });
      }
    }
    all.push(token);
  }
  return all;
}

/**
 * The position of a list's last plain element, from a position after one of its commas. If no element can be
 * skipped, it is the position after the whitespace there. Everything that is not plain (a comment, an escape, a
 * call) ends the skipping, and is read as usual.
 */
export function skipElements(text: string, start: number, skipped: Skipped): number {
  let last = skipSpaces(text, start);
  while (true) {
    const end = text.charCodeAt(last) === OPEN ? endOfRow(text, last) : endOfPlain(text, last);
    const comma = end < 0 ? end : skipSpaces(text, end);
    if (comma < 0 || text.charCodeAt(comma) !== COMMA) return last;
    recordPlaceholders(text, last, end, skipped);
    last = skipSpaces(text, comma + 1);
  }
}

/** Records the placeholders of one element, which contains only plain values. */
function recordPlaceholders(text: string, start: number, end: number, skipped: Skipped): void {
  for (let at = start; at < end; at++) {
    const code = text.charCodeAt(at);
    if (code === MARK) skipped.marks.push(at);
    else if (code === QUOTE) at = text.indexOf("'", at + 1);
    else if (code === DOLLAR) {
      let number = 0;
      while (isDigit(text.charCodeAt(at + 1))) {
        at++;
        number = number * 10 + text.charCodeAt(at) - 48;
      }
      if (number > skipped.highest) skipped.highest = number;
    }
  }
}

/** `(1, 'a', null)` */
function endOfRow(text: string, start: number): number {
  let at = start;
  do {
    const end = endOfPlain(text, skipSpaces(text, at + 1));
    if (end < 0) return -1;
    at = skipSpaces(text, end);
  } while (text.charCodeAt(at) === COMMA);
  return text.charCodeAt(at) === CLOSE ? at + 1 : -1;
}

const CONSTANT = /(?:null|default|true|false)(?![\w$\x80-\uffff])/iy;

/** The end of a value that both dialects read in the same way; -1: it is no such value. */
function endOfPlain(text: string, start: number): number {
  const code = text.charCodeAt(start);
  if (code === QUOTE) return endOfText(text, start);
  if (code === MARK) return start + 1;
  const digits = code === MINUS || code === DOLLAR ? start + 1 : start;
  if (isDigit(text.charCodeAt(digits))) {
    let at = digits + 1;
    while (isDigit(text.charCodeAt(at)) || text.charCodeAt(at) === DOT) at++;
    return isWordPart(text.charCodeAt(at)) ? -1 : at;
  }
  CONSTANT.lastIndex = start;
  return CONSTANT.test(text) ? CONSTANT.lastIndex : -1;
}

function endOfText(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 92 /* \ */) return -1;
    if (code === QUOTE) return text.charCodeAt(at + 1) === QUOTE ? -1 : at + 1;
  }
  return -1;
}

function skipSpaces(text: string, start: number): number {
  let at = start;
  while (isSpace(text.charCodeAt(at))) at++;
  return at;
}
