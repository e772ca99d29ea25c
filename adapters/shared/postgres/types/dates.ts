/**
 * Dates and times in the `DateStyle` ISO. A timestamp without a zone is local time.
 *
 * @module
 */

import { DAY_MS, offsetMs } from "./date-styles.ts";

/** `2026-07-01 10:00:00.123456+02`, `0044-03-15 BC` */
const ISO =
  /^(\d{4,})-(\d\d)-(\d\d)(?: (\d\d):(\d\d):(\d\d)(?:\.(\d+))?([+-]\d\d(?::\d\d){0,2})?)?( BC)?$/;
/** The days from the last day of February of the year 0 until 1970. */
const DAYS_UNTIL_1970 = 719_469;
const DAYS_IN_400_YEARS = 146_097;
export { DAY_MS };

/** Parses a date or timestamp. A `date` is midnight in UTC, as in postgres.js. */
export function readInstant(text: string): Date | number {
  // The years from 1000 to 9999 are read by position, which is faster than `new Date(text)`.
  if (text[4] !== "-" || text[0] === "0" || text.endsWith("C")) return dateOf(text, "+00");
  const year = pairAt(text, 0) * 100 + pairAt(text, 2);
  const days = daysOf(year, pairAt(text, 5), pairAt(text, 8));
  if (text.length === 10) return new Date(days * DAY_MS);
  let ms = ((pairAt(text, 11) * 60 + pairAt(text, 14)) * 60 + pairAt(text, 17)) * 1000;
  let at = text[19] === "." ? 20 : 19;
  for (let unit = 100; at < text.length && text.charCodeAt(at) >= 48; unit = unit / 10 | 0) {
    ms += unit * (text.charCodeAt(at++) - 48);
  }
  if (at === text.length) return localDate(days, ms);
  const hours = pairAt(text, at + 1) * (text[at] === "-" ? -3_600_000 : 3_600_000);
  const offset = at + 3 === text.length ? hours : offsetMs(text.slice(at));
  return new Date(days * DAY_MS + ms - offset);
}

/** The days since 1970, for a year from 1 on. */
export function daysOf(year: number, month: number, day: number): number {
  // Count years from March, so that the leap day is the last day of a year and does not shift any month.
  const years = month > 2 ? year : year - 1;
  return years * 365 + (years >> 2) - (years / 100 | 0) + (years / 400 | 0) +
    ((153 * ((month + 9) % 12) + 2) / 5 | 0) + day - DAYS_UNTIL_1970;
}

/** The `Date` for a local wall-clock time, given as days since 1970 and milliseconds of the day. */
export function localDate(days: number, ms: number): Date {
  return new Date(1970, 0, 1 + days, 0, 0, 0, ms);
}

function pairAt(text: string, at: number): number {
  return (text.charCodeAt(at) - 48) * 10 + text.charCodeAt(at + 1) - 48;
}

/** Parses a date or timestamp as `pg` does: a `date` is local midnight. */
export function readDate(text: string): Date | number {
  // `pg` and postgres.js parse a value with a time of day alike, so `readInstant` handles such values.
  if (text[16] === ":") return readInstant(text);
  if (text[10] === " " && text[13] === ":") return readInstant(text);
  return dateOf(text, undefined);
}

/** Parses a `timestamp` as UTC. */
export function readUtc(text: string): Date | number {
  return readInstant(text.replace(/\d(?= BC$|$)/, "$&+00"));
}

function dateOf(text: string, zoneOfDay: string | undefined): Date | number {
  // No `Date` is infinite. These numbers compare correctly with one, and `pg` returns them too.
  if (text.endsWith("infinity")) return text[0] === "-" ? -Infinity : Infinity;
  const [, year, month, day, hour, minute, second, fraction = "", offset, era] = ISO.exec(text) ??
    [];
  const fullYear = era === undefined ? Number(year) : 1 - Number(year);
  // `daysOf` needs a positive year, so shift the year by whole 400-year cycles, after which the calendar repeats.
  const cycles = Math.floor((fullYear - 1) / 400);
  const days = cycles * DAYS_IN_400_YEARS +
    daysOf(fullYear - 400 * cycles, Number(month), Number(day));
  const seconds = (Number(hour ?? 0) * 60 + Number(minute ?? 0)) * 60 + Number(second ?? 0);
  const ms = seconds * 1000 + Number(fraction.padEnd(3, "0").slice(0, 3));
  const zone = hour === undefined ? zoneOfDay : offset;
  return zone === undefined ? localDate(days, ms) : new Date(days * DAY_MS + ms - offsetMs(zone));
}

/**
 * Formats a `Date` in UTC. A year before 1 gets the suffix `BC`, because PostgreSQL has no year 0 or negative years.
 * Throws for an invalid `Date`.
 */
export function writeInstant(date: Date): string {
  const year = date.getUTCFullYear();
  if (year >= 1_000 && year < 10_000) return isoString(date, year);
  const text = date.toISOString();
  if (year > 0 && year < 10_000) return text;
  const written = String(year > 0 ? year : 1 - year).padStart(4, "0") + text.slice(-20);
  return year > 0 ? written : `${written} BC`;
}

/** Equivalent to `toISOString`, which takes three times as long in V8 because it uses `snprintf`. */
function isoString(date: Date, year: number): string {
  const digit = (value: number): number => 48 + (value | 0) % 10;
  const month = date.getUTCMonth() + 1, day = date.getUTCDate();
  const ms = date.getTime() - Math.floor(date.getTime() / DAY_MS) * DAY_MS | 0;
  const hour = ms / 3_600_000 | 0, minute = (ms / 60_000 | 0) % 60, second = (ms / 1_000 | 0) % 60;
  // deno-fmt-ignore
  return String.fromCharCode(
    digit(year / 1_000), digit(year / 100), digit(year / 10), digit(year), 45, // -
    digit(month / 10), digit(month), 45, digit(day / 10), digit(day), 84, // T
    digit(hour / 10), digit(hour), 58, digit(minute / 10), digit(minute), 58, // :
    digit(second / 10), digit(second), 46, digit(ms / 100), digit(ms / 10), digit(ms), 90, // Z
  );
}

/**
 * Formats a `Date` as local time with its offset. A `timestamptz` gets the instant; a `timestamp` or `date` gets the
 * local time and ignores the offset.
 */
export function writeDate(date: Date): string {
  const year = date.getFullYear();
  if (Number.isNaN(year)) throw new RangeError("Invalid time value");
  const day = [year > 0 ? year : 1 - year, date.getMonth() + 1, date.getDate()];
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()];
  const local = new Date(0);
  local.setUTCFullYear(year, date.getMonth(), date.getDate());
  local.setUTCHours(date.getHours(), date.getMinutes(), date.getSeconds(), date.getMilliseconds());
  const offset = Math.round((local.getTime() - date.getTime()) / 1000);
  const far = Math.abs(offset);
  const zone = [Math.floor(far / 3600), Math.floor(far / 60) % 60];
  // ISO 8601 has no seconds in an offset. Only local mean times need them.
  if (far % 60 !== 0) zone.push(far % 60);
  const written = `${padded(day, "-", 4)}T${padded(time, ":")}.${
    String(date.getMilliseconds()).padStart(3, "0")
  }`;
  return `${written}${offset < 0 ? "-" : "+"}${padded(zone, ":")}${year > 0 ? "" : " BC"}`;
}

function padded(numbers: readonly number[], between: string, first = 2): string {
  return numbers.map((number, at) => String(number).padStart(at === 0 ? first : 2, "0"))
    .join(between);
}
