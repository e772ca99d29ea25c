/**
 * Replication lag in the shared state. A figure expires: a replica whose lag is no longer measured may be an hour behind.
 * That a replica has stopped replicating holds until a process sees it replay.
 *
 * @module
 */

import { requestLag } from "../health/probes/requests.ts";
import type { LagReport } from "../model/shared-state.ts";
import { findingsValidMs } from "./monitor-lease.ts";
import { isLagNews, recheckAt } from "./rules/lag-record.ts";
import { entryOf } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingEndpoint, SharingScope } from "./state.ts";
import { expireLag } from "../health/stored-lag.ts";

/** The figure that this process has measured itself. */
export function lagReportOf(
  sharedState: SharedState,
  { id, member: { load, said: lastReport }, isOwnLag }: SharingEndpoint,
  now: number,
): LagReport | undefined {
  // A promotion ends a recorded stop.
  if (
    lastReport?.report.role === "primary" &&
    entryOf(sharedState, id)?.lag?.stoppedForMs !== undefined
  ) {
    return { lagMs: 0, agoMs: now - lastReport.at };
  }
  if (!isOwnLag || load.lagMs === undefined || !load.replay) return undefined;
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
    await scope.client.hooks.afterRequest?.(scope);
  }
}

/** Forgets every lag that was measured too long ago. */
export function forgetOldLag(client: SharingClient, sharedState: SharedState): void {
  const now = client.runtime.clock.now();
  const validMs = findingsValidMs(client, sharedState);
  for (const endpoint of client.endpoints.values()) expireLag(endpoint, now, validMs);
}

/** Whether it is a stopped replica that no process has measured for too long. It gets no reads, so nothing else shows its return. */
export function isUnconfirmedStop(
  { cached }: SharedState,
  { member: { load }, circuit, shared: { suspicion } }: SharingEndpoint,
): boolean {
  if (cached?.probes !== false || !load.lagMs || !load.replay) return false;
  return circuit.phase === "closed" && !suspicion && cached.takenAt >= recheckAt(load.replay.last);
}

/** Measures a replica's lag for all processes. That outlasts the request. */
export function measureAndReport(scope: SharingScope, endpoint: SharingEndpoint): void {
  scope.detach(async (own) => {
    await requestLag(own, endpoint);
    await reportLagNews(own);
  });
}
