/**
 * Replicas that are about to follow a new primary.
 *
 * @module
 */

import { REJOIN_EXPECTED_MS } from "../topology/rules/rejoin-status.ts";
import { wait } from "../async/wait.ts";
import { comparedWith, IN_TRANSIT_MS, isInDoubt } from "../topology/rules/lineage.ts";
import type { HealthEndpoint, HealthScope } from "./state.ts";
import { endpointsOf } from "../topology/find-endpoints.ts";
import { SILENCE_MS } from "../topology/rules/silence-limits.ts";

type Probe = (scope: HealthScope, endpoint: HealthEndpoint) => Promise<unknown>;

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
    if (isUnjudged && one.member.absence === undefined) scope.keep(probe(scope, one));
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
  await wait(scope, undefined, IN_TRANSIT_MS);
  if (!scope.over && isInDoubt(client.topology, endpoint.member)) await probe(scope, endpoint);
}

/**
 * Whether an outdated endpoint may follow the primary any moment: it was a replica until the
 * primary changed, or has just become one.
 */
export function isRejoining(
  { circuit, member, rejoinStatus, lastError }: HealthEndpoint,
  now: number,
): boolean {
  if (circuit.phase !== "closed" || member.role !== "outdated") return false;
  // It has just been seen following, and has to be seen so once more.
  if (now - (member.rightSince ?? -Infinity) < REJOIN_EXPECTED_MS) return true;
  // An endpoint that refuses logins reports nothing, and may do so for hours.
  if (rejoinStatus === undefined || rejoinStatus.state === "takenBack") {
    return lastError === undefined;
  }
  return rejoinStatus.state === "following" && now - rejoinStatus.since < REJOIN_EXPECTED_MS;
}

/** For how long an outdated endpoint is overdue to follow the primary; `Infinity`: it is not expected to. */
export function rejoinLateMs(endpoint: HealthEndpoint, now: number): number | undefined {
  const { member: { role, said }, rejoinStatus } = endpoint;
  if (role !== "outdated") return undefined;
  if (isRejoining(endpoint, now)) return 0;
  const isLate = said?.report.receivedPosition !== undefined && rejoinStatus?.state === "following";
  return isLate ? now - rejoinStatus.since : Infinity;
}
