/**
 * Decodes intervals, points and circles as `@neondatabase/serverless` does.
 *
 * @module
 */

/**
 * An `interval`, with zero fields omitted. `String()` returns PostgreSQL's syntax, so it can be used as a parameter.
 */
export class PostgresInterval {
  declare readonly years?: number;
  declare readonly months?: number;
  declare readonly days?: number;
  declare readonly hours?: number;
  declare readonly minutes?: number;
  declare readonly seconds?: number;
  declare readonly milliseconds?: number;

  constructor(parts: Readonly<Partial<Record<(typeof UNITS)[number] | "milliseconds", number>>>) {
    Object.assign(this, parts);
  }

  toString(): string {
    return this.toPostgres();
  }

  toPostgres(): string {
    const parts = UNITS.slice(0, -1).flatMap((unit) => this[unit] ? [`${this[unit]} ${unit}`] : []);
    const seconds = secondsOf(this);
    if (seconds !== "0") parts.push(`${seconds} seconds`);
    return parts.length === 0 ? "0" : parts.join(" ");
  }

  /** ISO 8601: `P1Y2M3DT4H5M6.789S`. */
  toISOString(): string {
    const { years = 0, months = 0, days = 0, hours = 0, minutes = 0 } = this;
    return `P${years}Y${months}M${days}DT${hours}H${minutes}M${secondsOf(this)}S`;
  }

  toISO(): string {
    return this.toISOString();
  }
}

const UNITS = ["years", "months", "days", "hours", "minutes", "seconds"] as const;

/** Formats the seconds rounded to microseconds, which removes floating-point noise. */
function secondsOf({ seconds = 0, milliseconds = 0 }: PostgresInterval): string {
  return (seconds + milliseconds / 1000).toFixed(6).replace(/\.?0+$/, "").replace(/^-0$/, "0");
}

const CLOCK = String.raw`(?<sign>[+-]?)(?<hours>\d+):(?<minutes>\d\d):(?<seconds>\d\d(?:\.\d+)?)`;
const count = (name: string, unit: string): string =>
  String.raw`(?:(?<${name}>[+-]?\d+(?:\.\d+)?)${unit})?`;
const DAYS = count("years", " years? ?") + count("months", " mons? ?") + count("days", " days? ?");

/**
 * The four `IntervalStyle` formats (PostgreSQL manual, "Interval Output"). The session's style need not be known,
 * because no text has different meanings in two styles.
 */
const STYLES: readonly RegExp[] = [
  // postgres: `1 year 2 mons -3 days +04:05:06.789`
  `${DAYS}(?:${CLOCK})?`,
  // postgres_verbose: `@ 1 year 2 mons 4 hours 6.789 secs ago`
  `@ 0?${DAYS}${count("hours", " hours? ?")}${count("minutes", " mins? ?")}${
    count("seconds", " secs? ?")
  }(?<ago>ago)?`,
  // iso_8601: `P1Y2M-3DT4H5M6.789S`
  `P${count("years", "Y")}${count("months", "M")}${count("days", "D")}(?:T${count("hours", "H")}${
    count("minutes", "M")
  }${count("seconds", "S")})?`,
  // sql_standard with a sign for each part: `+1-2 -3 +4:05:06.789`
  String.raw`(?<yearSign>[+-])(?<years>\d+)-(?<months>\d+) (?<days>[+-]\d+) ${CLOCK}`,
  // sql_standard with one sign for all parts: `-1-2`, `-3 4:05:06.789`, `0`
  String.raw`0|(?<ago>-)?(?:(?<years>\d+)-(?<months>\d+)|(?<days>\d+) ${CLOCK})`,
].map((style) => new RegExp(`^(?:${style})$`));

/** Parses an `interval`. Unrecognised text, such as `infinity`, is returned unchanged. */
export function readInterval(text: string): PostgresInterval | string {
  let parts: Partial<Record<string, string>> | undefined;
  for (const style of STYLES) parts ??= style.exec(text)?.groups;
  if (parts === undefined) return text;
  const { ago, sign, yearSign, seconds = "0" } = parts;
  const read = (digits = "0", own?: string): number =>
    Number(digits) * (own === "-" ? -1 : 1) * (ago === undefined ? 1 : -1);
  const [whole = "", fraction = ""] = seconds.split(".");
  const fields = {
    years: read(parts["years"], yearSign),
    months: read(parts["months"], yearSign),
    days: read(parts["days"]),
    hours: read(parts["hours"], sign),
    minutes: read(parts["minutes"], sign),
    seconds: read(whole, sign),
    milliseconds: read(fraction.padEnd(6, "0"), whole.startsWith("-") ? "-" : sign) / 1000,
  };
  return new PostgresInterval(
    Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== 0)),
  );
}

/** Parses a `point`, such as `(1,2)`. */
export function readPoint(text: string): { readonly x: number; readonly y: number } {
  const [x = Number.NaN, y = Number.NaN] = text.slice(1, -1).split(",").map(Number);
  return { x, y };
}

/** Parses a `circle`, such as `<(1,2),3>`. */
export function readCircle(
  text: string,
): { readonly x: number; readonly y: number; readonly radius: number } {
  const end = text.indexOf(")");
  return { ...readPoint(text.slice(1, end + 1)), radius: Number(text.slice(end + 2, -1)) };
}
