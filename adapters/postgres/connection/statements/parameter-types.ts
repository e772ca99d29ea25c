/**
 * What may be done by a parameter's type that the server told earlier. The column may have become another one since: a
 * prepared statement keeps the old type all the same, reads the text by it, and converts what it read (`parse_param.c`,
 * `RevalidateCachedQuery`). No value may become another one by that.
 *
 * What remains, as with the bare drivers: on a connection that prepared the statement before, a column that has become
 * `text` gets JSON, times, arrays, ranges and the values of extensions in the server's own form (`{"a": 1}` for
 * `{"a":1}`). To prepare no statement with such values would slow down most writes.
 *
 * @module
 */

import { BYTEA, ELEMENT_TYPES } from "../../types/type-oids.ts";
import { hint } from "./prepared-statement.ts";

/** Whole numbers → the least and the greatest: int2, int4, oid, int8. */
const WHOLE: ReadonlyMap<number, readonly [number, number]> = new Map([
  [21, [-(2 ** 15), 2 ** 15 - 1]],
  [23, [-(2 ** 31), 2 ** 31 - 1]],
  [26, [0, 2 ** 32 - 1]],
  [20, [Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]],
]);
const [FLOAT4, FLOAT8, NUMERIC] = [700, 701, 1700];
const [TEXT, VARCHAR, BPCHAR] = [25, 1043, 1042];
const [JSON_TYPE, JSONB] = [114, 3802];
const [DATE, TIMESTAMP, TIMESTAMPTZ] = [1082, 1114, 1184];
const UUID = 2950;
const [BOOL, TIME] = [16, 1083];
/** "char", name, xml, pg_lsn, regclass, regtype, regconfig: their text stays as it came. */
const TEXT_LIKE: ReadonlySet<number> = new Set([18, 19, 142, 3220, 2205, 2206, 3734]);
/** int4range, numrange, tsrange, tstzrange, daterange, int8range. */
const RANGES: ReadonlySet<number> = new Set([3904, 3906, 3908, 3910, 3912, 3926]);
/** Written by the value alone: macaddr, macaddr8, money, inet, cidr, interval, time, timetz, bit, varbit, tsvector. */
const WRITTEN_AS_GIVEN: ReadonlySet<number> = new Set(
  [829, 774, 790, 869, 650, 1186, TIME, 1266, 1560, 1562, 3614],
);
/** Types made in a database are numbered from here on (`transam.h`, FirstNormalObjectId). */
const FIRST_OWN = 16_384;

