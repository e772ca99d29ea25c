/**
 * Temporal's values as PostgreSQL reads them: without the annotations of a zone and a calendar, and with BC for a year
 * before 1.
 *
 * @module
 */

import { kindOf } from "../../../../../src/model/values/parameter-rule.ts";
import type { TimeZone } from "../../../../shared/postgres/types/time-zone.ts";
import { DATE, TIME, TIMESTAMP, TIMESTAMPTZ } from "../../../../shared/postgres/types/type-oids.ts";
import { TimeWithOffset } from "./time-with-offset.ts";

const INTERVAL = 1186;

const TYPES: ReadonlyMap<string, number> = new Map([
  ["Temporal.Instant", TIMESTAMPTZ],
  ["Temporal.ZonedDateTime", TIMESTAMPTZ],
  ["Temporal.PlainDateTime", TIMESTAMP],
  ["Temporal.PlainDate", DATE],
  ["Temporal.PlainTime", TIME],
  ["Temporal.Duration", INTERVAL],
]);

/** What is used of Temporal's classes, which not every runtime has. */
interface TemporalValue {
  readonly epochMilliseconds?: number;
  /** `toString()` rounds it to minutes. */
  readonly offset?: string;
  toString(): string;
}

/** The OID of the type that corresponds to a value of Temporal. `undefined` for any other value. */
export function temporalType(value: unknown): number | undefined {
  return typeof value === "object" ? TYPES.get(kindOf(value)) : undefined;
}

/** The text for a parameter of `type`. A `timestamp` stores an instant in `zone`, as it does a `Date`. */
export function temporalText(value: TemporalValue, type: number, zone: TimeZone): string {
  const { epochMilliseconds, offset } = value, iso = value.toString().replace(/\[.*/, "");
  // PostgreSQL takes a sign for each field, and none for the whole.
  if (iso.startsWith("-P")) return iso.slice(1).replace(/[\d.]+/g, "-$&");
  const text = withEra(offset === undefined ? iso : iso.replace(/[-+]\d\d:\d\d$/, offset));
  return type === TIMESTAMP && epochMilliseconds !== undefined
    ? new TimeWithOffset(new Date(epochMilliseconds), () => text).textFor(type, zone)
    : text;
}

function withEra(iso: string): string {
  const [, digits, rest] = /^([-+]\d{6}|0000)(-.*)$/.exec(iso) ?? [];
  if (digits === undefined) return iso;
  const year = Number(digits);
  return year > 0 ? `${year}${rest}` : `${String(1 - year).padStart(4, "0")}${rest} BC`;
}
