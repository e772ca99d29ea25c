/**
 * The ends of literals and comments: strings, quoted names, dollar quotes, comments. Every function
 * takes the position of the first character and returns the position after the last one, or {@link OPEN} if the
 * text ends before that. Each reads its part of the text once, from left to right.
 *
 * Rules: PostgreSQL 18 manual, 4.1 "Lexical Structure", and `src/backend/parser/scan.l`; MySQL 8.4 manual, 11.1
 * "Literal Values", 11.2 "Schema Object Names", 11.7 "Comments".
 *
 * @module
 */

import { isSpace } from "./chars.ts";

/** The text ends inside the literal or comment. */
export const OPEN = -1;

const NEWLINE = 10;
const RETURN = 13;
const BACKSLASH = 92;
const DASH = 45;
const SLASH = 47;
const STAR = 42;
const QUOTE = 39;

/** The end of a string or name in which only a doubled quote is an escape. */
export function endOfQuoted(text: string, start: number, quote: string): number {
  const code = quote.charCodeAt(0);
  let at = text.indexOf(quote, start + 1);
  while (at >= 0) {
    if (text.charCodeAt(at + 1) !== code) return at + 1;
    at = text.indexOf(quote, at + 2);
  }
  return OPEN;
}

/** The end of a string in which a backslash escapes the next character. */
export function endOfEscaped(text: string, start: number): number {
  const quote = text.charCodeAt(start);
  for (let at = start + 1; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === BACKSLASH) at++;
    else if (code === quote) {
      if (text.charCodeAt(at + 1) !== quote) return at + 1;
      at++;
    }
  }
  return OPEN;
}

/**
 * The end of a PostgreSQL string with its continuations. Two strings with a line break between them are one,
 * and the second follows the rules of the first (`E'a'⏎'\''` is one string).
 */
export function endOfString(text: string, start: number, rule: StringRule): number {
  let from = start;
  while (true) {
    const end = endOfOne(text, from, rule);
    if (end === OPEN) return OPEN;
    const next = continuation(text, end);
    if (next === OPEN) return end;
    from = next;
  }
}

/** `bits`: `B''` and `X''`, which cannot contain a quote. */
export type StringRule = "standard" | "escaped" | "bits";

function endOfOne(text: string, start: number, rule: StringRule): number {
  if (rule === "standard") return endOfQuoted(text, start, "'");
  if (rule === "escaped") return endOfEscaped(text, start);
  const close = text.indexOf("'", start + 1);
  return close < 0 ? OPEN : close + 1;
}

function continuation(text: string, start: number): number {
  let broken = false;
  for (let at = start; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === NEWLINE || code === RETURN) broken = true;
    else if (code === DASH && text.charCodeAt(at + 1) === DASH) at = endOfLine(text, at, true) - 1;
    else if (!isSpace(code)) return broken && code === QUOTE ? at : OPEN;
  }
  return OPEN;
}

/** The content of a PostgreSQL string with its continuations. Backslash escapes are not decoded. */
export function contentOf(literal: string): string {
  const tag = /^\$[^$]*\$/.exec(literal)?.[0];
  if (tag !== undefined) return literal.slice(tag.length, -tag.length);
  return literal.slice(literal.indexOf("'") + 1, -1).replace(
    /'\s*(?:--[^\n\r]*\s*)*'?/g,
    (gap) => gap === "''" ? "'" : /\s'$/.test(gap) ? "" : gap,
  );
}

/** The end of `$tag$…$tag$`; the start itself if no dollar quote begins here. */
export function endOfDollarQuote(text: string, start: number): number {
  const end = endOfMatch(text, start, /\$(?!\d)[\w\x80-\uffff]*\$/y);
  if (end === start) return start;
  const tag = text.slice(start, end);
  const close = text.indexOf(tag, end);
  return close < 0 ? OPEN : close + tag.length;
}

/** The end of a line comment. A carriage return ends it in PostgreSQL only. */
export function endOfLine(text: string, start: number, atReturn: boolean): number {
  return endOfMatch(text, start, atReturn ? /[^\n\r]*/y : /[^\n]*/y);
}

/** The end of a block comment. They nest in PostgreSQL, but not in MySQL. */
export function endOfComment(text: string, start: number, nested: boolean): number {
  let depth = 1;
  for (let at = start + 2; at < text.length - 1; at++) {
    const code = text.charCodeAt(at);
    const next = text.charCodeAt(at + 1);
    if (code === STAR && next === SLASH) {
      at++;
      if (--depth === 0) return at + 1;
    } else if (nested && code === SLASH && next === STAR) {
      at++;
      depth++;
    }
  }
  return OPEN;
}

/** The end of what a sticky pattern matches at `start`; the start itself if it does not match. */
export function endOfMatch(text: string, start: number, pattern: RegExp): number {
  pattern.lastIndex = start;
  return pattern.test(text) ? pattern.lastIndex : start;
}
