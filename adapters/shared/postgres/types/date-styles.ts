/**
 * Converts dates from the `DateStyle`s SQL, Postgres and German to ISO (PostgreSQL manual, "Date/Time Output").
 * holdfast does not set the style, because that would change the result of `::text`.
 *
 * @module
 */

import { quietly } from "../../../../src/model/quietly.ts";
import { DAY_MS, offsetText } from "./dates.ts";
import { type TimeZone, timeZoneOf } from "./time-zone.ts";

/** The session settings that determine the server's output format. */
export interface OutputSettings {
  /** Such as `SQL, DMY`. `undefined` if it is unknown, or if a statement may have changed the format. */
  readonly dateStyle: string | undefined;
  readonly timeZone: TimeZone;
  /** The session's `extra_float_digits` when the driver last queried it (see `rows/float-digits.ts`). */
  readonly extraFloatDigits?: number;
  /** Whether the server is PostgreSQL itself, which has the binary format. */
  readonly allowsBinary?: boolean;
}

const TIME = String.raw`(?<time>\d\d:\d\d:\d\d(?:\.\d+)?)`;
const END = String.raw`(?: (?!BC$)(?<zone>\S*))?(?<era> BC)?$`;
/** `04/03/2026 10:00:00 CET`, `04.03.2026`, `04-03-2026`. */
const NUMERIC = new RegExp(
  String.raw`^(?<a>\d\d)(?<mark>[/.-])(?<b>\d\d)[/.-](?<year>\d{4,7})(?: ${TIME})?${END}`,
);
/** `Wed Mar 04 10:00:00 2026 CET`, `Wed 04 Mar …`. */
const NAMED = new RegExp(String.raw`^\w{3} (?<a>\w+) (?<b>\w+) ${TIME} (?<year>\d{4,7})${END}`);
const MONTHS = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ");

/** Converts the text of a date, timestamp or timestamptz to the ISO style. Throws if the text is ambiguous. */
export function isoText(text: string, settings: OutputSettings | undefined): string {
  // Text that begins with a year (a digit in third position) is already in the ISO style.
  if (text.charCodeAt(2) >= 48 && text.charCodeAt(0) <= 57) return text;
  const parts = (NUMERIC.exec(text) ?? NAMED.exec(text))?.groups;
  if (parts === undefined) return text;
  const { a = "", b = "", mark, year = "", time, zone, era = "" } = parts;
  const isDayFirst = mark === undefined ? MONTHS.includes(b) : dayComesFirst(mark, settings);
  const [day, named] = isDayFirst ? [a, b] : [b, a];
  const month = mark === undefined ? `${MONTHS.indexOf(named) + 1}`.padStart(2, "0") : named;
  const local = `${year}-${month}-${day}${time === undefined ? "" : ` ${time}`}`;
  return `${local}${zone === undefined ? "" : offsetOf(local + era, zone, settings)}${era}`;
}

function dayComesFirst(mark: string, settings: OutputSettings | undefined): boolean {
  if (mark === ".") return true;
  const style = settings?.dateStyle;
  if (style?.startsWith(mark === "/" ? "SQL" : "Postgres") === true) return style.endsWith("DMY");
  throw ambiguous("the order of day and month");
}

/** When clocks go back and an hour repeats, the zone abbreviation distinguishes summer from winter time. */
const SUMMER = /^(?:[A-Z]+DT|[CEMW]EST|BST|MSD)$/;
const WINTER = /^(?:[CEMW]ET|GMT|(?:[ACEHMNP]|AK|A[CEW]|NZ)ST)$/;

/** Non-ISO styles give only an ambiguous zone abbreviation, so the offset is looked up in the session's time zone. */
function offsetOf(
  local: string,
  abbreviation: string,
  settings: OutputSettings | undefined,
): string {
  if (/^[-+]\d/.test(abbreviation)) return abbreviation.replace(/^(.\d\d)(\d\d)$/, "$1:$2");
  if (settings === undefined && /^(?:UTC|GMT)$/.test(abbreviation)) return "+00";
  const zone = settings?.dateStyle === undefined ? timeZoneOf("") : settings.timeZone;
  if (zone.fixedOffsetMs !== undefined) {
    return offsetText(zone.fixedOffsetMs).replace(/^(.00):00$/, "$1");
  }
  // Times before 1970 count as ambiguous, because servers and runtimes have different zone data for them (tzdb,
  // "backzone").
  const wall = Date.parse(`${local.slice(0, 19).replace(" ", "T")}Z`);
  const offsets = wall >= 0 && !local.endsWith("BC") ? quietly(() => offsetsAt(wall, zone)) : [];
  const [summer, winter = summer] = offsets ?? [];
  const found = summer === winter || SUMMER.test(abbreviation)
    ? summer
    : WINTER.test(abbreviation) && winter;
  if (typeof found !== "number") throw ambiguous(`the offset of ${abbreviation}`);
  return offsetText(found);
}

/** The offsets that this wall-clock time can have in the zone; that of the earlier instant first. */
function offsetsAt(wall: number, zone: TimeZone): number[] {
  return [zone.offsetAt(wall - DAY_MS), zone.offsetAt(wall + DAY_MS)]
    .filter((offset) => zone.offsetAt(wall - offset) === offset);
}

function ambiguous(what: string): Error {
  return new RangeError(
    `A date cannot be read, because the server's DateStyle omits ${what}. ` +
      "Use ISO: alter role … set datestyle = 'ISO'",
  );
}
