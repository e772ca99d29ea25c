/**
 * Adjusts a stored snapshot of the shared state for its age. A snapshot's durations are relative to its creation time.
 *
 * @module
 */

import type { EndpointSnapshot, Snapshot } from "../../../src/model/shared-state.ts";

/** Returns the snapshot as it would be `byMs` later, if no event had occurred. */
export function ageSnapshot(snapshot: Snapshot, byMs: number): Snapshot {
  const { assignment, alerts } = snapshot;
  return {
    ...snapshot,
    endpoints: snapshot.endpoints.map((one) => ageEndpoint(one, byMs)),
    ...(assignment && { assignment: aged(assignment, byMs) }),
    ...(alerts && { alerts: alerts.map((one) => aged(one, byMs)) }),
  };
}

function ageEndpoint(endpoint: EndpointSnapshot, byMs: number): EndpointSnapshot {
  // An answer may have ended a run of failures since, and calls would then not wait for the next restart.
  const { failures: _failures, ...known } = endpoint;
  const { ramp, role, lag, changes, openForMs, remainingMs, suspectForMs, ...rest } = known;
  const { decision, answeredAgoMs, calledAgoMs, aloneForMs, roleChanges } = endpoint;
  const elapsedMs = ramp && ramp.elapsedMs + byMs;
  return {
    ...rest,
    ...(suspectForMs === undefined ? {} : { suspectForMs: suspectForMs + byMs }),
    ...(openForMs === undefined ? {} : { openForMs: openForMs + byMs }),
    ...(remainingMs === undefined ? {} : { remainingMs: Math.max(0, remainingMs - byMs) }),
    ...(ramp === undefined || elapsedMs === undefined || elapsedMs >= ramp.overMs
      ? {}
      : { ramp: { ...ramp, elapsedMs } }),
    ...(decision && { decision: aged(decision, byMs) }),
    ...(answeredAgoMs === undefined ? {} : { answeredAgoMs: answeredAgoMs + byMs }),
    ...(calledAgoMs === undefined ? {} : { calledAgoMs: calledAgoMs + byMs }),
    ...(aloneForMs === undefined ? {} : { aloneForMs: aloneForMs + byMs }),
    ...(role && { role: aged(role, byMs) }),
    ...(lag && { lag: aged(lag, byMs) }),
    ...(changes && { changes: changes.map((one) => aged(one, byMs)) }),
    ...(roleChanges && { roleChanges: roleChanges.map((one) => aged(one, byMs)) }),
  };
}

function aged<T extends { readonly agoMs: number }>(one: T, byMs: number): T {
  return { ...one, agoMs: one.agoMs + byMs };
}
