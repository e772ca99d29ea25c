/**
 * Values as `pg` reads and writes them, and `@neondatabase/serverless` with it: whoever moves over keeps his. Two arrays
 * are better here: of `numeric`, whose digits the drivers round, and of `name`, which they leave as text.
 *
 * @module
 */

import { isPackedColumn } from "../../../src/model/packed-column.ts";
import { writeArray } from "./arrays.ts";
import { type BufferClass, type Decoders, decodersWith, readBytea } from "./codecs.ts";
import { isoText } from "./date-styles.ts";
import { readDate, writeDate } from "./dates.ts";
import { readCircle, readInterval, readPoint } from "./interval.ts";
import { BYTEA, DATE, TIMESTAMP, TIMESTAMPTZ } from "./type-oids.ts";
import { parameterText } from "./value-text.ts";
import { isDate } from "./is-date.ts";

/** How values are read, in the shape that `pg` and Neon's driver use for their option `types`. */
export interface PgTypes {
  /** By PostgreSQL's number of a type (`pg_type.oid`). */
  getTypeParser(type: number, format?: "text"): (text: string) => unknown;
}

/** The elements whose arrays are read. All other arrays the drivers give as text. */
const ELEMENTS: ReadonlySet<number> = new Set(
  ("16 17 18 19 20 21 23 24 25 26 114 600 650 700 701 790 829 869 1042 1043 " +
    "1082 1083 1114 1184 1186 1266 1700 2950 3802 3906").split(" ").map(Number),
);

/** How to read a column, by its type number; without an entry it stays text. */
export const PG_PARSERS: Decoders = decodersWith({
  [BYTEA]: (text) => readBytea(text, (globalThis as { Buffer?: BufferClass }).Buffer),
  [DATE]: readAnyStyle,
  [TIMESTAMP]: readAnyStyle,
  [TIMESTAMPTZ]: readAnyStyle,
  600: readPoint,
  718: readCircle,
  1186: readInterval,
}, (element) => ELEMENTS.has(element));

function readAnyStyle(text: string): Date | number {
  return readDate(isoText(text, undefined));
}

/**
 * A parameter as text. The server decides of what type it is, so an array is written as PostgreSQL's, never as JSON's, and
 * a text for a `json` column is taken for JSON. Throws a `TypeError` for what has no text.
 */
export function encode(value: unknown): string | null {
  if (value === null) return null;
  if (value === undefined) throw new TypeError("Undefined values are not allowed");
  if (isPackedColumn(value)) return JSON.stringify(value[1].map(encode));
  return textOf(value);
}

function textOf(value: unknown): string {
  if (Array.isArray(value)) return writeArray(value, textOf);
  if (isDate(value)) return writeDate(value);
  return isOwnWriter(value) ? textOf(value.toPostgres(encode)) : parameterText(value);
}

/** An object that says itself how PostgreSQL reads it, by the convention of `pg`. */
function isOwnWriter(value: unknown): value is { toPostgres(write: typeof encode): unknown } {
  return typeof value === "object" && value !== null && "toPostgres" in value &&
    typeof value.toPostgres === "function";
}
