/**
 * Query builders request rows as text, and parse them as `pg` does. If they pass `mayDecode`, the driver decodes some
 * columns straight from the bytes, with the same result. Any string in a row is still the server's text, so the caller
 * can parse every string.
 *
 * @module
 */

import {
  BOOL,
  BYTEA,
  ELEMENT_TYPES,
  isJson,
  NUMBER_TYPES,
  TEXT,
  TIMESTAMP,
  TIMESTAMPTZ,
  UUID,
  VARCHAR,
} from "../type-oids.ts";
import { localDate } from "../dates.ts";
import type { TypeMap } from "../type-map.ts";
import { timestampReader } from "./binary-format.ts";
import { readString } from "./strings.ts";
import type { ValueReader } from "./text-format.ts";
import { OPEN_BRACE, OPEN_BRACKET } from "./ascii.ts";

/**
 * Types that this driver and `pg` decode alike, also in arrays: bool, int2, int4, text, oid, float4, float8, varchar,
 * uuid.
 */
const SAME_TYPES: readonly number[] = [BOOL, ...NUMBER_TYPES, TEXT, VARCHAR, UUID];

/**
 * Adapts `read`, the driver's own reader of a column, for a raw row. Returns `undefined` if the column must stay text.
 *
 * @param allowsTimestamp whether to decode timestamps; only for binary columns
 */
export function rawValueReader(
  type: number,
  types: TypeMap,
  read: ValueReader,
  allowsTimestamp: boolean,
): ValueReader | undefined {
  const element = ELEMENT_TYPES.get(type) ?? type;
  if (!types.isBuiltIn(type) || !types.isBuiltIn(element)) return undefined;
  // `read` returns bytea as a `Buffer`, which matches `PG_PARSERS` only if the runtime has a global `Buffer`.
  if (SAME_TYPES.includes(element) || (type === BYTEA && "Buffer" in globalThis)) return read;
  if (isJson(type)) {
    return (bytes, from, to) =>
      bytes[from] === OPEN_BRACE || bytes[from] === OPEN_BRACKET
        ? read(bytes, from, to)
        : readString(bytes, from, to);
  }
  if (!allowsTimestamp) return undefined;
  // `pg` reads a `timestamp` in the zone of the process.
  if (type === TIMESTAMP) return timestampReader(localDate);
  return type === TIMESTAMPTZ ? read : undefined;
}
