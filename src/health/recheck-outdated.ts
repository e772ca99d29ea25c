/**
 * Probes outdated replicas beside a read, where no health monitor does (Workers, databases that
 * scale to zero). They get no calls, so nothing else would show that they follow the primary. Replicas
 * that serve in doubt are probed too.
 *
 * @module
 */

import { isMonitored } from "./is-monitored.ts";
import { probe } from "./probe.ts";
import { rejoinDelayMs } from "./rejoining.ts";
import { isInDoubt } from "../topology/rules/lineage.ts";
import type { HealthScope } from "./state.ts";

/** The monitor's interval for a replica that is not about to follow. */
const LATER_MS = 5_000;

/** Begins the probes that are due, and does not wait for them. */
export function recheckOutdated(scope: HealthScope, now: number): void {
  const { client } = scope;
  for (const member of client.topology.members) {
    const isOut = member.role === "outdated" && member.said?.report.receivedPosition !== undefined;
    if (!isOut && !isInDoubt(client.topology, member)) continue;
    const endpoint = client.endpoints.get(member.endpoint.id);
    if (endpoint === undefined || isMonitored(client, endpoint)) continue;
    const sinceMs = now - (endpoint.recheckedAt ?? -Infinity);
    if (sinceMs < Math.min(rejoinDelayMs(endpoint, now), LATER_MS)) continue;
    endpoint.recheckedAt = now;
    scope.keep(probe(scope, endpoint));
  }
}
