/**
 * Replication lag in the shared state. A figure expires: a replica whose lag is no longer measured may be an hour behind.
 * That a replica has stopped replicating holds until a process sees it replay.
 *
 * @module
 */

import { rescore } from "../health/circuit-breaker.ts";
import { requestMeasurement } from "../health/probes/requests.ts";
import {
  hasStopped,
  isStillStopped,
  laterFigure,
  recordLag,
  STOPPED_VALID_MS,
} from "../health/rules/replication-lag.ts";
import type { Member } from "../model/topology.ts";
import type { LagReport } from "../model/shared-state.ts";
import { findingsValidMs } from "./monitor-lease.ts";
import { isLagNews, recheckAt } from "./rules/lag-record.ts";
import type { CachedEndpoint } from "./rules/merge.ts";
import { entryOf } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingEndpoint, SharingScope } from "./state.ts";

/** The figure that this process has measured itself. */
export function lagReportOf(
  sharedState: SharedState,
  { id, member: { load, said: lastReport }, shared }: SharingEndpoint,
  now: number,
): LagReport | undefined {
  // A promotion ends a recorded stop.
  if (
    lastReport?.report.role === "primary" &&
    entryOf(sharedState, id)?.lag?.stoppedForMs !== undefined
  ) {
    return { lagMs: 0, agoMs: now - lastReport.at };
  }
  if (!shared.ownLag || load.lagMs === undefined || !load.replay) return undefined;
  const { at, ...figure } = load.replay.last;
  return { ...figure, agoMs: now - at };
}

/** Whether its last figure is worth a report of its own. */
export function hasLagNews(
  sharedState: SharedState,
  { id, member: { load } }: SharingEndpoint,
): boolean {
  return load.lagMs !== undefined && isLagNews(entryOf(sharedState, id)?.lag, load.replay?.last);
}

/** Sends such a figure where no timer would: the isolate may get no further request. Never rejects. */
export async function reportLagNews(scope: SharingScope): Promise<void> {
  const { sharedState, endpoints, runtime } = scope.client;
  if (!sharedState || runtime.persistentIO) return;
  if ([...endpoints.values()].some((one) => hasLagNews(sharedState, one))) {
    await scope.client.afterRequest?.(scope);
  }
}

/** Applies what others have measured and concluded, unless this process has seen otherwise since. */
export function applyLag(
  client: SharingClient,
  endpoint: SharingEndpoint,
  { lag }: CachedEndpoint,
): void {
  const { member, member: { load, role }, shared } = endpoint;
  if (!lag) return;
  const isStop = lag.stoppedForMs !== undefined;
  if (role !== "replica" && !((isStop || hasStopped(load)) && mayBeStandby(member))) return;
  const now = client.runtime.clock.now();
  if (lag.at > shared.lagAt) {
    // The sender of a position has judged it, and knew the intended delay. Earlier releases send none.
    recordLag(load, lag, lag.position === undefined ? endpoint.applyDelayMs : Infinity);
    shared.lagAt = lag.at;
    shared.ownLag = false;
  } else if (isStop && load.replay?.last.at === shared.lagAt) {
    recordLag(load, laterFigure(load.replay.last, lag), Infinity);
  } else return;
  if (isStop && load.stoppedUntil !== 0) load.stoppedUntil = now + STOPPED_VALID_MS;
  rescore(endpoint, now);
}

/** One that is outdated or of another cluster can have stopped too. */
function mayBeStandby({ role, claim, bar }: Member): boolean {
  return role !== "primary" && !claim &&
    (!bar || bar.reason === "foreign");
}

/** Forgets every lag that was measured too long ago. */
export function forgetOldLag(client: SharingClient, sharedState: SharedState): void {
  for (const endpoint of client.endpoints.values()) forgetIfOld(client, sharedState, endpoint);
}

export function forgetIfOld(
  client: SharingClient,
  sharedState: SharedState,
  { member, member: { load }, shared }: SharingEndpoint,
): void {
  const now = client.runtime.clock.now();
  if (load.lagMs && isStillStopped(load, now)) {
    if (!mayBeStandby(member)) load.lagMs = undefined;
  } else if (now - shared.lagAt > findingsValidMs(client, sharedState)) load.lagMs = undefined;
}

/** Whether it is a stopped replica that no process has measured for too long. It gets no reads, so nothing else shows its return. */
export function isUnconfirmedStop(
  { cached }: SharedState,
  { member: { load }, circuit, suspicion }: SharingEndpoint,
): boolean {
  if (cached?.probes !== false || !load.lagMs || !load.replay) return false;
  return circuit.phase === "closed" && !suspicion && cached.takenAt >= recheckAt(load.replay.last);
}

/** Measures a replica's lag for all processes. That outlasts the request. */
export function measureAndReport(scope: SharingScope, endpoint: SharingEndpoint): void {
  scope.detach(async (own) => {
    await measureLag(own, endpoint);
    await reportLagNews(own);
  });
}

/** Measures a replica's lag, also where no health checks run at intervals. Never rejects. */
export function measureLag(scope: SharingScope, endpoint: SharingEndpoint): Promise<void> {
  endpoint.isLagWanted = true;
  return requestMeasurement(scope, endpoint, { maxLagMs: Infinity, score: false });
}
