/**
 * The time zone of a server session, by the name that its setting `TimeZone` has. It converts between instants and
 * wall-clock times as PostgreSQL's casts between `timestamptz` and `timestamp` do.
 *
 * @module
 */

import { quietly } from "../../../../src/model/quietly.ts";
import { evictOldest } from "../protocol/evict-oldest.ts";
import { DAY_MS, offsetMs, utcDate, type WallClock, writeAt } from "./dates.ts";
import { MAX_CACHED_OFFSETS, MAX_CACHED_ZONES } from "./limits.ts";

/** The usual names for UTC. */
const UTC_NAME = /^(?:Etc\/)?(?:UTC|UCT|GMT|Zulu)$/i;
/** `set time zone -7`: hours east of Greenwich. The server reports that as `<-07>+07`. */
const HOURS = /^[-+]?\d+(?:\.\d+)?$/;
/** A POSIX zone with a fixed offset, such as `UTC+3` or `+03:00`. It counts westwards, unlike ISO 8601 and `Intl`. */
const POSIX = /^(?:Etc\/)?(?:[a-z]{3,}|<[^>]*>)?([-+]?)(\d+(?::\d+){0,2})$/i;

/** One time zone. Its methods throw a `RangeError` if the runtime does not know its rules. */
export class TimeZone {
  readonly name: string;
  readonly isUtc: boolean;
  /** The offset of a zone whose clocks never change. */
  readonly fixedOffsetMs: number | undefined;
  #format: Intl.DateTimeFormat | undefined;
  /** The offsets at midnight in UTC, by the days since 1970. `Intl` takes microseconds for each. */
  readonly #offsets = new Map<number, number>();

  constructor(name: string) {
    this.name = name;
    this.fixedOffsetMs = fixedOffsetOf(name);
    this.isUtc = this.fixedOffsetMs === 0;
    if (this.isUtc) this.dateOf = utcDate;
  }

  /**
   * The instant of a wall-clock time. As in PostgreSQL, an hour that the clock repeats is the later one, and an hour that
   * it skips has the offset from before (its manual, "Handling of Invalid or Ambiguous Timestamps").
   */
  readonly dateOf: WallClock = (days, ms) => {
    const wall = days * DAY_MS + ms;
    const before = this.#offsetOn(days - 1), after = this.#offsetOn(days + 2);
    const hasChanged = before === after || this.offsetAt(wall - after) === after;
    return new Date(wall - (hasChanged ? after : before));
  };

  /** How far the zone's clocks are ahead of UTC at an instant, in milliseconds. */
  offsetAt(ms: number): number {
    const day = Math.floor(ms / DAY_MS), offset = this.#offsetOn(day);
    return offset === this.#offsetOn(day + 1) ? offset : this.#lookUp(ms);
  }

  /** ISO 8601 with the zone's offset, which `timestamptz` applies and `timestamp` and `date` ignore. */
  isoText(date: Date): string {
    return writeAt(date, this.offsetAt(date.getTime()));
  }

  /** What a cast from `timestamptz` to `text` gives in the `DateStyle` ISO. Unlike `isoText`, `time` reads it too. */
  castText(date: Date): string {
    return this.isoText(date).replace("T", " ").replace(/\.?0{1,3}(?=[-+]\d\d:)/, "")
      .replace(/(?<=[-+]\d\d):00(?= BC$|$)/, "");
  }

  #offsetOn(day: number): number {
    let offset = this.fixedOffsetMs ?? this.#offsets.get(day);
    if (offset !== undefined) return offset;
    offset = this.#lookUp(day * DAY_MS);
    if (this.#offsets.size === MAX_CACHED_OFFSETS) this.#offsets.clear();
    this.#offsets.set(day, offset);
    return offset;
  }

  #lookUp(ms: number): number {
    const timeZone = this.name.replace(/^posix\//, "");
    this.#format ??= quietly(() =>
      new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" })
    );
    if (this.#format === undefined) throw unknownZone(this.name);
    // PostgreSQL has later years than a `Date`.
    if (Number.isNaN(new Date(ms).getTime())) return 0;
    return offsetMs(this.#format.format(ms).split("GMT")[1] || "+00");
  }
}

function fixedOffsetOf(name: string): number | undefined {
  if (UTC_NAME.test(name)) return 0;
  if (HOURS.test(name)) return Math.round(Number(name) * 3_600) * 1_000;
  const [, sign, time] = POSIX.exec(name) ?? [];
  return time === undefined ? undefined : offsetMs((sign === "-" ? "+" : "-") + time);
}

function unknownZone(name: string): RangeError {
  const reason = name === ""
    ? "the statement sets the session's time zone to a value that its text does not show. Set the zone in a statement of its own"
    : `this runtime does not know the session's time zone ${
      JSON.stringify(name)
    }. Set TimeZone to a name such as Europe/Berlin`;
  return new RangeError(
    `A timestamp cannot be converted, because ${reason}, or set the option timestamp to "utc" or "local"`,
  );
}

export const UTC: TimeZone = /* @__PURE__ */ new TimeZone("UTC");

const zones = new Map<string, TimeZone>();

/** The zone with this name. The empty name stands for a zone that is not known, and no name for UTC. */
export function timeZoneOf(name: string | undefined): TimeZone {
  if (name === undefined) return UTC;
  let zone = zones.get(name);
  if (zone === undefined) {
    zones.set(name, zone = new TimeZone(name));
    evictOldest(zones, MAX_CACHED_ZONES);
  }
  return zone;
}
