/**
 * What the rest of the client may ask of the monitor (MongoDB: requestCheck). A caller names what it lacks, and the monitor
 * decides on the probes. None of these functions rejects.
 *
 * @module
 */

import { probe } from "./probe.ts";
import type { HealthEndpoint, HealthScope } from "../state.ts";

/** Looks for the return of a silent endpoint, or for its successor: no other call and no timer may be there to do so. */
export function requestSuccessor(
  scope: HealthScope,
  silent: HealthEndpoint,
  maxAgeMs: number,
): void {
  const now = scope.runtime.clock.now();
  for (const one of scope.client.endpoints.values()) {
    const matters = one === silent || silent.member.role !== "replica" ||
      one.health.state !== "alive";
    if (matters && now - one.roleCheck.checkedAt >= maxAgeMs) scope.keep(probe(scope, one));
  }
}
