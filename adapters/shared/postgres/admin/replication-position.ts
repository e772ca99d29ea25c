/**
 * Queries a server's WAL position, and waits for a replica to reach a given position.
 *
 * @module
 */

import type { Answer } from "../../../../src/model/result.ts";
import type {
  PositionWait,
  ReplicationPosition,
} from "../../../../src/model/replication-position.ts";
import { firstRow, isRefusal, type RunQuery, unlessRefused } from "./internal-query.ts";
import { PRIMARY_TIMELINE } from "./inspect-role.ts";
import { SERVER } from "./server-processes.ts";

/** The first and the longest sleep between polls. A replica is typically 0.1 ms behind. */
const [FIRST_SLEEP_MS, MAX_SLEEP_MS] = [1, 8];

/** Converts an LSN to bytes, as text because JavaScript numbers lose precision above 2^53. */
const bytes = (lsn: string): string => `(${lsn} - '0/0'::pg_lsn)::text`;

/**
 * A time at which a promoted primary was already on its current timeline. It is the earlier of two times:
 *
 * - The last checkpoint on that timeline, plus a second because checkpoint times are truncated to whole seconds.
 * - The application's write that preceded this query, which is assumed to be 250 ms old (our choice).
 */
const TIMELINE_SINCE = `least(clock_timestamp() - interval '250 ms', (
      select checkpoint_time + interval '1 s' from pg_control_checkpoint() where timeline_id = ${PRIMARY_TIMELINE}))`;

/**
 * Returns `[arrived, recovering, server, position, timeline, system, version, at, database]`, evaluated in this order.
 *
 * - arrived: the value of the given SQL expression, which may wait for a position before the other columns are read.
 * - position: on a primary the insert position, which covers every acknowledged commit. With `synchronous_commit =
 *   off`, the write and flush positions do not.
 * - timeline: on a replica, the timeline being received. Without a receiver or the privilege to see it, the control
 *   file's timeline is used, which may be too low for a while but never too high.
 * - at: {@link TIMELINE_SINCE} on a promoted primary, or the time of the last replayed commit on a replica whose
 *   receiver is hidden. `src/topology/replica-timeline.ts` compares the two to correct a timeline that is too low.
 */
const positionSql = (arrived: string): string =>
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
    else ${PRIMARY_TIMELINE}::text
  end as timeline,
  (select system_identifier::text from pg_control_system()) as system,
  current_setting('server_version_num') as version,
  (extract(epoch from case
    when pg_is_in_recovery() then (select pg_last_xact_replay_timestamp() from pg_stat_wal_receiver where status is null)
    when ${PRIMARY_TIMELINE} > 1 then ${TIMELINE_SINCE}
  end) * 1000)::text as at,
  current_database()::text as database,
  random() as uncached`;

const CURRENT_POSITION: string = positionSql("true");

/** A single statement that waits up to `withinMs` for the position, and returns the server's position. */
export function positionQuery(
  { position, withinMs }: PositionWait,
): { readonly text: string; readonly params: readonly string[] } {
  return { text: positionSql(pollingSql(withinMs)), params: [lsn(position)] };
}

/** The first PostgreSQL version with `WAIT FOR LSN`. */
const WAIT_FOR_LSN_VERSION = 190_000;

/** Queries one server's WAL position. Stops querying once the server has refused the query. */
export class PositionQuery {
  readonly #runQuery: RunQuery;
  #isSupported = true;
  /** Whether the server supports `WAIT FOR LSN`; `undefined` before the first query. */
  #hasWaitForLsn: boolean | undefined;

  constructor(runQuery: RunQuery) {
    this.#runQuery = runQuery;
  }

  /**
   * Returns the server's position, after waiting for the position `reach` if given. Returns `undefined` if the server
   * does not support or permit the query. Rejects with any other `Failure`.
   */
  async run(reach?: PositionWait): Promise<ReplicationPosition | undefined> {
    if (!this.#isSupported) return undefined;
    try {
      if (reach === undefined) return await this.#current();
      if (this.#hasWaitForLsn !== true) return await this.#poll(reach);
      return await this.#wait(reach);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      this.#isSupported = false;
      return undefined;
    }
  }

  async #current(): Promise<ReplicationPosition | undefined> {
    return this.#read(await this.#runQuery(CURRENT_POSITION, true));
  }

  async #poll(reach: PositionWait): Promise<ReplicationPosition | undefined> {
    const { text, params } = positionQuery(reach);
    return this.#read(await this.#runQuery(text, true, params));
  }

  /**
   * Waits with `WAIT FOR LSN`, which must be a separate statement and so costs a round trip. The position is read
   * first, because the replica has usually caught up already.
   */
  async #wait(reach: PositionWait): Promise<ReplicationPosition | undefined> {
    const current = await this.#current();
    const { position, withinMs } = reach;
    if (current === undefined || current.role === "primary" || current.position >= position) {
      return current;
    }
    const timeout = `timeout '${Math.max(1, Math.round(withinMs))}ms'`;
    const waited = this.#runQuery(
      `wait for lsn '${lsn(position)}' with (${timeout}, no_throw)`,
      false,
    );
    if (await unlessRefused(waited, NO_WAITING)) return await this.#current();
    this.#hasWaitForLsn = false;
    return await this.#poll(reach);
  }

  #read(answer: Answer): ReplicationPosition | undefined {
    this.#hasWaitForLsn ??= Number(firstRow(answer)[6]) >= WAIT_FOR_LSN_VERSION;
    return readServerPosition(answer);
  }
}

/** SQLSTATEs of a server that does not support or permit `WAIT FOR LSN`. */
const NO_WAITING = ["42601", "0A000", "55000", "42501", "22023"];

/**
 * An SQL expression that polls and sleeps on the server until the position is replayed. Before 19, PostgreSQL has no
 * other way to wait, and each poll from the client would cost a round trip.
 */
function pollingSql(withinMs: number): string {
  const isReplayed = "pg_last_wal_replay_lsn() >= $1::text::pg_lsn";
  const conditions = ["not pg_is_in_recovery()", isReplayed];
  let sleepMs = FIRST_SLEEP_MS;
  for (
    let left = withinMs;
    left >= 1;
    left -= sleepMs, sleepMs = Math.min(2 * sleepMs, MAX_SLEEP_MS)
  ) {
    sleepMs = Math.min(sleepMs, left);
    conditions.push(`(pg_sleep(${sleepMs / 1_000}) is not null and ${isReplayed})`);
  }
  return `(${conditions.join(" or ")})`;
}

function lsn(position: bigint): string {
  const low = position & 0xffff_ffffn;
  return `${(position >> 32n).toString(16)}/${low.toString(16)}`;
}

/** Reads the result of a position query. Returns `undefined` if the server has no position. */
export function readServerPosition(answer: Answer): ReplicationPosition | undefined {
  const [, recovering, server, position, timeline, system, , at, databaseName] = firstRow(answer);
  if (typeof server !== "string" || typeof position !== "string") return undefined;
  if (typeof timeline !== "string" || typeof system !== "string") return undefined;
  return {
    role: recovering === true ? "replica" : "primary",
    server,
    system,
    ...(typeof databaseName === "string" && { databaseName }),
    timeline: Number(timeline),
    position: BigInt(position),
    ...(typeof at === "string" &&
      { [recovering === true ? "lastCommitAt" : "timelineSince"]: Number(at) }),
  };
}
