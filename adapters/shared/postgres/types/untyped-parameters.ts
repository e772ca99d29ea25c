/**
 * Encodes parameters without knowing their PostgreSQL types. Even for a `json` column, an array therefore becomes a
 * PostgreSQL array literal, and a string is sent unchanged for the server to parse.
 *
 * @module
 */

import { isPackedColumn } from "../../../../src/model/values/packed-column.ts";
import { writeArray } from "./arrays.ts";
import { isDate } from "./is-date.ts";
import { temporalDateText, temporalDateType } from "./temporal.ts";
import type { TimeZone } from "./time-zone.ts";
import { hexOf, parameterText, withToPostgres } from "./value-text.ts";

/** Returns a parameter's text. Throws a `TypeError` or a `RangeError` for a value that cannot be encoded. */
export type UntypedEncoder = (value: unknown) => string | null;

/** Creates an encoder. Every typed array is bytes, as in `pg`. `zone`: that of an instant, for the option `temporal`. */
export function untypedEncoder(writeDate: (date: Date) => string, zone?: TimeZone): UntypedEncoder {
  const encode: UntypedEncoder = withToPostgres((value) => {
    if (value === null) return null;
    if (value === undefined) throw new TypeError("Undefined values are not allowed");
    if (isPackedColumn(value)) return JSON.stringify(value[1].map(encode));
    if (Array.isArray(value)) return writeArray(value, encode);
    if (isDate(value)) return writeDate(value);
    if (zone && temporalDateType(value)) return temporalDateText(value as object, zone);
    return ArrayBuffer.isView(value) ? hexOf(value) : parameterText(value);
  });
  return encode;
}
