/**
 * A client's only endpoint leads to a replica: by intent, or for a moment during a switchover. It then takes the primary's
 * place for calls that may only read, as it would with a bare driver, unless it may lack a write of this client.
 *
 * @module
 */

import type { Member, Topology } from "../../model/topology.ts";
import { HEADER_BYTES } from "../../topology/rules/primary-contest.ts";

/** An address that has led to no primary for so long is in no switchover (our choice: the longest default buffering). */
const SWITCHOVER_MS = 60_000;

/** How old a report may be when it is applied, and how far the clocks of two servers may differ (our choice). */
const REPORT_AGE_MS = 1_000;

/** The only endpoint, if it is a replica that has all that this client wrote. */
export function loneReplica(topology: Topology): Member | undefined {
  const { members, lastPrimary } = topology;
  const [member] = members;
  if (members.length > 1 || member?.role !== "replica" || member.draining) return undefined;
  const { id, access } = member.endpoint;
  const isOwn = access !== "writeOnly" && (lastPrimary?.id ?? id) === id;
  return isOwn && hasOwnWrites(topology, member) ? member : undefined;
}

/** Whether the address has just led to a primary. A transaction then waits for the next one, because it may write. */
export function isSwitchingOver(
  { lastPrimary, vacantSince = Infinity }: Topology,
  now: number,
): boolean {
  return lastPrimary !== undefined && now - vacantSince < SWITCHOVER_MS;
}

/** Whether it has replayed a position, or a commit, from after this client's last write. */
function hasOwnWrites(
  { lastPrimary }: Topology,
  { load, said: lastReport, trend }: Member,
): boolean {
  if (load.committedAt === undefined) return true;
  if (
    !lastPrimary || lastReport?.report.role !== "replica" || trend?.isBalanced === true
  ) {
    return false;
  }
  const { position = Infinity, reportedAt = Infinity } = lastPrimary.report;
  const { replayedPosition = 0, replicatedAt = 0 } = lastReport.report;
  const afterReportMs = load.committedAt - lastPrimary.at + REPORT_AGE_MS;
  return (afterReportMs < 0 && position - replayedPosition <= HEADER_BYTES) ||
    replicatedAt > reportedAt + afterReportMs;
}
