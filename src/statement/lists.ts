/**
 * Long lists of plain values, such as `in (1, 2, 3, …)` and `values (1, 'a'), (2, 'b'), …`. The lexer skips
 * their elements: they do not affect what a text does, and a token for each would be most of the cost of
 * reading it.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import { isDigit } from "./chars.ts";
import { tokenize, type Tokens } from "./lexer.ts";
import { endOfMatch, endOfString, type StringRule } from "./literals.ts";
import { isMark, type Token } from "./span.ts";

const QUOTE = 39;
const DOLLAR = 36;
const MARK = 63;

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
  const mayHavePlaceholders = text.includes("$") || text.includes("?");
  const skip = (_: string, start: number): number => {
    const end = skipElements(text, start);
    if (mayHavePlaceholders) recordPlaceholders(text, start, end, skipped);
    return end;
  };
  const { tokens, complete } = tokenize(text, dialect, skip, plain);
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

/** A value that both dialects read in the same way, with the ASCII white space after it. */
const PLAIN = String.raw`(?:[-$]?\d[\d.]*|'[^'\\]*'|\?|null|default|true|false)[ \t-\r]*`;
/**
 * Plain values and rows of them, each with its comma. The counts have limits because the engines remember each repetition,
 * and fail at some millions. A row beyond them is skipped value by value.
 */
const ELEMENTS = new RegExp(
  String
    .raw`(?:[ \t-\r]*(?:${PLAIN}|\([ \t-\r]*${PLAIN}(?:,[ \t-\r]*${PLAIN}){0,2000}\)[ \t-\r]*),){0,200}`,
  "iy",
);

/**
 * The position after the comma before a list's last plain element, from a position after one of its commas. Everything
 * that is not plain (a comment, an escape, a call) ends the skipping, and is read as usual.
 */
export function skipElements(text: string, start: number): number {
  for (let at = start;;) {
    const end = endOfMatch(text, at, ELEMENTS);
    if (end === at) return at;
    at = end;
  }
}

/** Records the placeholders among elements that hold only plain values. */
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
