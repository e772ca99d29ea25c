/**
 * Decides when a cached parameter type is safe to use. After a migration changes a column's type, a prepared statement
 * still parses the value as the old type and then casts it (`parse_param.c`, `RevalidateCachedQuery`). A cached type is
 * safe only if those two conversions cannot alter the value.
 *
 * One exception remains, as in other drivers: if a column becomes `text`, an already prepared statement stores JSON,
 * times, arrays, ranges and extension types in the server's format (`{"a": 1}` for `{"a":1}`). Never preparing
 * statements with such values would slow down most writes.
 *
 * @module
 */

import { isJsonValue } from "../../../../../src/model/values/json-value.ts";
import { isJsDateText } from "../../../../shared/postgres/types/date-texts.ts";
import { isDate } from "../../../../shared/postgres/types/is-date.ts";
import { temporalDateType } from "../../../../shared/postgres/types/temporal.ts";
import {
  BOOL,
  BPCHAR,
  BYTEA,
  DATE,
  DATE_TYPES,
  ELEMENT_TYPES,
  FLOAT4,
  FLOAT8,
  INT4,
  INT8,
  isJson,
  isUserDefinedType,
  JSON_TYPE,
  JSONB,
  NUMERIC,
  TEXT,
  TIME,
  TIMESTAMP,
  TIMESTAMPTZ,
  UUID,
  VARCHAR,
} from "../../../../shared/postgres/types/type-oids.ts";
import { typeHint, unwrapped } from "../../../../shared/postgres/types/typed-value.ts";
import type { Description } from "./descriptions.ts";

/** The minimum and maximum of each integer type: int2, int4, oid, int8. */
const INTEGER_RANGES: ReadonlyMap<number, readonly [number, number]> = new Map([
  [21, [-(2 ** 15), 2 ** 15 - 1]],
  [23, [-(2 ** 31), 2 ** 31 - 1]],
  [26, [0, 2 ** 32 - 1]],
  [20, [Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]],
]);
/** Types that preserve their input text: "char", name, xml, pg_lsn, regclass, regtype, regconfig. */
const TEXT_LIKE: ReadonlySet<number> = new Set([18, 19, 142, 3220, 2205, 2206, 3734]);
/** int4range, numrange, tsrange, tstzrange, daterange, int8range. */
const RANGES: ReadonlySet<number> = new Set([3904, 3906, 3908, 3910, 3912, 3926]);
/**
 * Types whose encoding depends only on the value: macaddr, macaddr8, money, inet, cidr, interval, time, timetz, bit,
 * varbit, tsvector.
 */
const WRITTEN_AS_GIVEN: ReadonlySet<number> = new Set(
  [829, 774, 790, 869, 650, 1186, TIME, 1266, 1560, 1562, 3614],
);

