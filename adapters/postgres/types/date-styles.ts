/**
 * Dates and times in the `DateStyle`s SQL, Postgres and German, rewritten as the style ISO has them (PostgreSQL manual,
 * "Date/Time Output"). holdfast does not set the style: that would change what `::text` gives.
 *
 * @module
 */

/** The settings of a session by which the server writes dates, as it reported them; `undefined`: they are not known. */
export interface OutputSettings {
  /** Such as `SQL, DMY`. */
  readonly dateStyle: string | undefined;
  readonly timeZone: string | undefined;
  /** As the server answered when it was last asked (`rows/float-digits.ts`). */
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

/** The text of a date, timestamp or timestamptz in the style ISO. Throws where it is ambiguous. */
export function isoText(text: string, settings: OutputSettings | undefined): string {
  // ISO begins with a year of at least four digits.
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

/** A zone with one offset, as POSIX writes it: the sign is the opposite of ISO's. */
const FIXED = /^(?:Etc\/)?(?:[a-z]{3,}|<[^>]*>)?([-+]?)(\d+)(?::(\d+))?(?::(\d+))?$/i;
/** In the hour that a clock runs twice, the abbreviation tells which one is meant. */
const SUMMER = /^(?:[A-Z]+DT|[CEMW]EST|BST|MSD)$/;
const WINTER = /^(?:[CEMW]ET|GMT|(?:[ACEHMNP]|AK|A[CEW]|NZ)ST)$/;
const DAY_MS = 86_400_000;

/** These styles give the zone's abbreviation, which is not unique. So the offset is looked up in the session's zone. */
function offsetText(local: string, zone: string, settings: OutputSettings | undefined): string {
  if (/^[-+]\d/.test(zone)) return zone.replace(/^(.\d\d)(\d\d)$/, "$1:$2");
  const name = settings?.timeZone ?? (/^(?:UTC|GMT)$/.test(zone) ? "UTC" : "");
  if (/^(?:Etc\/)?(?:UTC|UCT|GMT|Zulu)$/i.test(name)) return "+00";
  const [, sign, ...fixed] = FIXED.exec(name) ?? [];
  if (sign !== undefined) {
    return (sign === "-" ? "+" : "-") +
      fixed.map((part?: string) => (part ?? "").padStart(2, "0")).join(":");
  }
  // Before 1970 the zone data of servers and runtimes differ (tzdb, "backzone").
  const wall = Date.parse(`${local.slice(0, 19).replace(" ", "T")}Z`);
  const offsets = wall >= 0 && !local.endsWith("BC") ? offsetsAt(wall, name) : [];
  const [summer, winter = summer] = offsets;
  const found = summer === winter || SUMMER.test(zone) ? summer : WINTER.test(zone) && winter;
  if (typeof found !== "string") throw ambiguous(`the offset of ${zone}`);
  return found;
}

/** One at a time: to make a format takes far longer than to use it. */
let zoneFormat: { readonly name: string; readonly format: Intl.DateTimeFormat } | undefined;

/** The offsets with which a clock in the zone shows this time, such as `+01:00`: the earlier one first. */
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

/** Of `+05:30` or `-04:56:02`. */
export function offsetMs(offset: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = offset.slice(1).split(":").map(Number);
  return (offset.startsWith("-") ? -1000 : 1000) * (hours * 3600 + minutes * 60 + seconds);
}

function ambiguous(what: string): Error {
  return new RangeError(
    `A date cannot be read, because the server's DateStyle leaves ${what} open. ` +
      "Have it write ISO: alter role … set datestyle = 'ISO'",
  );
}
