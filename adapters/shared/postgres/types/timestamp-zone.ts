/**
 * The option `timestamp`, and the warnings for a program that needs it.
 *
 * Without the option a `Date` is declared as `timestamptz`, and the server does not say whether it casts that to
 * `timestamp` or `date`. So each warning needs two events, in either order: a `Date` is sent that a column of the type
 * would change, and such a column is seen.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import { offsetMs, offsetText } from "./date-styles.ts";
import { DAY_MS, writeDate, writeInstant } from "./dates.ts";
import { DATE, ELEMENT_TYPES, TIMESTAMP } from "./type-oids.ts";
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

/** Finds out whether the columns of one type change the program's dates, and warns once. */
class ShiftWarning {
  readonly #shifts: (ms: number, zone: string) => boolean;
  readonly #describe: (zone: string) => string;
  #hasWarned = false;
  #hasSeenColumn = false;
  #sentMs = 0;
  #sentZone: string | undefined;
  /** A zone that shifts nothing in summer and in winter, so that its dates need no check. */
  #harmlessZone: string | undefined;

  constructor(shifts: (ms: number, zone: string) => boolean, describe: (zone: string) => string) {
    this.#shifts = shifts;
    this.#describe = describe;
  }

  /** Notes a `Date` that a column would store in `zone`. */
  noteDate(date: Date, zone: string | undefined): void {
    this.#sentMs = date.getTime();
    this.#sentZone = zone;
    this.#check();
  }

  noteColumn(): void {
    if (this.#hasSeenColumn) return;
    this.#hasSeenColumn = true;
    this.#check();
  }

  #check(): void {
    const zone = this.#sentZone;
    if (this.#hasWarned || !this.#hasSeenColumn || !zone || zone === this.#harmlessZone) return;
    const shiftsAfter = (days: number): boolean => this.#shifts(this.#sentMs + days * DAY_MS, zone);
    if (shiftsAfter(0)) {
      this.#hasWarned = true;
      warnOnce(this.#describe(zone));
    } else if (![120, 240].some(shiftsAfter)) this.#harmlessZone = zone;
  }
}

const REMEDY =
  'Set the option timestamp: "utc" or "local", as in connect(url, { timestamp: "utc" })';

// The state belongs to the process, because a program may create a client for each request.
const ofTimestamps = /* @__PURE__ */ new ShiftWarning(
  differsFromProcess,
  (zone) =>
    `a Date does not come back the same from a timestamp column: it is stored in the time zone ${zone}, ` +
    `and read in that of this process. ${REMEDY}, or use timestamptz.`,
);
const ofDays = /* @__PURE__ */ new ShiftWarning(
  isBehindUtc,
  (zone) =>
    "a Date from a date column loses a day when it is saved: it is read as midnight in UTC, " +
    `and stored in the time zone ${zone}. ${REMEDY}, or select the column as text.`,
);

/** Notes a `Date` that a `timestamp` column would store in `zone`. */
export function noteDate(date: Date, zone: string | undefined): void {
  ofTimestamps.noteDate(date, zone);
}

/** Notes a `Date` that a `date` column would store in `zone`. Only midnight in UTC can have been read from one. */
export function noteDay(date: Date, zone: string | undefined): void {
  if (date.getTime() % DAY_MS === 0) ofDays.noteDate(date, zone);
}

/** Notes the type of a column that is read in the default way. */
export function noteColumn(type: number): void {
  const element = ELEMENT_TYPES.get(type) ?? type;
  if (element === TIMESTAMP) ofTimestamps.noteColumn();
  else if (element === DATE) ofDays.noteColumn();
}

function differsFromProcess(ms: number, zone: string): boolean {
  const date = new Date(ms);
  const offset = offsetIn(zone, () => writeDate(date));
  return offset !== undefined && offset !== date.getTimezoneOffset() * -60_000;
}

/**
 * Asks for the noon before `midnightMs`, because clocks change at night. No offset is known before 1970, so that of
 * 1970 is taken.
 */
function isBehindUtc(midnightMs: number, zone: string): boolean {
  const noon = new Date(Math.max(midnightMs, DAY_MS) - DAY_MS / 2);
  return (offsetIn(zone, () => writeInstant(noon)) ?? 0) < 0;
}

/** The zone's offset in milliseconds at a wall-clock time, if that is valid and the runtime knows the offset. */
function offsetIn(timeZone: string, wallClock: () => string): number | undefined {
  return quietly(() => offsetMs(offsetText(wallClock(), "", { dateStyle: undefined, timeZone })));
}
