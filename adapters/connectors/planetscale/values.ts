/**
 * Converts column values from the format of MySQL's text protocol to JavaScript values.
 *
 * @module
 */

import { UnreadValue } from "../../../src/model/result-limit.ts";
import { hexOf } from "../../shared/web/hex.ts";
import { parseDocument } from "../../shared/web/exact-json.ts";

/** A column as the API reports it, with the API's names. */
export interface PlanetscaleField {
  readonly name: string;
  /**
   * Vitess's type name, such as `INT64`. The API omits the type of a NULL literal, and a `cast` function then receives
   * the type `"NULL"`.
   */
  readonly type?: string;
  /** MySQL's collation ID; 63 is binary. */
  readonly charset?: number | null;
}

/** Converts a column value. `value` is a binary string with one character per byte, or `null` for SQL's NULL. */
export type PlanetscaleCast = {
  // Declared as a method because TypeScript checks method parameters bivariantly. This admits a `cast` function written
  // for `@planetscale/database`, where `field.type` is not optional.
  cast(field: PlanetscaleField, value: string | null): unknown;
}["cast"];

/** MySQL's ID of the binary collation. */
const BINARY = 63;

/** Keeps a leading byte order mark, which is part of the stored text. */
const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** The numeric types whose values fit into a JavaScript number. */
const NUMBER_TYPES: ReadonlySet<string> = new Set(
  "INT8 INT16 INT24 INT32 UINT8 UINT16 UINT24 UINT32 YEAR FLOAT32 FLOAT64".split(" "),
);

/**
 * The types that are returned as strings: 64-bit integers and decimals exceed the precision of a number, and dates and
 * times have no time zone.
 */
export const STRING_TYPES: ReadonlySet<string> = new Set(
  "INT64 UINT64 DECIMAL DATE DATETIME TIME TIMESTAMP".split(" "),
);

/** The default conversion of a value. It matches `@planetscale/database`, except that a byte order mark is kept. */
export function castValue(field: PlanetscaleField, value: string | null): unknown {
  return value === null ? null : readerOf(field)(value);
}

/** Selects the decoder for a column, once for all rows. */
export function readerOf({ type = "NULL", charset }: PlanetscaleField): (value: string) => unknown {
  if (STRING_TYPES.has(type)) return identity;
  if (NUMBER_TYPES.has(type)) return Number;
  if (type === "JSON") return (value) => parseDocument(text(value));
  return charset === BINARY ? bytes : text;
}

/**
 * Whether the column holds binary data. The collation alone is not enough: numbers, times and JSON can have the binary
 * collation too.
 */
export function holdsBytes({ type = "NULL", charset }: PlanetscaleField): boolean {
  return charset === BINARY && type !== "JSON" && type !== "NULL" && !STRING_TYPES.has(type) &&
    !NUMBER_TYPES.has(type);
}

/** Selects the decoder that returns a column as text. Binary data is formatted as in MySQL's client: `0x00FF`. */
export function textReaderOf(
  { type = "NULL", charset }: PlanetscaleField,
): (value: string) => string {
  if (STRING_TYPES.has(type) || NUMBER_TYPES.has(type)) return identity;
  return charset === BINARY && type !== "JSON" ? hex : text;
}

/** A JSON value for a caller that copies it without parsing. */
export function unreadDocument(value: string): UnreadValue {
  return new UnreadValue(bytes(value), {
    isDocument: true,
    delimiter: undefined,
    parse: parseDocument,
  });
}

function hex(value: string): string {
  return `0x${hexOf(bytes(value)).slice(2).toUpperCase()}`;
}

function identity(value: string): string {
  return value;
}

function bytes(value: string): Uint8Array {
  const read = new Uint8Array(value.length);
  for (let at = 0; at < value.length; at++) read[at] = value.charCodeAt(at);
  return read;
}

function text(value: string): string {
  for (let at = 0; at < value.length; at++) {
    if (value.charCodeAt(at) >= 0x80) return UTF8.decode(bytes(value));
  }
  return value;
}
