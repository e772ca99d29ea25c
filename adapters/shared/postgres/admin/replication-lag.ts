/**
 * Measures replication lag on the replica, because the primary's `pg_stat_replication` drops a replica that has died
 * (Kilo-Org/cloud#4887).
 *
 * The two usual methods are unreliable. `now() - pg_last_xact_replay_timestamp()` grows whenever nothing commits, as on
 * an idle primary or during a bulk load. Comparing received with replayed WAL gives 0 for ever once streaming stops.
 * Instead, each measurement records the primary's WAL position with a timestamp. The lag is the age of the newest sample
 * or commit that the replica has replayed. That is an upper limit: WAL is not written at an even pace, so nothing says
 * when the primary was at a position between two samples.
 *
 * @module
 */

import { evictOldest } from "../protocol/evict-oldest.ts";
import { MAX_SAMPLES, MAX_SERVERS } from "./limits.ts";

/**
 * Returns `[server, standby, now, lastMessageAt, overdue, end, replayed, committed, delay]`, with times in milliseconds and
 * positions in bytes.
 *
 * - server: the start time in microsecond precision, which distinguishes the servers behind one address.
 * - lastMessageAt: when the primary's last message arrived; `null` without a streaming WAL receiver. Without
 *   `pg_read_all_stats` the time is hidden, and the current time is used.
 * - overdue: whether the primary has missed a ping. The receiver pings after half of `wal_receiver_timeout` without a
 *   message, and the query allows one more second for the reply.
 * - end: the end of the WAL as the primary reported it, which is ahead of the received position on a slow network.
 * - replayed: the replay position. If it is behind `end`, it is read again after 20 ms, because under load some WAL is
 *   always in transit (median 0.4 ms, at most 10 ms).
 * - committed: the time of the last replayed commit, by the primary's clock.
 * - delay: `recovery_min_apply_delay`, which every role may read.
 */
export const LAG = `select json_build_array(
    extract(epoch from pg_postmaster_start_time()),
    standby,
    extract(epoch from clock_timestamp()) * 1000,
    case when listening then extract(epoch from heard) * 1000 end,
    patience > interval '0' and clock_timestamp() - heard > patience / 2 + interval '1 second',
    stream_end - '0/0'::pg_lsn,
    case
      when not standby or pg_last_wal_replay_lsn() >= stream_end or pg_sleep(0.02) is not null
        then pg_last_wal_replay_lsn() - '0/0'::pg_lsn
    end,
    extract(epoch from pg_last_xact_replay_timestamp()) * 1000,
    extract(epoch from current_setting('recovery_min_apply_delay', true)::interval) * 1000
  )::text
  from (
    select pg_is_in_recovery() as standby,
      pid is not null and coalesce(status, 'streaming') = 'streaming' as listening,
      greatest(pg_last_wal_receive_lsn(), latest_end_lsn) as stream_end,
      coalesce(last_msg_receipt_time, clock_timestamp()) as heard,
      current_setting('wal_receiver_timeout')::interval as patience
    from (select 1) as one left join pg_stat_get_wal_receiver() on pid is not null
    offset 0
  ) as seen`;

/** A standby's intended delay, from a result of {@link LAG}; `undefined`: it has none. */
export function readApplyDelay(values: readonly unknown[]): number | undefined {
  const { 1: standby, 8: delay } = values;
  return standby === true && typeof delay === "number" && delay > 0 ? delay : undefined;
}

/** A sample: at time `at`, the primary's WAL ended at position `end`. */
interface WalSample {
  readonly at: number;
  readonly end: number;
}

/** Tracks the lag of each server at one address. A load balancer's address has several servers. */
export class Lags {
  readonly #byServer = new Map<unknown, Lag>();

  /** The lag in milliseconds, from a result of {@link LAG}; `undefined` on a primary, or if it is unknown. */
  read([server, ...values]: readonly unknown[]): number | undefined {
    let lag = this.#byServer.get(server);
    if (lag === undefined) {
      lag = new Lag();
      this.#byServer.set(server, lag);
      evictOldest(this.#byServer, MAX_SERVERS);
    }
    return lag.read(values);
  }
}

/** Tracks the lag of one server. */
export class Lag {
  /** The newest sample that replay has reached. */
  #reached: WalSample | undefined;
  /** The samples that replay has not reached yet, oldest first. */
  #ahead: WalSample[] = [];

  /** The lag in milliseconds, from a result of {@link LAG} without its first element. */
  read(values: readonly unknown[]): number | undefined {
    const [standby, now, lastMessageAt, overdue, end, replayed, committed] = values;
    if (standby !== true || typeof now !== "number") return undefined;
    if (typeof replayed === "number") {
      this.#advance(replayed);
      if (typeof lastMessageAt === "number" && typeof end === "number") {
        const isCaughtUp = this.#addSample({ at: lastMessageAt, end }, replayed);
        if (isCaughtUp && overdue !== true) return 0;
      }
    }
    const since = Math.max(
      this.#reached?.at ?? -Infinity,
      typeof committed === "number" ? committed : -Infinity,
    );
    // Clamp at 0, because the primary's clock may be ahead of the replica's.
    return since === -Infinity ? undefined : Math.max(0, now - since);
  }

  #advance(replayed: number): void {
    for (let next = this.#ahead[0]; next !== undefined; next = this.#ahead[0]) {
      if (next.end > replayed) return;
      this.#reached = next;
      this.#ahead.shift();
    }
  }

  /** Adds a sample, and returns whether replay has reached it. If so, pending samples are obsolete and are dropped. */
  #addSample(sample: WalSample, replayed: number): boolean {
    if (sample.end <= replayed) {
      this.#reached = sample;
      this.#ahead = [];
      return true;
    }
    this.#ahead.push(sample);
    if (this.#ahead.length > MAX_SAMPLES) this.#ahead = this.#ahead.filter((_, i) => i % 2 === 0);
    return false;
  }
}
