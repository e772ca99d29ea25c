/**
 * The rule for a `Date` and the types without a time zone, for every connector:
 *
 * - A `timestamp` is a time in the zone of the server session, as PostgreSQL casts it from and to `timestamptz`.
 * - A `date` is read as midnight in UTC, and such a `Date` is stored as that day. Another `Date` is stored as its day in
 *   the session's zone.
 *
 * The option `timestamp` names another zone for both types.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import { DAY_MS, writeDate, writeInstant } from "./dates.ts";
import { isDate } from "./is-date.ts";
import { type TimeZone, timeZoneOf, UTC } from "./time-zone.ts";
import { DATE, ELEMENT_TYPES, TIMESTAMP, TIMESTAMPTZ } from "./type-oids.ts";

/** The time zone of a `Date` in a `timestamp` or `date` column: UTC, or that of the process. */
export type TimestampZone = "utc" | "local";

/** Validates the option. */
export function timestampProblems(given: unknown): ConnectorProblem[] {
  if (given === undefined || given === "utc" || given === "local") return [];
  return [{ path: "timestamp", value: "an unknown value", allowed: "utc or local" }];
}

/** The zone that the option names. */
export function zoneOfOption(option: TimestampZone): TimeZone {
  return option === "utc" ? UTC : timeZoneOf(new Intl.DateTimeFormat().resolvedOptions().timeZone);
}

/** With the option, one text suits every type: `timestamptz` applies its offset, and the others ignore that. */
export function writeIn(option: TimestampZone, date: Date): string {
  return option === "local" ? writeDate(date) : writeInstant(date);
}

/** With the option, a `Date` is sent as its text, which the server does not cast in the session's zone. */
export function asTextIn(option: TimestampZone, value: unknown): unknown {
  return isDate(value) && !Number.isNaN(value.getTime()) ? writeIn(option, value) : value;
}

/** The text of a `Date` for `date`, `timestamp` or `timestamptz`. */
export function writeFor(type: number, date: Date, zone: TimeZone): string {
  const needsZone = !zone.isUtc && type !== TIMESTAMPTZ && !(type === DATE && isDay(date));
  return needsZone ? zone.isoText(date) : writeInstant(date);
}

/** Whether the value is a `Date` at midnight in UTC, as those of a `date` column are. */
export function isDay(value: unknown): value is Date {
  return isDate(value) && value.getTime() % DAY_MS === 0;
}

/** Whether reading a column of this type needs a time zone. */
export function isTimestamp({ type }: { readonly type: number }): boolean {
  return (ELEMENT_TYPES.get(type) ?? type) === TIMESTAMP;
}

/** A time whose parameter is not declared as `timestamptz`, so that it is written for the type that the server infers. */
export class UndeclaredTime {
  readonly date: Date;
  /** The text for the types that are no dates. */
  readonly toString: () => string;

  constructor(date: Date, toString: () => string) {
    this.date = date;
    this.toString = toString;
  }

  /** Whether that text suits every type in a session in UTC. */
  get isInUtc(): boolean {
    return /(?:Z|\+00(?::?00)?)(?: BC)?$/.test(this.toString());
  }

  textFor(type: number, zone: TimeZone): string {
    return writeFor(type, this.date, zone);
  }
}

/** Stores what a cast from `timestamptz` would in a session with this zone, except that a day stays that day. */
export function asIfCast(date: Date, zone: TimeZone): UndeclaredTime {
  return new UndeclaredTime(date, () => zone.castText(date));
}
