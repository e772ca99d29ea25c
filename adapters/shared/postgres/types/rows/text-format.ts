/**
 * Decodes the text format directly from a row's bytes. Each reader returns the same value as the type's codec
 * (`../codecs.ts`), and falls back to the codec for unusual forms.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { DAY_MS, daysOf, type WallClock } from "../dates.ts";
import type { TypeMap } from "../type-map.ts";
import {
  BOOL,
  BYTEA,
  DATE_TYPES,
  delimiterOf,
  ELEMENT_TYPES,
  JSON_TYPE,
  JSONB,
} from "../type-oids.ts";
import { readJson } from "./documents.ts";
import { readFloat, readInteger } from "./numbers.ts";
import { latin1, readString } from "./strings.ts";
import {
  BACKSLASH,
  CLOSE_BRACE,
  COLON,
  COMMA,
  MINUS,
  OPEN_BRACE,
  PLUS,
  POINT,
  QUOTE,
  ZERO,
} from "./ascii.ts";

/** Decodes the value from offset `from` up to `to` (exclusive). The result must not share memory with `bytes`. */
export type ValueReader = (bytes: Buffer, from: number, to: number) => unknown;

const READERS: ReadonlyMap<number, ValueReader> = new Map<number, ValueReader>([
  [BOOL, readBool],
  [21, readInteger], // int2
  [23, readInteger], // int4
  [26, readInteger], // oid
  [700, readFloat], // float4
  [701, readFloat], // float8
  [JSON_TYPE, readJson],
  [JSONB, readJson],
]);

export function textReader(type: number, types: TypeMap): ValueReader {
  const plain = parsingReader(types.codecOf(type)?.decodeText);
  const element = ELEMENT_TYPES.get(type);
  if (!types.isBuiltIn(type)) return plain;
  if (element !== undefined && types.isBuiltIn(element) && delimiterOf(element) === ",") {
    const read = textReader(element, types);
    return (bytes, from, to) => readFlatArray(bytes, from, to, read) ?? plain(bytes, from, to);
  }
  if (DATE_TYPES.includes(type)) {
    const { wallClock } = types;
    return (bytes, from, to) => readIsoDate(bytes, from, to, wallClock) ?? plain(bytes, from, to);
  }
  if (type !== BYTEA) return READERS.get(type) ?? plain;
  return (bytes, from, to) => readHex(bytes, from, to) ?? plain(bytes, from, to);
}

/** Creates a reader that decodes the bytes to a string, and passes it to `parse`. */
export function parsingReader(parse: ((text: string) => unknown) | undefined): ValueReader {
  return parse === undefined ? readString : (bytes, from, to) => parse(readString(bytes, from, to));
}

function readBool(bytes: Buffer, from: number, to: number): boolean {
  return to === from + 1 && bytes[from] === 116; // t
}

function readHex(bytes: Buffer, from: number, to: number): Buffer | undefined {
  const isHex = to - from >= 2 && bytes[from] === BACKSLASH && bytes[from + 1] === 120; // x
  return isHex ? Buffer.from(latin1(bytes, from + 2, to), "hex") : undefined;
}

/**
 * Parses `2026-07-01` with an optional time (` 10:00:00`), fraction (`.123456`) and offset (`+02` or `+05:30`). Returns
 * `undefined` for other forms.
 */
function readIsoDate(bytes: Buffer, from: number, to: number, clock: WallClock): Date | undefined {
  const isDay = to === from + 10;
  // 67 is the `C` of a trailing `BC`.
  if ((!isDay && to < from + 19) || bytes[from + 4] !== MINUS || bytes[to - 1] === 67) {
    return undefined;
  }
  const year = pairAt(bytes, from) * 100 + pairAt(bytes, from + 2);
  const days = daysOf(year, pairAt(bytes, from + 5), pairAt(bytes, from + 8));
  if (isDay) return new Date(days * DAY_MS);
  const minutes = pairAt(bytes, from + 11) * 60 + pairAt(bytes, from + 14);
  let ms = (minutes * 60 + pairAt(bytes, from + 17)) * 1000;
  let at = from + 19;
  if (at < to && bytes[at] === POINT) {
    for (let unit = 100; ++at < to && (bytes[at] as number) >= ZERO; unit = unit / 10 | 0) {
      ms += unit * ((bytes[at] as number) - ZERO);
    }
  }
  if (at === to) return clock(days, ms);
  const hasMinutes = at + 6 === to && bytes[at + 3] === COLON;
  if (at + 3 !== to && !hasMinutes) return undefined;
  const offset = (pairAt(bytes, at + 1) * 60 + (hasMinutes ? pairAt(bytes, at + 4) : 0)) * 60_000;
  return new Date(days * DAY_MS + (bytes[at] === PLUS ? ms - offset : ms + offset));
}

function pairAt(bytes: Buffer, at: number): number {
  return (bytes[at] as number) * 10 + (bytes[at + 1] as number) - 11 * ZERO;
}

/** Parses a one-dimensional array. Returns `undefined` if the array is nested, or has explicit bounds or escapes. */
function readFlatArray(
  bytes: Buffer,
  from: number,
  to: number,
  read: ValueReader,
): unknown[] | undefined {
  const last = to - 1;
  if (last <= from || bytes[from] !== OPEN_BRACE || bytes[last] !== CLOSE_BRACE) return undefined;
  const items: unknown[] = [];
  for (let at = from + 1; at < last; at++) {
    const start = at, first = bytes[at];
    if (first === OPEN_BRACE) return undefined;
    if (first === QUOTE) {
      while (++at < last && bytes[at] !== QUOTE) if (bytes[at] === BACKSLASH) return undefined;
      items.push(read(bytes, start + 1, at++));
    } else {
      while (at < last && bytes[at] !== COMMA) at++;
      const isNull = first === 78 && at === start + 4 && readString(bytes, start, at) === "NULL";
      items.push(isNull ? null : read(bytes, start, at));
    }
  }
  return items;
}