/** Numbers in the server's canonical output format. */
const PLAIN_INTEGER = /^(?:0|-?[1-9]\d{0,17})$/;
const PLAIN_DECIMAL = /^(?!-0(?:\.0+)?$)-?(?:0|[1-9]\d*)(?:\.\d+)?$/;
/** The digits that a float8 preserves (`DBL_DIG`), plus the decimal point. */
const FLOAT8_LENGTH = 16;
const PLAIN_UUID = /^[\da-f]{8}-[\da-f]{4}-[\da-f]{4}-[\da-f]{4}-[\da-f]{12}$/;
const CLOCK = /^\d\d:\d\d:\d\d$/;
const DAY = /^\d{4}-\d\d-\d\d$/;
const LOCAL_TIME = /^\d{4}-\d\d-\d\d(?:[ T]\d\d:\d\d(?::\d\d(?:\.\d{1,6})?)?)?$/;
const UTC_TIME = /^\d{4}-\d\d-\d\d[ T]\d\d:\d\d(?::\d\d(?:\.\d{1,6})?)?(?:Z|\+00(?::?00)?)$/;
/** Strings whose meaning depends on the type: possible JSON, and strings that `bytea` would not read literally. */
const DEPENDS_ON_TYPE =
  /^\s*(?:[{["]|(?:true|false|null|-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?)\s*$)|[\\\0]/;

/**
 * Whether a statement prepared with these types either stores the same values as a newly parsed one or fails, however
 * the columns have changed. `raw`: strings are sent unchanged. `isUtc`: the session's time zone is UTC.
 */
export function areTypesStable(
  { types, mayReformat, facts }: Description,
  params: readonly unknown[],
  raw: boolean,
  isUtc: boolean,
): boolean {
  for (let i = 0; i < params.length; i++) {
    const type = types[i] ?? 0;
    if (type === TEXT || type === VARCHAR) continue;
    const value = unwrapped(params[i]);
    if (!isStable(value, type, isUtc)) return false;
    if (mayReformat && changesForm(value, type, raw) && facts.columnValues.has(i + 1)) return false;
  }
  return true;
}

/** The types to declare for values encoded by a cached description, or `undefined` if a Describe is needed. */
export function declaredTypes(
  { types, mayReformat, facts }: Description,
  params: readonly unknown[],
  raw: boolean,
): readonly number[] | undefined {
  const declared = params.map((value, i) => {
    // Leave bytes undeclared, so that a column that has become text reads them as text.
    const isFree = types[i] === BYTEA && mayReformat && facts.columnValues.has(i + 1);
    return isFree ? 0 : declaredFor(value, types[i] ?? 0, raw);
  });
  return declared.every((type) => type !== undefined) ? declared : undefined;
}

/**
 * Whether a value can be sent as plain text before its parameter type is known.
 *
 * For an ordinary string, that encoding is wrong only for JSON, and the server then rejects the Bind. For a number it
 * is wrong for dates and `bytea`, but the server may accept the digits and run the statement. So a number is guessed
 * only if the statement may run again.
 */
export function canBeGuessed(value: unknown, mayRunAgain: boolean): boolean {
  return typeof value === "string"
    ? !dependsOnType(value)
    : typeof value === "number"
    ? mayRunAgain && !Object.is(value, -0)
    : typeof unwrapped(value) === "boolean" || isJsonValue(value);
}

/** Whether a value that was sent on a guess needs another encoding for its actual type. */
export function isGuessWrong(
  { types }: Description,
  params: readonly unknown[],
  raw: boolean,
): boolean {
  return types.some((type, i) => typesAgainstGuess(params[i], raw).includes(type));
}

const AGAINST_TEXT: readonly number[] = [JSON_TYPE, JSONB];
const AGAINST_NUMBER: readonly number[] = [BYTEA, DATE, TIMESTAMP, TIMESTAMPTZ];

/** The types for which the guessed encoding of this value would be wrong. */
export function typesAgainstGuess(value: unknown, raw: boolean): readonly number[] {
  if (typeof value === "string") return raw ? [] : AGAINST_TEXT;
  if (typeof value !== "number") return [];
  return Number.isFinite(value) ? AGAINST_NUMBER : [...AGAINST_NUMBER, ...AGAINST_TEXT];
}

function isStable(value: unknown, type: number, isUtc: boolean): boolean {
  if (typeof value === "number") return isStableNumber(value, type, isUtc);
  if (typeof value === "string") return isStableText(value, type, isUtc);
  return !Array.isArray(value) || isStableArray(value, type, isUtc);
}

/**
 * Whether a value of this type keeps its text when cast to `text`, apart from the accepted reformatting of times,
 * arrays, ranges and extension types. For other types, a parameter that is assigned directly to a column needs a
 * further check (`changesForm`), because the column may have become `text`.
 */
export function keepsForm(type: number): boolean {
  return type === TEXT || type === VARCHAR || type === BPCHAR || type === UUID || isNumber(type) ||
    DATE_TYPES.includes(type) || TEXT_LIKE.has(type) ||
    RANGES.has(type) || ELEMENT_TYPES.has(type) || isUserDefinedType(type);
}

/** Whether the value's text could change by being parsed as this type and cast to `text`. */
function changesForm(value: unknown, type: number, raw: boolean): boolean {
  if (isJson(type)) return typeof value === "string" && !raw;
  if (type === BOOL) return typeof value === "string" && value !== "true" && value !== "false";
  if (value === null || keepsForm(type)) return false;
  return type !== TIME || typeof value !== "string" || !CLOCK.test(value);
}

function isStableNumber(value: number, type: number, isUtc: boolean): boolean {
  if (type === INT4) return (value | 0) === value;
  const range = INTEGER_RANGES.get(type);
  if (range) {
    return Number.isInteger(value) && value >= range[0] && value <= range[1];
  }
  return type === FLOAT4 ? Math.fround(value) === value : isStableInstant(type, isUtc);
}

/**
 * Whether this type preserves an instant that is sent as UTC text, as numbers and the `Date`s in an array are. `date`
 * drops the time of day. `timestamp` drops the offset, so the timestamp types are safe only in a UTC session.
 */
function isStableInstant(type: number, isUtc: boolean): boolean {
  return type !== DATE && (isUtc || (type !== TIMESTAMP && type !== TIMESTAMPTZ));
}

function isStableText(value: string, type: number, isUtc: boolean): boolean {
  switch (type) {
    case UUID:
      return PLAIN_UUID.test(value);
    case BPCHAR:
      return !value.endsWith(" ");
    case DATE:
      return DAY.test(value);
    case TIMESTAMPTZ:
    case TIMESTAMP:
      return LOCAL_TIME.test(value) || (isUtc && UTC_TIME.test(value));
    default:
      return !isNumber(type) || isPlainNumber(value, type);
  }
}

function isStableArray(items: readonly unknown[], type: number, isUtc: boolean): boolean {
  const element = ELEMENT_TYPES.get(type);
  if (element === undefined || element === TEXT || element === VARCHAR) return true;
  return items.every((item) => {
    if (typeof item === "bigint") {
      return element === INT8 || isStableText(`${item}`, element, isUtc);
    }
    if (typeof item !== "object" || item === null) return isStable(item, element, isUtc);
    if (Array.isArray(item)) return isStableArray(item, type, isUtc);
    return !(isDate(item) || temporalDateType(item)) || isStableInstant(element, isUtc);
  });
}

/**
 * The type to declare in a new Parse for a value encoded by its cached type; 0 lets the server infer it. Returns
 * `undefined` if the encoding depends on the type, so that a Describe is needed.
 */
function declaredFor(value: unknown, type: number, raw: boolean): number | undefined {
  if (value === null) return 0;
  const own = typeHint(value);
  const isText = type === TEXT || type === VARCHAR;
  if (own !== 0) return own === type || (own === BYTEA && isText) ? type : undefined;
  if (typeof value === "string") return raw ? 0 : declaredForText(value, type);
  if (type === BOOL && typeof unwrapped(value) === "boolean") return type;
  if (Array.isArray(value)) return declaredForArray(value, type);
  if (typeof value === "object") {
    return isJson(type) && (isPlain(value) || isJsonValue(value)) ? 0 : undefined;
  }
  return isNumber(type) || WRITTEN_AS_GIVEN.has(type) || DATE_TYPES.includes(type) ? 0 : undefined;
}

function declaredForText(value: string, type: number): number | undefined {
  if (type === TEXT || type === VARCHAR) return type;
  if (isNumber(type)) return isPlainNumber(value, type) ? type : undefined;
  return isJson(type) || type === BYTEA || dependsOnType(value) ? undefined : 0;
}

function declaredForArray(items: readonly unknown[], type: number): number | undefined {
  const element = ELEMENT_TYPES.get(type);
  if (element === undefined) return undefined;
  // An empty array must be declared, because `{}` is also an empty JSON object.
  let declared = items.length === 0 ? type : 0;
  for (const item of items) {
    if ((isDate(item) || temporalDateType(item)) && DATE_TYPES.includes(element)) {
      // If the column has changed, the server's cast between the two timestamp types keeps the instant.
      if (element !== DATE) declared = type;
      continue;
    }
    const one = Array.isArray(item)
      ? declaredForArray(item, type)
      : declaredFor(item, element, false);
    if (one === undefined) return undefined;
    if (one !== 0) declared = type;
  }
  return declared;
}

function dependsOnType(value: string): boolean {
  return DEPENDS_ON_TYPE.test(value) || isJsDateText(value);
}

function isNumber(type: number): boolean {
  return INTEGER_RANGES.has(type) || type === NUMERIC || type === FLOAT8 || type === FLOAT4;
}

function isPlainNumber(value: string, type: number): boolean {
  if (type === NUMERIC) return PLAIN_DECIMAL.test(value);
  if (type === FLOAT8) return value.length <= FLOAT8_LENGTH && PLAIN_DECIMAL.test(value);
  const range = INTEGER_RANGES.get(type);
  if (!range || !PLAIN_INTEGER.test(value)) return false;
  const number = Number(value);
  return type === 20 || (number >= range[0] && number <= range[1]);
}

/** Whether the value is a plain object. A class instance may have its own `toString`. */
export function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return (prototype === Object.prototype || prototype === null) && !("toPostgres" in value);
}
