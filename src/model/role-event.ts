/**
 * An endpoint's present role, and the events about its changes.
 *
 * @module
 */

import type { Role } from "./endpoint.ts";

/**
 * An endpoint's present role, as far as holdfast knows. Two roles get no traffic: `outdated` is an old primary
 * that came back, or a replica with older history than the primary's; `foreign` is another database.
 */
export type BelievedRole = Role | "unknown" | "outdated" | "foreign";

/** Whether an endpoint with this role gets no traffic at all, not even reads. */
export function isBarred(role: BelievedRole): boolean {
  return role === "outdated" || role === "foreign";
}

/** An endpoint's role changed. */
export interface RoleEventRecord {
  readonly type: "role";
  readonly endpoint: string;
  readonly from: BelievedRole;
  readonly to: BelievedRole;
}

/**
 * The state of an endpoint that is `outdated` or `foreign`, and so gets no traffic.
 *
 * - `stillPrimary`: an old primary came back and still acts as a primary
 * - `following`: it is a replica now, and may catch up by itself
 * - `diverged`: it is a replica with another history than the primary's, and will hardly catch up by itself
 * - `foreign`: it is another database
 * - `takenBack`: it gets traffic again
 */
export type ReturnState = "stillPrimary" | "following" | "diverged" | "foreign" | "takenBack";

/** The state of an endpoint without traffic changed. */
export interface ReturnedEventRecord {
  readonly type: "returned";
  readonly endpoint: string;
  readonly state: ReturnState;
  /** The reason, and what to do if the endpoint does not recover by itself. */
  readonly because: string;
}

/**
 * The primary in use does not continue the history of the one before, so acknowledged writes may be gone: a
 * failover lost some, a backup was restored, or the database was replaced.
 */
export interface HistoryEventRecord {
  readonly type: "history";
  /** The primary from now on. */
  readonly endpoint: string;
  /** The primary before. It is the same endpoint if its address leads to another server now. */
  readonly from: string;
  /**
   * - `lostWrites`: the primary lacks the newest changes of the one before
   * - `olderTimeline`: it is an earlier primary, or a backup from before a failover
   * - `otherSystem`: it has another system identifier, as after `pg_upgrade` or a blue/green switch
   */
  readonly change: "lostWrites" | "olderTimeline" | "otherSystem";
  /** How many transactions it lacks at least. Absent: unknown. */
  readonly lostTransactions?: number;
  /** The time from its last replicated commit to the last write acknowledged to this process. Absent: unknown. */
  readonly lostMs?: number;
  /** What changed, and which writes may be gone, with WAL positions and times as far as they are known. */
  readonly because: string;
}
