/**
 * Formats a `Date` in the session's time zone, so that COPY stores the same value as a query parameter would. A `Date`
 * parameter is sent as a `timestamptz`, which the server casts to `date`, `timestamp`, `time` or text in the session's
 * zone. COPY applies no cast, and those column types ignore a UTC offset in their input, so the client has to convert.
 *
 * @module
 */

import { offsetMs } from "../../shared/postgres/types/date-styles.ts";

const UTC = /^(?:Etc\/)?(?:UTC|GMT|UCT|Zulu)$/i;

/** Formats instants as the server does in the given time zone. */
export class LocalTime {
  readonly #zone: string;
  #format: Intl.DateTimeFormat | undefined;

  constructor(zone: string) {
    this.#zone = zone;
  }

  /** Throws a `RangeError` for an invalid date, and for a zone that the runtime does not know. */
  text(date: Date): string {
    const offset = this.#offsetAt(date);
    const local = new Date(date.getTime() + offsetMs(offset));
    const year = local.getUTCFullYear();
    const rest = local.toISOString().slice(-20, -1).replace("T", " ").replace(/\.?0{1,3}$/, "");
    return String(year > 0 ? year : 1 - year).padStart(4, "0") + rest + offset.replace(/:00$/, "") +
      (year > 0 ? "" : " BC");
  }

  #offsetAt(date: Date): string {
    if (UTC.test(this.#zone)) return "+00";
    // A zone given as an offset is refused: PostgreSQL reads `+09:00` as west of Greenwich, but `Intl` as east.
    if (!/^[a-z]/i.test(this.#zone)) throw new RangeError("The time zone has no name");
    this.#format ??= new Intl.DateTimeFormat("en", {
      timeZone: this.#zone,
      timeZoneName: "longOffset",
    });
    return this.#format.format(date).split("GMT")[1] || "+00";
  }
}
