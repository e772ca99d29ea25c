/**
 * Dates as `@neondatabase/serverless` gives and takes them: what has no zone is local time here, in both directions, and
 * infinity is a number.
 *
 * @module
 */

/** `2026-07-01 10:00:00.123456+02`, `0044-03-15 BC`: what PostgreSQL writes with DateStyle ISO. */
const ISO =
  /^(\d{4,})-(\d\d)-(\d\d)(?: (\d\d):(\d\d):(\d\d)(?:\.(\d+))?([+-]\d\d(?::\d\d){0,2})?)?( BC)?$/;

/** Reads a `date`, a `timestamp` or a `timestamptz`. */
export function readDate(text: string): Date | number {
  if (text === "infinity") return Infinity;
  if (text === "-infinity") return -Infinity;
  const parts = ISO.exec(text);
  // Of another DateStyle nobody knows the order.
  if (parts === null) return new Date(text);
  const [, year, month, day, hour, minute, second, fraction = "", zone, era] = parts;
  const fullYear = era === undefined ? Number(year) : 1 - Number(year);
  const date = new Date(0);
  const ms = Number(fraction.padEnd(3, "0").slice(0, 3));
  const time = [Number(hour ?? 0), Number(minute ?? 0), Number(second ?? 0), ms] as const;
  if (zone === undefined) {
    // The hour first: at midnight of 1970 here another day may have begun.
    date.setHours(...time);
    date.setFullYear(fullYear, Number(month) - 1, Number(day));
    date.setHours(...time);
    return date;
  }
  date.setUTCFullYear(fullYear, Number(month) - 1, Number(day));
  date.setUTCHours(...time);
  return new Date(date.getTime() - offsetMs(zone));
}

/** `+05:30`, `-04:56:02` */
function offsetMs(zone: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = zone.slice(1).split(":").map(Number);
  return (zone.startsWith("-") ? -1000 : 1000) * (hours * 3600 + minutes * 60 + seconds);
}

/**
 * Writes one with the local time and its zone: a `timestamptz` reads the instant, a `timestamp` and a `date` take the
 * local time and leave the zone.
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
  const zone = [Math.floor(far / 3600), Math.floor(far / 60) % 60, far % 60];
  const written = `${padded(day, "-", 4)}T${padded(time, ":")}.${
    String(date.getMilliseconds()).padStart(3, "0")
  }`;
  return `${written}${offset < 0 ? "-" : "+"}${padded(zone, ":")}${year > 0 ? "" : " BC"}`;
}

function padded(numbers: readonly number[], between: string, first = 2): string {
  return numbers.map((number, at) => String(number).padStart(at === 0 ? first : 2, "0"))
    .join(between);
}
