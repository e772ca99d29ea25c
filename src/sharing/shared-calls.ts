/**
 * Calls to databases that scale to zero, in the shared state. They tell the process that checks for all which databases
 * are awake (`health/checks-after-calls.ts`).
 *
 * @module
 */

import { AWAKE_MS, calledAt, checksFollowCalls } from "../health/checks-after-calls.ts";
import type { EndpointReport } from "../model/shared-state.ts";
import { isUnconfirmedStop, measureAndReport } from "./shared-lag.ts";
import { isSteady, isStrong } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingEndpoint, SharingScope } from "./state.ts";

/** The last call of this process. Only for a coordinator, or in a report that is written anyway: other stores bill each write. */
export function callReportOf(
  client: SharingClient,
  sharedState: SharedState,
  endpoint: SharingEndpoint,
  now: number,
): Pick<EndpointReport, "calledAgoMs"> {
  if (!endpoint.connector.scalesToZero || !checksFollowCalls(client, endpoint)) return {};
  const calledAgoMs = now - calledAt(endpoint);
  const isFree = sharedState.cached?.probes === true ||
    (isStrong(sharedState.store) && isSteady(sharedState));
  return isFree && calledAgoMs <= AWAKE_MS ? { calledAgoMs } : {};
}

/**
 * After a call or a sync, since the client may end now: confirms a stop for which a read avoided a replica. Returns whether
 * the coordinator has to hear of a call, because it knew of none for an interval.
 */
export function followCalls(scope: SharingScope, sharedState: SharedState, now: number): boolean {
  const { cached } = sharedState;
  const { endpoints, settings } = scope.client;
  if (!cached || endpoints.size === 1) return false;
  const pauseMs = settings.probe.intervalMs || AWAKE_MS;
  let hasNews = false;
  for (const endpoint of endpoints.values()) {
    const { connector, shared } = endpoint;
    if (!connector.scalesToZero || now - shared.followedAt < pauseMs) continue;
    if (now - calledAt(endpoint) >= pauseMs) continue;
    if (isUnconfirmedStop(sharedState, endpoint)) measureAndReport(scope, endpoint);
    else if (cached.probes && cached.takenAt - shared.calledAt >= pauseMs) hasNews = true;
    else continue;
    shared.followedAt = now;
  }
  return hasNews;
}
