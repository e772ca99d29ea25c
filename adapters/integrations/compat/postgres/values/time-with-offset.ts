/**
 * A time in a string with an offset, such as the result of `toISOString()`. PostgreSQL ignores the offset for a `timestamp`,
 * while postgres.js 3 keeps the instant. So does the drop-in, with its microseconds.
 *
 * @module
 */

import { dateText, withMicrosecondsOf } from "../../../../shared/postgres/types/date-texts.ts";
import { MAX_DATE_TEXT_LENGTH } from "../../../../shared/postgres/types/limits.ts";
import type { TimeZone } from "../../../../shared/postgres/types/time-zone.ts";
import { UndeclaredTime } from "../../../../shared/postgres/types/timestamp-zone.ts";
import { TIMESTAMP, TIMESTAMPTZ } from "../../../../shared/postgres/types/type-oids.ts";

/** The end of a time of day, and its zone: `Z`, `+02`, `-05:00`, `GMT`, `GMT+0100 (CET)`. */
const ZONE = /\d:\d\d(?:\.\d+)? ?(?:Z|(?:GMT|UTC)?[-+]\d\d(?::?\d\d)?|GMT|UTC)(?: \(.*\))?$/;

export class TimeWithOffset extends UndeclaredTime {
  /** `undefined` for any other value. */
  static of(value: unknown): TimeWithOffset | undefined {
    if (typeof value !== "string" || value.length > MAX_DATE_TEXT_LENGTH || !ZONE.test(value)) {
      return undefined;
    }
    // ECMAScript's format has minutes in an offset.
    const date = new Date(value.replace(/(?<=:[\d.]+[-+]\d\d)$/, ":00"));
    return Number.isNaN(date.getTime()) ? undefined : new TimeWithOffset(date, () => value);
  }

  override textFor(type: number, zone: TimeZone): string {
    const text = this.toString();
    if (type !== TIMESTAMP) return dateText(text, type === TIMESTAMPTZ);
    return withMicrosecondsOf(text, super.textFor(type, zone));
  }
}
