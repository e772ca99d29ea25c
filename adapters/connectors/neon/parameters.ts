/**
 * Encodes parameters, which Neon's HTTP API takes as texts without types. Most values have one text for every type. An
 * array has another for JSON, and so has midnight in UTC for a `date`, if the session is west of Greenwich. The types of
 * those parameters come from the statement's text, or else from the server (`lookups.ts`).
 *
 * @module
 */

import { lazy } from "../../../src/model/lazy.ts";
import { isPackedColumn, packColumn } from "../../../src/model/values/packed-column.ts";
import { hasMethod, jsonOf } from "../../../src/model/values/parameter-rule.ts";
import type { BoundText } from "../../../src/model/transaction.ts";
import { scan } from "../../../src/statement/lists.ts";
import { wordsOf } from "../../../src/statement/span.ts";
import { unencodable } from "../../shared/postgres/protocol/failure.ts";
import { jsonParameters, untypedStatement } from "../../shared/postgres/sql/untyped-statement.ts";
import { writeInstant } from "../../shared/postgres/types/dates.ts";
import { isDate } from "../../shared/postgres/types/is-date.ts";
import { encode, encodeInUtc } from "../../shared/postgres/types/pg-values.ts";
import { temporalDateType } from "../../shared/postgres/types/temporal.ts";
import type { TimeZone } from "../../shared/postgres/types/time-zone.ts";
import { isDay, type TimestampZone } from "../../shared/postgres/types/timestamp-zone.ts";
import { TIMESTAMPTZ } from "../../shared/postgres/types/type-oids.ts";
import {
  type UntypedEncoder,
  untypedEncoder,
} from "../../shared/postgres/types/untyped-parameters.ts";
import type { EncodedStatement } from "./http-query.ts";

/**
 * What matters of a parameter's type. A domain counts as its base type, and `timestamp` includes its arrays. `array`: of
 * another type. `any array`: of a type that is not known.
 */
export type TypeKind = "json" | "timestamp" | "array" | "any array" | "other";

/** By the index of the parameter. */
export type TypeKinds = ReadonlyMap<number, TypeKind>;

/** An array type reads a form feed as white space. JSON refuses it, where it would take `{}` for an object. */
const EMPTY_ARRAY = "{\f}";

/** Whether the text of a value may depend on a time zone. A `toPostgres()` may return a `Date`. */
export function mayHoldDate(value: unknown, temporal: boolean): boolean {
  if (Array.isArray(value)) return value.some((one) => mayHoldDate(one, temporal));
  if (temporal && temporalDateType(value) === TIMESTAMPTZ) return true;
  return isDate(value) || hasMethod(value, "toPostgres") && !hasMethod(value, "toJSON");
}

/**
 * Whether a parameter needs a type that the text does not show. The text of an array with elements is never JSON, so where
 * the server's refusal does no harm (`mayFail`), that can be awaited.
 */
export function needsTypes(
  { text, params }: BoundText,
  zone: TimeZone | TimestampZone,
  mayFail: boolean,
): boolean {
  const shown = lazy(() => kindsShownBy(text));
  return params.some((value, i) => {
    if (typeof value !== "object") return false;
    if (isPackedColumn(value)) return value[1].some(Array.isArray) || isDayBehind(value[1], zone);
    if (isDayBehind(value, zone)) return (shown().get(i) ?? "any array") === "any array";
    return Array.isArray(value) && (value.length === 0 || !mayFail) && !shown().has(i);
  });
}

/** Throws a `Failure`, a `TypeError` or a `RangeError` for a value that cannot be encoded. */
export function encodeStatement(
  { text, params }: BoundText,
  zone: TimeZone | TimestampZone,
  described: TypeKinds | undefined,
  temporal: boolean,
): Pick<EncodedStatement, "text" | "params"> {
  const inZone = typeof zone !== "string"
    ? untypedEncoder((date) => zone.isoText(date), temporal ? zone : undefined)
    : zone === "utc"
    ? encodeInUtc
    : encode;
  const shown = lazy(() => kindsShownBy(text));
  const forType = (value: unknown, i: number): unknown => {
    // The parameter before it has the column's type.
    if (isPackedColumn(value)) return packColumn(value[1].map((one) => forType(one, i - 1)));
    const kind = (): TypeKind | undefined => described?.get(i) ?? shown().get(i);
    if (Array.isArray(value) && described?.get(i) === "json") return jsonOf(value);
    if (isDayBehind(value, zone)) return dayFor(kind(), value, i, inZone);
    if (!Array.isArray(value) || value.length > 0) return value;
    // A described type may have changed since.
    const mayBeJson = !shown().has(i) && kind() !== "other";
    return mayBeJson ? EMPTY_ARRAY : value;
  };
  return untypedStatement(text, params, inZone, forType);
}

function dayFor(
  kind: TypeKind | undefined,
  value: unknown,
  index: number,
  inZone: UntypedEncoder,
): unknown {
  if (kind === "timestamp") return value;
  // The day is right for `date`, and its offset makes it right for `timestamptz`. A text may be cast to either.
  if (kind !== undefined && kind !== "any array") {
    return untypedEncoder((date) => isDay(date) ? writeInstant(date) : String(inZone(date)))(value);
  }
  const reason =
    "A Date at midnight in UTC is another day in the session's time zone, and the statement " +
    "does not show whether it is a date: cast the parameter to date, timestamp or timestamptz";
  throw unencodable(index, new TypeError(reason));
}

/** Whether the value is or holds midnight in UTC, and the session's clock still shows the day before. */
function isDayBehind(value: unknown, zone: TimeZone | TimestampZone): boolean {
  if (typeof zone === "string" || zone.isUtc) return false;
  if (Array.isArray(value)) return value.some((one) => isDayBehind(one, zone));
  return isDay(value) && zone.offsetAt(value.getTime()) < 0;
}

/** `any($1)`, or a cast. */
const SHOWS_TYPE =
  / (?:(?:any|all|some) \( \$(\d+) \)|\$(\d+) :: ([\w"]+)(?! with\b| \()((?: \. [\w"]+)? \[)?)(?= |$)/g;

function kindsShownBy(text: string): TypeKinds {
  const kinds = new Map<number, TypeKind>();
  const words = ` ${wordsOf(scan(text, "postgres").tokens).join(" ")}`;
  // The first occurrence of a parameter gives it its type.
  for (const [, listed, cast, name = "", array] of [...words.matchAll(SHOWS_TYPE)].reverse()) {
    const index = Number(listed ?? cast) - 1;
    if (name === "timestamp") kinds.set(index, "timestamp");
    else if (/^(?:date|timestamptz|text)$/.test(name)) kinds.set(index, "other");
    else if (listed ?? array) kinds.set(index, "any array");
  }
  for (const index of jsonParameters(text)) kinds.set(index, "json");
  return kinds;
}
