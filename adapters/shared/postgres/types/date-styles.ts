/**
 * Converts dates from the `DateStyle`s SQL, Postgres and German to ISO (PostgreSQL manual, "Date/Time Output").
 * holdfast does not set the style, because that would change the result of `::text`.
 *
 * @module
 */

/** The session settings that determine the server's output format. A value is `undefined` if unknown. */
export interface OutputSettings {
  /** Such as `SQL, DMY`. */
  readonly dateStyle: string | undefined;
  readonly timeZone: string | undefined;
  /** The session's `extra_float_digits` when the driver last queried it (see `rows/float-digits.ts`). */
  readonly extraFloatDigits?: number;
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
  return `${local}${zone === undefined ? "" : offsetText(local + era, zone, settings)}${era}`;
}

function dayComesFirst(mark: string, settings: OutputSettings | undefined): boolean {
  if (mark === ".") return true;
  const style = settings?.dateStyle;
  if (style?.startsWith(mark === "/" ? "SQL" : "Postgres") === true) return style.endsWith("DMY");
  throw ambiguous("the order of day and month");
}

/** Matches a POSIX time zone name with a fixed offset, such as `UTC+3`. Its sign is the opposite of the ISO sign. */
const FIXED = /^(?:Etc\/)?(?:[a-z]{3,}|<[^>]*>)?([-+]?)(\d+)(?::(\d+))?(?::(\d+))?$/i;
/** When clocks go back and an hour repeats, the zone abbreviation distinguishes summer from winter time. */
const SUMMER = /^(?:[A-Z]+DT|[CEMW]EST|BST|MSD)$/;
const WINTER = /^(?:[CEMW]ET|GMT|(?:[ACEHMNP]|AK|A[CEW]|NZ)ST)$/;
export const DAY_MS = 86_400_000;

/** Non-ISO styles give only an ambiguous zone abbreviation, so the offset is looked up in the session's time zone. */
export function offsetText(
  local: string,
  zone: string,
  settings: OutputSettings | undefined,
): string {
  if (/^[-+]\d/.test(zone)) return zone.replace(/^(.\d\d)(\d\d)$/, "$1:$2");
  const name = settings?.timeZone ?? (/^(?:UTC|GMT)$/.test(zone) ? "UTC" : "");
  if (/^(?:Etc\/)?(?:UTC|UCT|GMT|Zulu)$/i.test(name)) return "+00";
  const [, sign, ...fixed] = FIXED.exec(name) ?? [];
  if (sign !== undefined) {
    return (sign === "-" ? "+" : "-") +
      fixed.map((part?: string) => (part ?? "").padStart(2, "0")).join(":");
  }
  // Times before 1970 count as ambiguous, because servers and runtimes have different zone data for them (tzdb,
  // "backzone").
  const wall = Date.parse(`${local.slice(0, 19).replace(" ", "T")}Z`);
  const offsets = wall >= 0 && !local.endsWith("BC") ? offsetsAt(wall, name) : [];
  const [summer, winter = summer] = offsets;
  const found = summer === winter || SUMMER.test(zone) ? summer : WINTER.test(zone) && winter;
  if (typeof found !== "string") throw ambiguous(`the offset of ${zone}`);
  return found;
}

/** Caches the last zone's formatter, which takes far longer to create than to use. */
let zoneFormat: { readonly name: string; readonly format: Intl.DateTimeFormat } | undefined;

/** The UTC offsets, such as `+01:00`, that this wall-clock time can have in the zone; the earlier instant first. */
function offsetsAt(wall: number, name: string): string[] {
  try {
    if (zoneFormat?.name !== name) {
      const format = new Intl.DateTimeFormat("en", { timeZone: name, timeZoneName: "longOffset" });
      zoneFormat = { name, format };
    }
  } catch {
    return [];
  }
  const { format } = zoneFormat;
  const offsetAt = (at: number): string => format.format(at).split("GMT")[1] || "+00:00";
  return [offsetAt(wall - DAY_MS), offsetAt(wall + DAY_MS)]
    .filter((offset) => offsetAt(wall - offsetMs(offset)) === offset);
}

/** Converts an offset such as `+05:30` or `-04:56:02` to milliseconds. */
export function offsetMs(offset: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = offset.slice(1).split(":").map(Number);
  return (offset.startsWith("-") ? -1000 : 1000) * (hours * 3600 + minutes * 60 + seconds);
}

function ambiguous(what: string): Error {
  return new RangeError(
    `A date cannot be read, because the server's DateStyle omits ${what}. ` +
      "Use ISO: alter role … set datestyle = 'ISO'",
  );
}

/** The usual `TimeZone` names for UTC. */
export const UTC_ZONE: RegExp = /^(?:(?:Etc\/)?(?:UTC|GMT|UCT)|Zulu)$/i;
