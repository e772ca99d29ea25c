/**
 * Whether a replica had stopped receiving WAL while its primary still answered. It then lacks more than the last moment of
 * asynchronous replication, and its promotion would lose all writes since. A replica that has only stopped replaying has
 * them, and replays them when it is promoted. So the received position counts, and not the lag.
 *
 * @module
 */

import type { Member } from "../model/topology.ts";
import { answeredAt } from "../topology/last-answer.ts";
import { reportOf } from "../topology/rules/members.ts";
import { HEADER_BYTES } from "../topology/rules/primary-contest.ts";
import { hasStopped, STOPPED_AFTER_MS } from "./rules/replication-lag.ts";
import type { HealthEndpoint } from "./state.ts";

/** How far the replica had received WAL at its last report. After a restart it reports only what it has replayed. */
export function receivedBy(replica: Member): number {
  const { receivedPosition = 0, replayedPosition = 0 } = reportOf(replica);
  return Math.max(receivedPosition, replayedPosition);
}

/** `position` is how far the replica has received WAL by now, if that is known better than by its last report. */
export function hadStoppedReceiving(
  { member: replica }: HealthEndpoint,
  primary: HealthEndpoint,
  position: number = receivedBy(replica),
): boolean {
  if (wasFoundStopped(replica, primary, position)) return true;
  const { said: lastReport, load: { committedAt = -Infinity } } = primary.member;
  const hasMoved = position > receivedBy(replica);
  if (!hasMoved && committedAt > (replica.trend?.disconnectedSince ?? Infinity)) return true;
  const missingBytes = (lastReport?.report.position ?? 0) - position;
  if (!lastReport || position === 0 || missingBytes <= HEADER_BYTES) return false;
  // WAL that is in transit when the primary dies is no stop.
  return (!hasMoved && (replica.stillSince ?? Infinity) < lastReport.at) ||
    answeredAt(primary) - lastReport.at >= STOPPED_AFTER_MS;
}

/** Whether this process or another one found its replay stopped before the primary went away, and it has no more WAL. */
function wasFoundStopped({ load }: Member, primary: HealthEndpoint, position: number): boolean {
  const last = load.replay?.last;
  if (!hasStopped(load) || last?.stoppedForMs === undefined) return false;
  const ranUntil = Math.max(answeredAt(primary), primary.shared.downSince ?? -Infinity);
  return last.at - last.stoppedForMs <= ranUntil && position <= (last.position ?? Infinity);
}
