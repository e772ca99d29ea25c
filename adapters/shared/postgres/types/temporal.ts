/**
 * Writes Temporal's dates as PostgreSQL reads them, and reads them for the option `temporal`. A `time` and an `interval`
 * stay strings: a `PlainTime` has no 24:00, and a `Duration` has one sign for all its fields.
 *
 * @module
 */

import { temporalName } from "../../../../src/model/values/temporal.ts";
import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import { temporalOf } from "../../runtimes/temporal.ts";
import { isoText, type OutputSettings } from "./date-styles.ts";
import { withEra, withMicrosecondsOf } from "./date-texts.ts";
import { readUtc } from "./dates.ts";
import type { TimeZone } from "./time-zone.ts";
import { DATE, TIMESTAMP, TIMESTAMPTZ } from "./type-oids.ts";

const TYPES: Readonly<Record<string, number>> = {
  Instant: TIMESTAMPTZ,
  ZonedDateTime: TIMESTAMPTZ,
  PlainDateTime: TIMESTAMP,
  PlainDate: DATE,
};

/** What is used of Temporal's values. */
interface TemporalValue {
  readonly epochMilliseconds?: number;
  /** `toString()` rounds it to minutes. */
  readonly offset?: string;
  toString(): string;
}

/** Validates the option. */
export function temporalProblems(given: boolean | undefined): ConnectorProblem[] {
  if (!given || Reflect.get(globalThis, "Temporal")) return [];
  return [{ path: "temporal", value: "true", allowed: "a runtime that has Temporal" }];
}

/** Which of `date`, `timestamp` and `timestamptz` corresponds to a value of Temporal. `undefined` for any other value. */
export function temporalDateType(value: unknown): number | undefined {
  return TYPES[temporalName(value) ?? ""];
}

/**
 * The text without the annotations of a zone and a calendar. With `zone`, an instant is written as the time in that zone,
 * which is what a `timestamp` or `date` stores of a `Date`.
 */
export function temporalDateText(value: TemporalValue, zone?: TimeZone): string {
  const { epochMilliseconds, offset } = value, iso = value.toString().replace(/\[.*/, "");
  if (zone && epochMilliseconds !== undefined) {
    return withMicrosecondsOf(iso, zone.isoText(new Date(epochMilliseconds)));
  }
  return withEra(offset ? iso.replace(/[-+]\d\d:\d\d$/, offset) : iso);
}

/** The decoder of `date`, `timestamp` or `timestamptz`. It throws for a value that Temporal cannot hold. */
export function temporalDecoder(
  type: number,
  settings?: OutputSettings,
): (text: string) => unknown {
  const name = type === DATE ? "PlainDate" : type === TIMESTAMP ? "PlainDateTime" : "Instant";
  return (text) => {
    if (text.endsWith("infinity")) return readUtc(text);
    const iso = withSignedYear(isoText(text, settings));
    try {
      return temporalOf(name, iso);
    } catch {
      throw new RangeError("A date is too late for Temporal: select it as text");
    }
  };
}

/** The reverse of `withEra`. Temporal takes a sign and six digits for any year. */
function withSignedYear(text: string): string {
  const [, digits, rest, era] = /^(\d+)(.*?)( BC)?$/.exec(text) ?? [];
  const year = era ? 1 - Number(digits) : Number(digits);
  return (year < 0 ? "-" : "+") + String(Math.abs(year)).padStart(6, "0") + rest;
}
