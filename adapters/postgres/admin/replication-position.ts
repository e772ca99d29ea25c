/**
 * Where a server stands in its stream of changes, and whether a replica gets there in time.
 *
 * @module
 */

import type { Answer } from "../../../src/model/result.ts";
import type { Place, Reach } from "../../../src/model/place.ts";
import { type Ask, firstRow, isRefusal, unlessRefused } from "./ask.ts";
import { OWN_TIMELINE } from "./inspect-role.ts";
import { SERVER } from "./server-processes.ts";

/** The first nap between two looks, and the longest: a replica is 0.1 ms behind as a rule. */
const [FIRST_NAP_MS, LONGEST_NAP_MS] = [1, 8];

/** Bytes, as text: JavaScript's numbers end at 2^53. */
const bytes = (lsn: string): string => `(${lsn} - '0/0'::pg_lsn)::text`;

/**
 * When a promoted primary wrote its timeline already: at its last checkpoint on it, whose time is cut to seconds, and at
 * the write that this question follows (our choice: 250 ms ago).
 */
const TIMELINE_SINCE = `least(clock_timestamp() - interval '250 ms', (
      select checkpoint_time + interval '1 s' from pg_control_checkpoint() where timeline_id = ${OWN_TIMELINE}))`;

/**
 * `[arrived, recovering, server, position, timeline, system, version, at]`, looked at in this order.
 *
 * - position: the end of what was *inserted* is beyond the commit of whoever was answered before; what was written or
 *   flushed is not, with `synchronous_commit = off`.
 * - timeline: a replica's is that of the stream it receives. Who may not see that, or receives none, gets the one of the
 *   control file, which is written now and then: too low for a while, never too high.
 * - at: what the core needs to correct that (`src/sessions/replica-timeline.ts`).
 */
const stand = (arrived: string): string =>
  `select ${arrived} as arrived,
  pg_is_in_recovery() as recovering,
  ${SERVER} as server,
  case when pg_is_in_recovery() then ${bytes("pg_last_wal_replay_lsn()")}
    else ${bytes("pg_current_wal_insert_lsn()")} end as position,
  case when pg_is_in_recovery() then coalesce(
      (select received_tli from pg_stat_wal_receiver where status = 'streaming'),
      (select nullif(min_recovery_end_timeline, 0) from pg_control_recovery()),
      (select timeline_id from pg_control_checkpoint())
    )::text
    else ${OWN_TIMELINE}::text
  end as timeline,
  (select system_identifier::text from pg_control_system()) as system,
  current_setting('server_version_num') as version,
  (extract(epoch from case
    when pg_is_in_recovery() then (select pg_last_xact_replay_timestamp() from pg_stat_wal_receiver where status is null)
    when ${OWN_TIMELINE} > 1 then ${TIMELINE_SINCE}
  end) * 1000)::text as at,
  random() as uncached`;

const NOW: string = stand("true");

/** The question as one statement, which waits for the position. */
export function positionQuery(
  { position, withinMs }: Reach,
): { readonly text: string; readonly params: readonly string[] } {
  return { text: stand(waiting(withinMs)), params: [lsn(position)] };
}

/** The first version that can be told to wait (`WAIT FOR LSN`). */
const WAITS_SINCE = 190_000;

/** Asks one server, and remembers when it does not tell. */
export class PositionQuery {
  readonly #ask: Ask;
  #tells = true;
  /** Whether it can be told to wait; `undefined`: it was not asked yet. */
  #waits: boolean | undefined;

  constructor(ask: Ask) {
    this.#ask = ask;
  }

  /** `undefined`: it may not tell. Rejects with a `Failure`. */
  async put(reach?: Reach): Promise<Place | undefined> {
    if (!this.#tells) return undefined;
    try {
      if (reach === undefined) return await this.#look();
      if (this.#waits !== true) return await this.#nap(reach);
      return await this.#wait(reach);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      this.#tells = false;
      return undefined;
    }
  }

  async #look(): Promise<Place | undefined> {
    return this.#read(await this.#ask(NOW, true));
  }

  async #nap(reach: Reach): Promise<Place | undefined> {
    const { text, params } = positionQuery(reach);
    return this.#read(await this.#ask(text, true, params));
  }

  /** Mostly it is there: whoever is not is told to wait, in a statement of its own, as the server wants it. */
  async #wait(reach: Reach): Promise<Place | undefined> {
    const place = await this.#look();
    const { position, withinMs } = reach;
    if (place === undefined || place.role === "primary" || place.position >= position) return place;
    const timeout = `timeout '${Math.max(1, Math.round(withinMs))}ms'`;
    const waited = this.#ask(`wait for lsn '${lsn(position)}' with (${timeout}, no_throw)`, false);
    if (await unlessRefused(waited, NO_WAITING)) return await this.#look();
    this.#waits = false;
    return await this.#nap(reach);
  }

  #read(answer: Answer): Place | undefined {
    this.#waits ??= Number(firstRow(answer)[6]) >= WAITS_SINCE;
    return placeOf(answer);
  }
}

/** What a server says that does not know the statement, or not here. */
const NO_WAITING = ["42601", "0A000", "55000", "42501", "22023"];

/**
 * Looks, naps, looks again, within one round trip: before 19 PostgreSQL has no other way to wait, and from here each
 * look would be a round trip. The first that finds it ends it.
 */
function waiting(withinMs: number): string {
  const isThere = "pg_last_wal_replay_lsn() >= $1::text::pg_lsn";
  const looks = ["not pg_is_in_recovery()", isThere];
  let nap = FIRST_NAP_MS;
  for (let left = withinMs; left >= 1; left -= nap, nap = Math.min(2 * nap, LONGEST_NAP_MS)) {
    nap = Math.min(nap, left);
    looks.push(`(pg_sleep(${nap / 1_000}) is not null and ${isThere})`);
  }
  return `(${looks.join(" or ")})`;
}

function lsn(position: bigint): string {
  const low = position & 0xffff_ffffn;
  return `${(position >> 32n).toString(16)}/${low.toString(16)}`;
}

/** Reads the answer. `undefined`: the server has no position. */
export function placeOf(answer: Answer): Place | undefined {
  const [, recovering, server, position, timeline, system, , at] = firstRow(answer);
  if (typeof server !== "string" || typeof position !== "string") return undefined;
  if (typeof timeline !== "string" || typeof system !== "string") return undefined;
  return {
    role: recovering === true ? "replica" : "primary",
    server,
    system,
    timeline: Number(timeline),
    position: BigInt(position),
    ...(typeof at === "string" &&
      { [recovering === true ? "lastCommitAt" : "timelineSince"]: Number(at) }),
  };
}
