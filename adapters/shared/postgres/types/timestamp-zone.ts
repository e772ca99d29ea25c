/**
 * The option `timestamp`, and the warning for a program that needs it.
 *
 * Without the option a `Date` is declared as `timestamptz`, and the server does not say whether it casts that to
 * `timestamp`. So the warning needs two events, in either order: a `Date` is sent, and a `timestamp` column is seen.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import { offsetMs, offsetText } from "./date-styles.ts";
import { DAY_MS, writeDate, writeInstant } from "./dates.ts";
import { ELEMENT_TYPES, TIMESTAMP } from "./type-oids.ts";
import { warnOnce } from "../protocol/warn-once.ts";
import { quietly } from "../../../../src/model/quietly.ts";

/** The time zone of a `Date` in a `timestamp` or `date` column: UTC, or that of the process. */
export type TimestampZone = "utc" | "local";

/** Validates the option. */
export function timestampProblems(given: unknown): ConnectorProblem[] {
  if (given === undefined || given === "utc" || given === "local") return [];
  return [{ path: "timestamp", value: "an unknown value", allowed: "utc or local" }];
}

/** A text with an offset, which `timestamptz` applies and `timestamp` ignores. */
export function writeIn(zone: TimestampZone | undefined, date: Date): string {
  return zone === "local" ? writeDate(date) : writeInstant(date);
}

// The state belongs to the process, because a program may create a client for each request.
let hasWarned = false;
let hasSeenColumn = false;
let sentMs = 0;
let sentZone: string | undefined;
/** A zone that agrees with that of the process in summer and in winter, so that its dates need no check. */
let agreeingZone: string | undefined;

/** Notes a `Date` that a `timestamp` column would store in `zone`. */
export function noteDate(date: Date, zone: string | undefined): void {
  sentMs = date.getTime();
  sentZone = zone;
  warnOfShift();
}

/** Notes the type of a column that is read in the default way. */
export function noteColumn(type: number): void {
  if (hasSeenColumn || (ELEMENT_TYPES.get(type) ?? type) !== TIMESTAMP) return;
  hasSeenColumn = true;
  warnOfShift();
}

function warnOfShift(): void {
  if (hasWarned || !hasSeenColumn || !sentZone || sentZone === agreeingZone) return;
  if (!shifts(sentMs)) {
    if (![120, 240].some((days) => shifts(sentMs + days * DAY_MS))) agreeingZone = sentZone;
    return;
  }
  hasWarned = true;
  warnOnce(
    `a Date does not come back the same from a timestamp column: it is stored in the time zone ${sentZone}, ` +
      'and read in that of this process. Set the option timestamp: "utc" or "local", as in ' +
      'connect(url, { timestamp: "utc" }), or use timestamptz.',
  );
}

function shifts(ms: number): boolean {
  const date = new Date(ms);
  // The runtime may not know the zone's offset at that time.
  const offset = quietly(() =>
    offsetText(writeDate(date), "", { dateStyle: undefined, timeZone: sentZone })
  );
  return offset !== undefined && offsetMs(offset) !== date.getTimezoneOffset() * -60_000;
}
