/**
 * Parses JSON from a row's bytes, with the same results as `parseDocument`. That function scans the whole text for
 * numbers that a double cannot hold; sampling the bytes rules them out faster for most documents.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import { parseDocument } from "../../../web/exact-json.ts";
import { readSmallJson } from "./small-json.ts";
import { readString } from "./strings.ts";
import { MINUS, NINE, PLUS, POINT, ZERO } from "./ascii.ts";
import { MAX_SMALL_BYTES } from "../limits.ts";

/** A number with 16 or more digits may be rounded, and an exponent with 3 may overflow (as in `exact-json.ts`). */
const LONG_NUMBER = 16, LONG_EXPONENT = 3;

export function readJson(bytes: Buffer, from: number, to: number): unknown {
  return readDocument(bytes, from, to, LONG_EXPONENT);
}

/** Like `readJson`, but skips the search for exponents, which PostgreSQL never writes in jsonb (`numeric_out`). */
export function readJsonb(bytes: Buffer, from: number, to: number): unknown {
  return readDocument(bytes, from, to, LONG_NUMBER);
}

function readDocument(bytes: Buffer, from: number, to: number, stride: number): unknown {
  const small = to - from <= MAX_SMALL_BYTES ? readSmallJson(bytes, from, to) : undefined;
  if (small !== undefined) return small;
  const text = readString(bytes, from, to);
  return mayBeRounded(bytes, from, to, stride) ? parseDocument(text) : JSON.parse(text);
}

/**
 * Whether the document may contain a number that a double cannot hold. Testing every `stride`th byte is enough to find
 * every sequence of at least `stride` digits.
 */
function mayBeRounded(bytes: Buffer, from: number, to: number, stride: number): boolean {
  for (let at = from + stride - 1; at < to; at += stride) {
    if (!isOfNumber(bytes[at] as number)) continue;
    let start = at;
    while (start > from && isOfNumber(bytes[start - 1] as number)) start--;
    while (at < to && isOfNumber(bytes[at] as number)) at++;
    if (at - start >= LONG_NUMBER) return true;
    if (stride > LONG_EXPONENT || at - start < LONG_EXPONENT) continue;
    if (bytes[start - 1] === PLUS || bytes[start - 1] === MINUS) start--;
    // The digits are an exponent if they follow a digit and an `e` or `E`.
    if (((bytes[start - 1] as number) | 32) === 101 && isOfNumber(bytes[start - 2] as number)) {
      return true;
    }
  }
  return false;
}

function isOfNumber(byte: number): boolean {
  return byte <= NINE && (byte >= ZERO || byte === POINT);
}
