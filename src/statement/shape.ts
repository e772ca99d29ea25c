/**
 * The shape of a PostgreSQL text: the same text with `0` for each run of digits in a number, and `''` for each string.
 * Texts with their values written in share a shape, which is read once for all of them (`statement-cache.ts`).
 *
 * @module
 */

import { isDigit, isWordPart, isWordStart } from "./chars.ts";

/** A longer text is mostly a list of values, whose length varies, and which the lexer skips (our choice). */
const MAX_SHAPED_TEXT = 4_096;

const QUOTE = 39;
const DOUBLE_QUOTE = 34;
const DOLLAR = 36;
const DASH = 45;
const SLASH = 47;
const STAR = 42;

/**
 * `undefined`: only the lexer can tell where the values are. That holds with a backslash, a comment, a dollar quote, a
 * letter in a number, or a quote that is not closed.
 */
export function shapeOf(text: string): string | undefined {
  if (text.length > MAX_SHAPED_TEXT || text.includes("\\") || text.includes("\0")) return undefined;
  let shape = "";
  let copied = 0;
  for (let at = 0; at < text.length;) {
    const start = at++;
    const code = text.charCodeAt(start);
    if (isWordStart(code)) {
      while (at < text.length && isWordPart(text.charCodeAt(at))) at++;
    } else if (isDigit(code) || code === DOLLAR) {
      while (at < text.length && isDigit(text.charCodeAt(at))) at++;
      const isJoined = at < text.length && isWordPart(text.charCodeAt(at));
      if (isJoined || (code === DOLLAR && at === start + 1)) return undefined;
      if (code === DOLLAR) continue;
      shape += `${text.slice(copied, start)}0`;
      copied = at;
    } else if (code === QUOTE || code === DOUBLE_QUOTE) {
      at = text.indexOf(code === QUOTE ? "'" : '"', at) + 1;
      if (at === 0) return undefined;
      if (code === DOUBLE_QUOTE) continue;
      shape += text.slice(copied, start + 1);
      copied = at - 1;
    } else if (beginsComment(text, start)) return undefined;
  }
  return shape + text.slice(copied);
}

function beginsComment(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  if (code === DASH) return text.charCodeAt(at + 1) === DASH;
  return code === SLASH && text.charCodeAt(at + 1) === STAR;
}
