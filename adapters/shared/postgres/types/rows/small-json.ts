/**
 * Parses a small JSON document directly from bytes. For a few members, creating a string and calling `JSON.parse` costs
 * several times as much as the parsing itself. Unusual documents are left to `JSON.parse`.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { readFloat } from "./numbers.ts";
import { latin1, readAscii, readString } from "./strings.ts";
import {
  BACKSLASH,
  CLOSE_BRACE,
  CLOSE_BRACKET,
  COLON,
  COMMA,
  MINUS,
  NINE,
  OPEN_BRACE,
  OPEN_BRACKET,
  POINT,
  QUOTE,
  SPACE,
  ZERO,
} from "./ascii.ts";
import { MAX_KEYS, MAX_NUMBER_LENGTH } from "../limits.ts";

const keys: string[] = /* @__PURE__ */ Array.from({ length: MAX_KEYS }, () => "");

/** The offset of the next unread byte. */
const cursor = { at: 0 };

/**
 * Parses a document. Returns `undefined` if it has an escape, an exponent, a long number, white space other than
 * spaces, or a key that is not ASCII or exists on `Object.prototype`.
 */
export function readSmallJson(bytes: Buffer, from: number, to: number): unknown {
  const value = readValue(bytes, from, to);
  return cursor.at === to ? value : undefined;
}

function readValue(bytes: Buffer, after: number, to: number): unknown {
  const from = skipBlanks(bytes, after, to), first = bytes[from] as number;
  if (from >= to) return undefined;
  if (first === QUOTE) return readQuoted(bytes, from + 1, to);
  if (first <= NINE) return readNumber(bytes, from, to);
  if (first === OPEN_BRACE) return readMembers(bytes, from + 1, to);
  if (first === OPEN_BRACKET) return readItems(bytes, from + 1, to);
  if (takes(bytes, from, "true")) return true;
  if (takes(bytes, from, "false")) return false;
  return takes(bytes, from, "null") ? null : undefined;
}

function readMembers(bytes: Buffer, from: number, to: number): object | undefined {
  const members: Record<string, unknown> = {};
  cursor.at = from + 1;
  if (bytes[from] === CLOSE_BRACE) return members;
  for (let at = from, mark = COMMA; mark !== CLOSE_BRACE; at = cursor.at) {
    const key = mark === COMMA ? readKey(bytes, skipBlanks(bytes, at, to), to) : undefined;
    if (key === undefined || readMark(bytes, to) !== COLON) return undefined;
    const value = readValue(bytes, cursor.at, to);
    if (value === undefined) return undefined;
    members[key] = value;
    mark = readMark(bytes, to);
  }
  return members;
}

function readItems(bytes: Buffer, from: number, to: number): unknown[] | undefined {
  const items: unknown[] = [];
  cursor.at = from + 1;
  if (bytes[from] === CLOSE_BRACKET) return items;
  for (let at = from, mark = COMMA; mark !== CLOSE_BRACKET; at = cursor.at) {
    const value = mark === COMMA ? readValue(bytes, at, to) : undefined;
    if (value === undefined) return undefined;
    items.push(value);
    mark = readMark(bytes, to);
  }
  return items;
}

function readKey(bytes: Buffer, quote: number, to: number): string | undefined {
  if (bytes[quote] !== QUOTE) return undefined;
  const from = quote + 1;
  let at = from, slot = 0;
  for (; at < to; at++) {
    const byte = bytes[at] as number;
    if (byte === QUOTE) break;
    if (byte === BACKSLASH || byte > 127) return undefined;
    slot = (slot * 31 + byte) & (MAX_KEYS - 1);
  }
  let key = keys[slot] as string;
  if (key.length !== at - from || !takes(bytes, from, key)) {
    key = latin1(bytes, from, at);
    // Leave inherited keys to `JSON.parse`. Assigning one could call a setter (`__proto__`), or throw if
    // `Object.prototype` is frozen.
    if (key in Object.prototype) return undefined;
    keys[slot] = key;
  }
  cursor.at = at + 1;
  return key;
}

function readQuoted(bytes: Buffer, from: number, to: number): string | undefined {
  for (let at = from, bits = 0; at < to; at++) {
    const byte = bytes[at] as number;
    if (byte === BACKSLASH) break;
    bits |= byte;
    if (byte !== QUOTE) continue;
    cursor.at = at + 1;
    return bits < 128 ? readAscii(bytes, from, at) : readString(bytes, from, at);
  }
  return undefined;
}

function readNumber(bytes: Buffer, from: number, to: number): number | undefined {
  let at = from, value = 0, isNatural = true;
  for (; at < to; at++) {
    const byte = bytes[at] as number;
    if (byte >= ZERO && byte <= NINE) value = value * 10 + byte - ZERO | 0;
    else if (byte === MINUS || byte === POINT) isNatural = false;
    else break;
  }
  cursor.at = at;
  if (at === from || at - from > MAX_NUMBER_LENGTH) return undefined;
  return isNatural && at - from <= 9 ? value : readFloat(bytes, from, at);
}

/** The punctuation after a key or a value. */
function readMark(bytes: Buffer, to: number): number {
  const at = skipBlanks(bytes, cursor.at, to);
  cursor.at = at + 1;
  return at < to ? bytes[at] as number : 0;
}

function skipBlanks(bytes: Buffer, from: number, to: number): number {
  let at = from;
  while (at < to && bytes[at] === SPACE) at++;
  return at;
}

/** Whether `word` is at offset `from`. If so, moves the cursor past it. */
function takes(bytes: Buffer, from: number, word: string): boolean {
  for (let i = 0; i < word.length; i++) if (bytes[from + i] !== word.charCodeAt(i)) return false;
  cursor.at = from + word.length;
  return true;
}
