/**
 * Intervals and points as `@neondatabase/serverless` gives them.
 *
 * @module
 */

/** `interval`: what is 0 is left out. `String()` of it is PostgreSQL's text again, so that it can be a parameter. */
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
    const said = UNITS.slice(0, -1).flatMap((unit) => this[unit] ? [`${this[unit]} ${unit}`] : []);
    const seconds = secondsOf(this);
    if (seconds !== "0") said.push(`${seconds} seconds`);
    return said.length === 0 ? "0" : said.join(" ");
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

/** Without a double's own digits. */
function secondsOf({ seconds = 0, milliseconds = 0 }: PostgresInterval): string {
  return (seconds + milliseconds / 1000).toFixed(6).replace(/\.?0+$/, "").replace(/^-0$/, "0");
}

/** What PostgreSQL writes with IntervalStyle postgres: `1 year 2 mons -3 days +04:05:06.789`. */
const PARTS =
  /^(?:([+-]?\d+) years?)? ?(?:([+-]?\d+) mons?)? ?(?:([+-]?\d+) days?)? ?(?:([+-]?)(\d+):(\d\d):(\d\d)(?:\.(\d+))?)?$/;

/** Reads an `interval`; one of another IntervalStyle stays text. */
export function readInterval(text: string): PostgresInterval | string {
  const parts = PARTS.exec(text);
  if (parts === null) return text;
  const [, years, months, days, sign, hours, minutes, seconds, fraction = ""] = parts;
  const turn = sign === "-" ? -1 : 1;
  const told = {
    years: Number(years ?? 0),
    months: Number(months ?? 0),
    days: Number(days ?? 0),
    hours: turn * Number(hours ?? 0),
    minutes: turn * Number(minutes ?? 0),
    seconds: turn * Number(seconds ?? 0),
    milliseconds: turn * Number(fraction.padEnd(6, "0")) / 1000,
  };
  return new PostgresInterval(
    Object.fromEntries(Object.entries(told).filter(([, value]) => value !== 0)),
  );
}

/** `(1,2)` */
export function readPoint(text: string): { readonly x: number; readonly y: number } {
  const [x = Number.NaN, y = Number.NaN] = text.slice(1, -1).split(",").map(Number);
  return { x, y };
}

/** `<(1,2),3>` */
export function readCircle(
  text: string,
): { readonly x: number; readonly y: number; readonly radius: number } {
  const end = text.indexOf(")");
  return { ...readPoint(text.slice(1, end + 1)), radius: Number(text.slice(end + 2, -1)) };
}
