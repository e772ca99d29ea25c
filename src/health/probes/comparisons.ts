/**
 * The probes that follow a replica's: its lag and its timeline show only in comparison with the primary's position.
 *
 * @module
 */

import { comparedWith, IN_TRANSIT_MS, isInDoubt } from "../../topology/rules/lineage.ts";
import type { HealthEndpoint, HealthScope } from "../state.ts";
import { isStanding, primariesToAsk, settleLag } from "../replication-lag.ts";
import { wait } from "../../async/wait.ts";
import { SILENCE_MS } from "../../topology/rules/silence-limits.ts";
import { TRANSIT_MS } from "../rules/replication-lag.ts";
import { endpointsOf } from "../../topology/find-endpoints.ts";
import { REJOIN_EXPECTED_MS } from "../../topology/rules/rejoin-status.ts";

/** `probe` of `probe.ts`, which imports this file. */
type Probe = (scope: HealthScope, endpoint: HealthEndpoint, depth?: "full") => Promise<unknown>;

/**
 * Settles an open reading: asks the primary, and the replica again if WAL may have been in transit. That probe starts
 * the next comparison if the reading stays open, which it does not for a caller that awaits it. Never rejects.
 */
export async function compareLag(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  probe: Probe,
  isAwaited = false,
): Promise<void> {
  const { client } = scope;
  if (settleLag(client, endpoint)) return;
  if (!endpoint.replication?.lacks || isStanding(endpoint)) {
    const asking = Promise.all(primariesToAsk(client, endpoint).map((one) => probe(scope, one)));
    scope.keep(asking);
    await wait(scope, undefined, SILENCE_MS.lag, asking);
    if (scope.over || settleLag(client, endpoint, "primary")) return;
  }
  await wait(scope, undefined, TRANSIT_MS);
  if (scope.over || !endpoint.lagReading) return;
  await probe(scope, endpoint, "full");
  if (!scope.over) settleLag(client, endpoint, isAwaited ? "bothForCaller" : "both");
}

/**
 * Probes the primaries after a replica that does not tell its timeline: its next report is compared
 * with their positions (`topology/rules/lineage.ts`).
 */
export function probeForComparison(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  probe: Probe,
): Promise<unknown> | undefined {
  const { topology, endpoints } = scope.client;
  const { member } = endpoint;
  // These answered before the first primary did.
  for (const one of member.role === "primary" ? endpoints.values() : []) {
    const isUnjudged = isInDoubt(topology, one.member) &&
      one.member.presumption?.epoch === undefined;
    if (isUnjudged && !one.member.absence) scope.keep(probe(scope, one));
  }
  const others = endpointsOf(scope.client, comparedWith(topology, member));
  if (others.length === 0) return undefined;
  const probing = Promise.all(others.map((other) => probeAnew(scope, other, probe)));
  if (isInDoubt(topology, member)) {
    scope.keep(settleDoubt(scope, endpoint, probing, probe));
    return undefined;
  }
  scope.keep(probing);
  return wait(scope, undefined, SILENCE_MS.timeline, probing);
}

/** A probe that is under way may have read its position before the replica's was read. */
async function probeAnew(scope: HealthScope, other: HealthEndpoint, probe: Probe): Promise<void> {
  await scope.pending.probes.get(other);
  if (!scope.over) await probe(scope, other);
}

/** Probes the primaries and then the replica again. It serves meanwhile, so nobody waits for this. */
async function settleDoubt(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  primaryProbes: Promise<unknown>,
  probe: Probe,
): Promise<void> {
  const { client } = scope;
  await primaryProbes;
  const since = endpoint.member.presumption?.since ?? -Infinity;
  if (scope.over || client.runtime.clock.now() - since >= REJOIN_EXPECTED_MS) return;
  // Without the primary's position the doubt may stay, however often the replica is asked.
  if (client.topology.vacantSince !== undefined) return;
  await wait(scope, undefined, IN_TRANSIT_MS);
  if (!scope.over && isInDoubt(client.topology, endpoint.member)) await probe(scope, endpoint);
}
