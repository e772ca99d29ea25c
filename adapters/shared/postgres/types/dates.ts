/**
 * Dates and times in the `DateStyle` ISO.
 *
 * @module
 */

/** `2026-07-01 10:00:00.123456+02`, `0044-03-15 BC` */
const ISO =
  /^(\d{4,})-(\d\d)-(\d\d)(?: (\d\d):(\d\d):(\d\d)(?:\.(\d+))?([+-]\d\d(?::\d\d){0,2})?)?( BC)?$/;
/** The days from the last day of February of the year 0 until 1970. */
const DAYS_UNTIL_1970 = 719_469;
const DAYS_IN_400_YEARS = 146_097;
export const DAY_MS = 86_400_000;
const YEAR_1000 = -30_610_224_000_000, YEAR_10000 = 253_402_300_800_000;
/** The last offset with seconds, that of Africa/Monrovia, ended in 1972 (IANA's time zone database). */
const YEAR_1973 = 94_694_400_000;

/** Gives the `Date` of a wall-clock time in some zone, from the days since 1970 and the milliseconds of the day. */
export type WallClock = (days: number, ms: number) => Date;

/** Parses a date or timestamp. A `date` is midnight in UTC, and a time without an offset is one of `clock`. */
export function readInstant(text: string, clock: WallClock): Date | number {
  // The years from 1000 to 9999 are read by position, which is faster than `new Date(text)`.
  if (text[4] !== "-" || text[0] === "0" || text.endsWith("C")) return dateOf(text, clock, utcDate);
  const year = pairAt(text, 0) * 100 + pairAt(text, 2);
  const days = daysOf(year, pairAt(text, 5), pairAt(text, 8));
  if (text.length === 10) return new Date(days * DAY_MS);
  let ms = ((pairAt(text, 11) * 60 + pairAt(text, 14)) * 60 + pairAt(text, 17)) * 1000;
  let at = text[19] === "." ? 20 : 19;
  for (let unit = 100; at < text.length && text.charCodeAt(at) >= 48; unit = unit / 10 | 0) {
    ms += unit * (text.charCodeAt(at++) - 48);
  }
  if (at === text.length) return clock(days, ms);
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

/** The `WallClock` of UTC. */
export function utcDate(days: number, ms: number): Date {
  return new Date(days * DAY_MS + ms);
}

/** The `WallClock` of this process. */
export function localDate(days: number, ms: number): Date {
  return new Date(1970, 0, 1 + days, 0, 0, 0, ms);
}

function pairAt(text: string, at: number): number {
  return (text.charCodeAt(at) - 48) * 10 + text.charCodeAt(at + 1) - 48;
}

/** Parses a date or timestamp as `pg` does: a `date` is local midnight. */
export function readDate(text: string): Date | number {
  // `pg` and postgres.js parse a value with a time of day alike, so `readInstant` handles such values.
  if (text[16] === ":") return readInstant(text, localDate);
  if (text[10] === " " && text[13] === ":") return readInstant(text, localDate);
  return dateOf(text, localDate, localDate);
}

/** Parses a date or timestamp. One without an offset is in UTC. */
export function readUtc(text: string): Date | number {
  return readInstant(text, utcDate);
}

function dateOf(text: string, clock: WallClock, clockOfDays: WallClock): Date | number {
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
  if (hour === undefined) return clockOfDays(days, 0);
  return offset === undefined ? clock(days, ms) : utcDate(days, ms - offsetMs(offset));
}

/** Converts an offset such as `+05:30` or `-04:56:02` to milliseconds. */
export function offsetMs(offset: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = offset.slice(1).split(":").map(Number);
  return (offset.startsWith("-") ? -1000 : 1000) * (hours * 3600 + minutes * 60 + seconds);
}

/** The reverse of `offsetMs`. */
export function offsetText(ms: number): string {
  return (ms < 0 ? "-" : "+") + offsetDigits(Math.abs(ms) / 1_000);
}

/** ISO 8601 has no seconds in an offset; only local mean times need them. */
function offsetDigits(seconds: number): string {
  const hours = seconds / 3_600, minutes = seconds / 60 % 60;
  const text = String.fromCharCode(
    digit(hours / 10),
    digit(hours),
    58,
    digit(minutes / 10),
    digit(minutes),
  );
  return seconds % 60 === 0 ? text : `${text}:${String(Math.floor(seconds % 60)).padStart(2, "0")}`;
}

/**
 * Formats a `Date` in UTC. A year before 1 gets the suffix `BC`, because PostgreSQL has no year 0 or negative years.
 * Throws for an invalid `Date`.
 */
export function writeInstant(date: Date): string {
  const time = date.getTime();
  if (time >= YEAR_1000 && time < YEAR_10000) return isoString(time, 90 /* Z */);
  const year = date.getUTCFullYear(), text = date.toISOString();
  const written = String(year > 0 ? year : 1 - year).padStart(4, "0") + text.slice(-20);
  return year > 0 ? written : `${written} BC`;
}

/**
 * As `toISOString`, which takes several times as long in V8 because it uses `snprintf`, with `last` in place of the Z. It
 * reverses `daysOf`, by Howard Hinnant's "chrono-Compatible Low-Level Date Algorithms".
 */
function isoString(time: number, last: number): string {
  const epochDays = Math.floor(time / DAY_MS), ms = time - epochDays * DAY_MS | 0;
  const days = epochDays + DAYS_UNTIL_1970 - 1 | 0, inCycle = days % DAYS_IN_400_YEARS;
  const leapDays = (inCycle / 1_460 | 0) - (inCycle / 36_524 | 0) + (inCycle / 146_096 | 0);
  const years = (inCycle - leapDays) / 365 | 0;
  const sinceMarch = inCycle - 365 * years - (years >> 2) + (years / 100 | 0);
  const months = (5 * sinceMarch + 2) / 153 | 0, month = (months + 2) % 12 + 1;
  const year = (days / DAYS_IN_400_YEARS | 0) * 400 + years + (month > 2 ? 0 : 1);
  const day = sinceMarch - ((153 * months + 2) / 5 | 0) + 1;
  const hour = ms / 3_600_000 | 0, minute = (ms / 60_000 | 0) % 60, second = (ms / 1_000 | 0) % 60;
  // deno-fmt-ignore
  return String.fromCharCode(
    digit(year / 1_000), digit(year / 100), digit(year / 10), digit(year), 45, // -
    digit(month / 10), digit(month), 45, digit(day / 10), digit(day), 84, // T
    digit(hour / 10), digit(hour), 58, digit(minute / 10), digit(minute), 58, // :
    digit(second / 10), digit(second), 46, digit(ms / 100), digit(ms / 10), digit(ms), last,
  );
}

function digit(value: number): number {
  return 48 + (value | 0) % 10;
}

/**
 * Formats a `Date` as local time with its offset. A `timestamptz` gets the instant; a `timestamp` or `date` gets the
 * local time and ignores the offset.
 */
export function writeDate(date: Date): string {
  if (date.getTime() >= YEAR_1973) return writeAt(date, date.getTimezoneOffset() * -60_000);
  // `getTimezoneOffset` has no seconds.
  const local = new Date(0);
  local.setUTCFullYear(date.getFullYear(), date.getMonth(), date.getDate());
  local.setUTCHours(date.getHours(), date.getMinutes(), date.getSeconds(), date.getMilliseconds());
  return writeAt(date, local.getTime() - date.getTime());
}

/** Formats a `Date` as the time of a zone that is `offset` milliseconds ahead of UTC. Throws for an invalid `Date`. */
export function writeAt(date: Date, offset: number): string {
  const time = date.getTime() + offset;
  if (time >= YEAR_1000 && time < YEAR_10000) {
    return isoString(time, offset < 0 ? 45 : 43) + offsetDigits(Math.abs(offset) / 1_000);
  }
  return writeInstant(new Date(time)).replace("Z", offsetText(offset));
}
