/**
 * Replicas that are about to follow a new primary.
 *
 * @module
 */

import { wait } from "../async/abortable-wait.ts";
import { comparedWith } from "../topology/rules/lineage.ts";
import type { HealthEndpoint, HealthScope } from "./state.ts";

/**
 * A replica that does not follow after this time does not do so soon: it follows another server, or
 * has diverged (our choice).
 */
export const REJOIN_EXPECTED_MS = 2_000;

/** How long a replica's probe waits for the primary's: a frozen primary must not hide a promotion (our choice). */
const COMPARISON_MS = 500;

/**
 * Probes the primaries after an outdated replica that does not tell its timeline: its next report is
 * compared with their positions (`topology/rules/lineage.ts`).
 */
export function probeForComparison(
  scope: HealthScope,
  { member }: HealthEndpoint,
  probe: (other: HealthEndpoint) => Promise<unknown>,
): Promise<unknown> | undefined {
  const { topology, endpoints } = scope.client;
  const others = comparedWith(topology, member).flatMap(({ endpoint }) =>
    endpoints.get(endpoint.id) ?? []
  );
  if (others.length === 0) return undefined;
  const probing = Promise.all(others.map(probe));
  scope.keep(probing);
  return wait(scope, undefined, COMPARISON_MS, probing);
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
