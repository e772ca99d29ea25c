/**
 * Decodes PostgreSQL's binary format (the output of a type's `send` function). Binary is used only for types where
 * server and client together spend less time on it than on text. Each reader returns the same value as the type's text
 * codec.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { int32At, malformed, valueLengthAt } from "../../protocol/backend.ts";
import { MAX_DIMENSIONS } from "../arrays.ts";
import { DAY_MS, type WallClock } from "../dates.ts";
import type { TypeMap } from "../type-map.ts";
import { BYTEA, DATE, ELEMENT_TYPES, FLOAT8, TIMESTAMP, TIMESTAMPTZ } from "../type-oids.ts";
import { float8Reader } from "./float-digits.ts";
import { readString, readUuid } from "./strings.ts";
import type { ValueReader } from "./text-format.ts";

/** The days from 1970-01-01 to 2000-01-01, the epoch of PostgreSQL's binary dates and timestamps. */
const EPOCH_DAYS = 10_957;
/**
 * text and varchar. Only arrays of these types are requested in binary, which saves quoting and unquoting the elements.
 * A single value has the same bytes in both formats.
 */
const STRING_TYPES: readonly number[] = [25, 1043];

const READERS: ReadonlyMap<number, ValueReader> = new Map<number, ValueReader>([
  [BYTEA, readBytes],
  [23, readInt4],
  [2950, readUuid],
  [DATE, (bytes, from, to) => {
    const days = readInt4(bytes, from, to);
    return infinityOf(days) ?? new Date((days + EPOCH_DAYS) * DAY_MS);
  }],
  [TIMESTAMPTZ, (bytes, from, to) => {
    const ms = readMs(bytes, from, to);
    return Number.isFinite(ms) ? new Date(ms) : ms;
  }],
]);

/** Returns `undefined` if the type should be requested as text. */
export function binaryReader(
  type: number,
  types: TypeMap,
  withFloats = false,
): ValueReader | undefined {
  const element = ELEMENT_TYPES.get(type);
  if (!types.isBuiltIn(type) || !types.isBuiltIn(element ?? type)) return undefined;
  const one = withFloats && (element ?? type) === FLOAT8
    ? float8Reader(types.settings)
    : (element ?? type) === TIMESTAMP
    ? timestampReader(types.wallClock)
    : READERS.get(element ?? type);
  if (element === undefined) return one;
  const read = STRING_TYPES.includes(element) ? readString : one;
  return read && ((bytes, from, to) => readBinaryArray(bytes, from, to, read));
}

export function readInt4(bytes: Buffer, from: number, to: number): number {
  if (to !== from + 4) throw malformed();
  return int32At(bytes, from);
}

function readBytes(bytes: Buffer, from: number, to: number): Buffer {
  const copy = Buffer.allocUnsafe(to - from);
  bytes.copy(copy, 0, from, to);
  return copy;
}

/**
 * Converts a binary timestamp (64-bit microseconds since 2000) to milliseconds since 1970, rounded down. One unit of
 * `high` is 2^32 µs, which is 4,294,967 ms plus 296 µs.
 */
function readMs(bytes: Buffer, from: number, to: number): number {
  if (to !== from + 8) throw malformed();
  const high = int32At(bytes, from), low = int32At(bytes, from + 4) >>> 0;
  return infinityOf(high) ??
    high * 4_294_967 + Math.floor((high * 296 + low) / 1000) + EPOCH_DAYS * DAY_MS;
}

/** Only the infinite dates and timestamps begin with the largest or smallest 32-bit integer (`timestamp.h`). */
function infinityOf(high: number): number | undefined {
  return high === 2_147_483_647 || high === -2_147_483_648 ? high * Infinity : undefined;
}

export function timestampReader(clock: WallClock): ValueReader {
  return (bytes, from, to) => {
    const ms = readMs(bytes, from, to), days = Math.floor(ms / DAY_MS);
    return Number.isFinite(ms) ? clock(days, ms - days * DAY_MS) : ms;
  };
}

/** The layout (`array_send`): dimension count, flags, element type; size and lower bound per dimension; elements. */
function readBinaryArray(bytes: Buffer, from: number, to: number, read: ValueReader): unknown[] {
  const dimensions = int32At(bytes, from);
  let at = from + 12 + 8 * dimensions;
  if (dimensions < 0 || dimensions > MAX_DIMENSIONS || at > to) throw malformed();
  if (dimensions === 0) return [];
  let count = 1;
  for (let i = 0; i < dimensions; i++) count *= int32At(bytes, from + 12 + 8 * i) >>> 0;
  // An empty array normally has no dimensions, but an array cast from an empty oidvector has one of size 0.
  if (count === 0) return [];
  if (at + 4 * count > to) throw malformed();
  let items = new Array<unknown>(count);
  for (let i = 0; i < count; i++) {
    const length = valueLengthAt(bytes, at, to);
    at += 4;
    if (length < 0) items[i] = null;
    else if (read === readInt4) items[i] = readInt4(bytes, at, at += length);
    else items[i] = read(bytes, at, at += length);
  }
  for (let i = dimensions - 1; i > 0; i--) {
    items = grouped(items, int32At(bytes, from + 12 + 8 * i));
  }
  return items;
}

function grouped(items: readonly unknown[], size: number): unknown[] {
  return Array.from(
    { length: items.length / size },
    (_, i) => items.slice(i * size, (i + 1) * size),
  );
}
