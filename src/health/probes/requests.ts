/**
 * What the rest of the client may ask of the monitor (MongoDB: requestCheck). A caller names what it lacks, and the monitor
 * decides on the probes. None of these functions rejects.
 *
 * @module
 */

import { probe } from "./probe.ts";
import type { HealthEndpoint, HealthScope } from "../state.ts";
import { compareLag } from "../replication-lag.ts";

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

/** Has the endpoint measured: its distance, with `maxLagMs` the lag of a replica, and with `score` the vitals of any server. */
export async function requestMeasurement(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  { maxLagMs, score }: { readonly maxLagMs: number | undefined; readonly score: boolean },
): Promise<void> {
  const isFull = score || maxLagMs !== undefined;
  const before = endpoint.measuredAt;
  const found = await probe(scope, endpoint, isFull ? "full" : "quick");
  // A check that ended with its request says nothing against the endpoint.
  if (scope.over) return;
  if (found.report === undefined) {
    endpoint.measurementFailedAt = scope.runtime.clock.now();
    return;
  }
  // It may have joined a quick probe.
  const isWanted = score || found.report.role === "replica";
  if (!isFull || !isWanted) return;
  if (endpoint.measuredAt === before && !endpoint.lagReading) await probe(scope, endpoint, "full");
  await compareLag(scope, endpoint, probe);
}

/** Has the endpoints checked with the caller's credentials. A probe under way has those of another caller. */
export async function requestAsCaller(
  scope: HealthScope,
  endpoints: readonly HealthEndpoint[],
): Promise<void> {
  const { probes } = scope.pending;
  while (endpoints.some((one) => probes.has(one))) await Promise.all(probes.values());
  await Promise.all(
    endpoints.filter((one) => one.lacksCredentials).map((one) => probe(scope, one)),
  );
}
