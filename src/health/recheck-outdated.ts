/**
 * Probes outdated replicas beside a read, where no health monitor does (Workers, databases that
 * scale to zero). They get no calls, so nothing else would show that they follow the primary.
 *
 * @module
 */

import { isMonitored } from "./is-monitored.ts";
import { probe } from "./probe.ts";
import { isRejoining } from "./rejoining.ts";
import type { HealthScope } from "./state.ts";

/** The monitor's intervals for a replica that is about to follow, and for one that is not. */
const [SOON_MS, LATER_MS] = [200, 5_000];

/** Begins the probes that are due, and does not wait for them. */
export function recheckOutdated(scope: HealthScope, now: number): void {
  const { client } = scope;
  for (const { role, said, endpoint: { id } } of client.topology.members) {
    if (role !== "outdated" || said?.report.receivedPosition === undefined) continue;
    const endpoint = client.endpoints.get(id);
    if (endpoint === undefined || isMonitored(client, endpoint)) continue;
    const sinceMs = now - (endpoint.recheckedAt ?? -Infinity);
    if (sinceMs < (isRejoining(endpoint, now) ? SOON_MS : LATER_MS)) continue;
    endpoint.recheckedAt = now;
    scope.keep(probe(scope, endpoint));
  }
}
