/**
 * Prepares the `Date`s of a statement for a connector that declares them as `timestamptz`. The server casts that type to
 * `date` in the session's zone, so midnight in UTC would be the day before in America, and equal no day in Europe.
 *
 * @module
 */

import { quietly } from "../../../../src/model/quietly.ts";
import type { BoundText } from "../../../../src/model/transaction.ts";
import { isPackedColumn } from "../../../../src/model/values/packed-column.ts";
import { writeInstant } from "../types/dates.ts";
import { temporalDateText, temporalDateType } from "../types/temporal.ts";
import type { TimeZone } from "../types/time-zone.ts";
import { asIfCast, asTextIn, isDay, UndeclaredTime } from "../types/timestamp-zone.ts";
import type { TypeMap } from "../types/type-map.ts";
import { TIMESTAMPTZ } from "../types/type-oids.ts";
import { declaredAs } from "../types/typed-value.ts";
import { factsOf } from "./text-facts.ts";

/** What to send in place of the statement, in the codecs' `sessionZone`. `undefined`: it is right as it is. */
export function withDates(
  text: string,
  given: readonly unknown[],
  codecs: TypeMap,
): BoundText | undefined {
  const { option, temporal, sessionZone } = codecs;
  const hasTemporal = temporal && given.some(temporalDateType);
  const params = hasTemporal ? withTemporalTypes(given, codecs) : given;
  const otherwise = hasTemporal ? { text, params } : undefined;
  if (option !== undefined) return { text, params: params.map((one) => asTextIn(option, one)) };
  if (sessionZone.isUtc) {
    // A text saves the Describe that the type of an undeclared time would need.
    if (!params.some(suitsEveryType)) return otherwise;
    return { text, params: params.map((one) => suitsEveryType(one) ? one.toString() : one) };
  }
  const day = params.find(isDay);
  // A user's serializer may give a `Date` another meaning.
  const meansDay = day && quietly(() => codecs.encode(day, TIMESTAMPTZ)) === writeInstant(day);
  return meansDay ? withUndeclaredDays(text, params, sessionZone) : otherwise;
}

/** Declares Temporal's values, which saves a Describe. With the option `timestamp`, an instant is a text, like a `Date`. */
function withTemporalTypes(params: readonly unknown[], codecs: TypeMap): unknown[] {
  return params.map((value, i) => {
    const type = temporalDateType(value);
    // The parameter before a packed column has to get the type of that column.
    if (!type || isPackedColumn(params[i + 1])) return value;
    return codecs.option && type === TIMESTAMPTZ
      ? temporalDateText(value as object, codecs.parameterZone)
      : declaredAs(value, type);
  });
}

function suitsEveryType(value: unknown): value is UndeclaredTime {
  return value instanceof UndeclaredTime && value.isInUtc;
}

/**
 * Leaves each `Date` at midnight in UTC undeclared where the statement gives it a type. A parameter has one type, so each
 * further occurrence becomes a parameter of its own.
 */
function withUndeclaredDays(text: string, given: readonly unknown[], zone: TimeZone): BoundText {
  const places = factsOf(text).places.filter(({ index }) => isDay(given[index]));
  const changed = new Set(places.filter(({ type }) => type !== "none").map(({ index }) => index));
  const params = [...given], seen = new Set<number>();
  let written = "", from = 0;
  for (const { index, start, end, type } of places) {
    if (!changed.has(index)) continue;
    const date = given[index] as Date;
    const value = type === "none" ? date : type === "date" ? dayText(date) : asIfCast(date, zone);
    if (seen.has(index)) {
      written += `${text.slice(from, start)}$${params.push(value)}`;
      from = end;
    } else params[index] = value;
    seen.add(index);
  }
  return { text: written + text.slice(from), params };
}

function dayText(date: Date): string {
  return writeInstant(date).replace("T00:00:00.000Z", "");
}
