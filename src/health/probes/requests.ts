/**
 * What the rest of the client may ask of the monitor (MongoDB: requestCheck). A caller names what it lacks or has seen, and the monitor
 * decides on the probes. None of these functions rejects.
 *
 * @module
 */

import { probe, wasConfirmedSince } from "./probe.ts";
import type { HealthClient, HealthEndpoint, HealthScope, ProbeResult } from "../state.ts";
import { compareLag } from "./comparisons.ts";
import { isMonitored, reportsAtLogin } from "./is-monitored.ts";
import type { Connection } from "../../ports/connector.ts";
import { isBarred } from "../../model/role-event.ts";
import { updateTopology } from "../../topology/update-topology.ts";

/** Has the endpoint checked, unless a check is under way: does it answer, and in which role? */
export function requestCheck(scope: HealthScope, endpoint: HealthEndpoint): Promise<ProbeResult> {
  return probe(scope, endpoint);
}

/** As `requestCheck`. A new check also reads the endpoint's lag, position and connections. */
export function requestVitals(scope: HealthScope, endpoint: HealthEndpoint): Promise<ProbeResult> {
  return probe(scope, endpoint, "full");
}

/** Whether the endpoint answers at all; "too many connections" is an answer. */
export async function isAlive(scope: HealthScope, endpoint: HealthEndpoint): Promise<boolean> {
  return (await probe(scope, endpoint)).alive;
}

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

/**
 * What a measurement has to find out besides the distance: with `lag` or `maxLagMs` the lag of a replica, and with `score`
 * the vitals of any server.
 */
export interface MeasurementTerms {
  readonly maxLagMs: number | undefined;
  readonly lag?: boolean;
  readonly score: boolean;
  /** Whether the caller waits for the result. */
  readonly isAwaited: boolean;
}

/** Has the endpoint measured for a read that chooses by the result. Health checks keep their figures from now on. */
export function requestMeasurement(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  terms: MeasurementTerms,
  now: number,
): Promise<void> {
  endpoint.measurementAskedAt = now;
  endpoint.member.load.roundTripMs ??= Infinity;
  return measure(scope, endpoint, terms);
}

/** Has a replica's lag measured, also where no health checks run at intervals. */
export function requestLag(scope: HealthScope, endpoint: HealthEndpoint): Promise<void> {
  endpoint.isLagWanted = true;
  return measure(scope, endpoint, { maxLagMs: Infinity, score: false, isAwaited: true });
}

async function measure(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  { maxLagMs, lag, score, isAwaited }: MeasurementTerms,
): Promise<void> {
  const isFull = score || lag === true || maxLagMs !== undefined;
  const before = endpoint.measuredAt;
  const found = await probe(scope, endpoint, isFull ? "full" : "quick");
  // A check that ended with its request says nothing against the endpoint.
  if (scope.over) return;
  if (!found.report) {
    endpoint.measurementFailedAt = scope.runtime.clock.now();
    return;
  }
  // It may have joined a quick probe.
  const isWanted = score || found.report.role === "replica";
  if (!isFull || !isWanted) return;
  if (endpoint.measuredAt === before && !endpoint.lagReading) await probe(scope, endpoint, "full");
  await compareLag(scope, endpoint, probe, isAwaited);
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

/** Whether the endpoint's next login is to bring its report, for which a probe would need a second connection. */
export function needsReport(client: HealthClient, endpoint?: HealthEndpoint): boolean {
  if (!endpoint || endpoint.sharedProbe.since !== undefined) return false;
  const { member: { role, said: lastReport }, roleCheck } = endpoint;
  return roleCheck.isWanted === true ||
    (!lastReport && (role === "unknown" || reportsAtLogin(client, endpoint)));
}

/**
 * Applies the role that a handshake reported (PostgreSQL 14 sends `in_hot_standby`). "Replica" is
 * believed at once. "Primary" leads to a probe, because an old primary that came back reports it
 * too. So does a handshake that began before the endpoint's role was last confirmed, as during a
 * failover.
 */
export function handleHandshake(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  { toldRole, loginReport }: Connection,
  askedAt: number,
): void {
  if (loginReport && (endpoint.member.said?.at ?? -Infinity) < askedAt) {
    scope.keep(probe(scope, endpoint, { ...loginReport, askedAt }));
  }
  if (toldRole === undefined) return;
  endpoint.announcedRole = toldRole;
  const { role, said: lastReport } = endpoint.member;
  // The probe of an endpoint without calls may replace its connections, whose handshakes would ask for the next one.
  if (toldRole === (isBarred(role) ? lastReport?.report.role : role)) return;
  if (!wasConfirmedSince(endpoint, askedAt)) {
    updateTopology(scope.client, { type: "announced", id: endpoint.id, role: toldRole });
  }
  if (toldRole !== endpoint.member.role) verifyAnnouncedRole(scope, endpoint);
}

/** Has an endpoint probed whose handshake has reported another role than the known one. */
function verifyAnnouncedRole(scope: HealthScope, endpoint: HealthEndpoint): void {
  // The first check of a lone endpoint follows on this connection (`monitor.ts`).
  const { endpoints, runtime, hooks: { sharedMonitoring } } = scope.client;
  const isLone = endpoints.size === 1 && runtime.background && !sharedMonitoring;
  if (isLone && endpoint.probes.endedAt === -Infinity && isMonitored(scope.client, endpoint)) {
    return;
  }
  // A read does not wait for the result, and the clients of a store need it even if the session ends first.
  if (endpoint.member.role === "replica" && scope.client.hooks.sharedMonitoring) {
    scope.detach(async (own) => void await probe(own, endpoint));
  } else scope.keep(probe(scope, endpoint));
}

/**
 * Applies the role that came with an answer: after a promotion, a session reports it with its next
 * one. Only "primary" is news; an answer that was already under way still says "replica".
 */
export function handleAnswer(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  { toldRole }: Connection,
): void {
  if (toldRole !== "primary" || endpoint.announcedRole === "primary") return;
  endpoint.announcedRole = toldRole;
  if (endpoint.member.role !== "primary") scope.keep(probe(scope, endpoint));
}