/** As the server would write them itself. */
const PLAIN_WHOLE = /^(?:0|-?[1-9]\d{0,17})$/;
const PLAIN_DECIMAL = /^(?!-0(?:\.0+)?$)-?(?:0|[1-9]\d*)(?:\.\d+)?$/;
/** A float8 keeps so many digits (`DBL_DIG`), and a point. */
const FLOAT8_LENGTH = 16;
const PLAIN_UUID = /^[\da-f]{8}-[\da-f]{4}-[\da-f]{4}-[\da-f]{4}-[\da-f]{12}$/;
/** As `Date` writes them. */
const INSTANT = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;
const CLOCK = /^\d\d:\d\d:\d\d$/;
const DAY = /^\d{4}-\d\d-\d\d$/;
const LOCAL_TIME = /^\d{4}-\d\d-\d\d(?:[ T]\d\d:\d\d(?::\d\d(?:\.\d{1,6})?)?)?$/;
const UTC_TIME = /^\d{4}-\d\d-\d\d[ T]\d\d:\d\d(?::\d\d(?:\.\d{1,6})?)?(?:Z|\+00(?::?00)?)$/;
/** Texts that are JSON as they are: under a type that has become `jsonb` they would be no texts any more. */
const JSON_LIKE = /^\s*(?:[{["]|(?:true|false|null|-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?)\s*$)/;

/**
 * Whether a statement that was prepared for this type still stores the same as one prepared now, or is refused, whatever
 * the column has become. `raw`: texts go as they are, whatever their type; `isUtc`: that is the session's time zone.
 */
export function isLasting(value: unknown, type: number, raw: boolean, isUtc: boolean): boolean {
  if (typeof value === "number") return isLastingNumber(value, type);
  if (typeof value === "string") return isLastingText(value, type, raw, isUtc);
  return !Array.isArray(value) || isLastingArray(value, type);
}

/**
 * Whether the server writes values of this type in the form in which they came, or in one that may remain (see above).
 * Of all others those must be known that are the whole value of a column: it takes them as texts once it is one.
 */
export function keepsForm(type: number): boolean {
  return type === TEXT || type === VARCHAR || type === BPCHAR || type === UUID || isNumber(type) ||
    type === DATE || type === TIMESTAMP || type === TIMESTAMPTZ || TEXT_LIKE.has(type) ||
    RANGES.has(type) || ELEMENT_TYPES.has(type) || type >= FIRST_OWN;
}

/** Whether a value for a column of this type would be another text than it is now. */
export function changesForm(value: unknown, type: number, raw: boolean): boolean {
  if (value === null || keepsForm(type)) return false;
  if (isJson(type)) return typeof value === "string" && !raw;
  if (type === BOOL) return typeof value === "string" && value !== "true" && value !== "false";
  return type !== TIME || typeof value !== "string" || !CLOCK.test(value);
}

function isLastingNumber(value: number, type: number): boolean {
  const range = WHOLE.get(type);
  if (range !== undefined) {
    return Number.isInteger(value) && value >= range[0] && value <= range[1];
  }
  return type !== FLOAT4 || Math.fround(value) === value;
}

function isLastingText(value: string, type: number, raw: boolean, isUtc: boolean): boolean {
  switch (type) {
    case TEXT:
    case VARCHAR:
      return true;
    case UUID:
      return PLAIN_UUID.test(value);
    case BPCHAR:
      return !value.endsWith(" ");
    case DATE:
      return DAY.test(value);
    case TIMESTAMPTZ:
      // What is not raw goes as a `Date` does, which is declared to be an instant.
      return !raw || LOCAL_TIME.test(value) || (isUtc && UTC_TIME.test(value));
    case TIMESTAMP:
      return raw ? LOCAL_TIME.test(value) || (isUtc && UTC_TIME.test(value)) : isUtc;
    default:
      return !isNumber(type) || isPlainNumber(value, type);
  }
}

function isLastingArray(items: readonly unknown[], type: number): boolean {
  const element = ELEMENT_TYPES.get(type);
  if (element === undefined || element === TEXT || element === VARCHAR) return true;
  return items.every((item) =>
    Array.isArray(item) ? isLastingArray(item, type) : isLasting(item, element, false, false)
  );
}

/**
 * The type to declare for a text written by what was told, in a statement that is parsed now: 0 where the server may
 * decide anew. `undefined`: the text depends on the type, so it has to be asked first.
 */
export function declaredFor(value: unknown, type: number, raw: boolean): number | undefined {
  if (value === null) return 0;
  const own = hint(value);
  const isText = type === TEXT || type === VARCHAR;
  if (own !== 0) return own === type || (own === BYTEA && isText) ? type : undefined;
  if (typeof value === "string") return raw ? 0 : declaredForText(value, type);
  if (Array.isArray(value)) return declaredForArray(value, type);
  if (typeof value === "object") return isJson(type) && isPlain(value) ? 0 : undefined;
  return isNumber(type) || WRITTEN_AS_GIVEN.has(type) ? 0 : undefined;
}

function declaredForText(value: string, type: number): number | undefined {
  if (type === TEXT || type === VARCHAR) return type;
  if (isNumber(type)) return isPlainNumber(value, type) ? type : undefined;
  if (JSON_LIKE.test(value)) return undefined;
  if (type === UUID || type >= FIRST_OWN) return 0;
  // An instant is written anew for a column of instants.
  if (WRITTEN_AS_GIVEN.has(type)) return /\d{4}-\d/.test(value) ? undefined : 0;
  const isTime = type === DATE || type === TIMESTAMP || type === TIMESTAMPTZ;
  return isTime && INSTANT.test(value) ? 0 : undefined;
}

function declaredForArray(items: readonly unknown[], type: number): number | undefined {
  const element = ELEMENT_TYPES.get(type);
  if (element === undefined) return undefined;
  // An empty one is written as JSON's empty object is.
  let declared = items.length === 0 ? type : 0;
  for (const item of items) {
    const one = Array.isArray(item)
      ? declaredForArray(item, type)
      : declaredFor(item, element, false);
    if (one === undefined) return undefined;
    if (one !== 0) declared = type;
  }
  return declared;
}

function isNumber(type: number): boolean {
  return WHOLE.has(type) || type === NUMERIC || type === FLOAT8 || type === FLOAT4;
}

function isPlainNumber(value: string, type: number): boolean {
  if (type === NUMERIC) return PLAIN_DECIMAL.test(value);
  if (type === FLOAT8) return value.length <= FLOAT8_LENGTH && PLAIN_DECIMAL.test(value);
  const range = WHOLE.get(type);
  if (range === undefined || !PLAIN_WHOLE.test(value)) return false;
  const number = Number(value);
  return type === 20 || (number >= range[0] && number <= range[1]);
}

function isJson(type: number): boolean {
  return type === JSON_TYPE || type === JSONB;
}

/** What has a class of its own may have a text of its own. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}
