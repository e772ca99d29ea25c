/**
 * A cut WAL record. While a transaction is open, the primary sends whole pages, and the rest of the last record follows up
 * to 15 s later (`LOG_SNAPSHOT_INTERVAL_MS`, bgwriter.c). Until then no replica reaches its position.
 *
 * @module
 */

import type { RoleReport } from "./role-report.ts";

/** Four times the WAL record of an index build, which holds 32 pages (our choice). More unreplayed WAL is a backlog. */
const MAX_CUT_BYTES = 2 ** 20;

/** Whether all that the replica has left to replay may be the start of a record. */
export function mayEndInCutRecord(
  { endedTransactions, receivedPosition = 0, replayedPosition = Infinity }: RoleReport,
): boolean {
  const leftBytes = receivedPosition - replayedPosition;
  return endedTransactions !== undefined && leftBytes > 0 && leftBytes <= MAX_CUT_BYTES;
}

/** Whether it lacks no more of the primary's WAL than that. A blocked commit can be as small, so the transactions decide. */
export function lacksOnlyCutRecord(replica: RoleReport, primary: RoleReport): boolean {
  return mayEndInCutRecord(replica) && replica.endedTransactions === primary.endedTransactions &&
    (replica.receivedPosition ?? 0) >= (primary.position ?? Infinity);
}
