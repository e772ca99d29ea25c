/**
 * Outlier detection (Envoy): compares the endpoints with each other once a second, and ejects for a
 * while those that do worse than their peers.
 *
 * There is no timer. The first result after a second starts the comparison, and so does the first
 * call while an endpoint is ejected. Without traffic there is nothing to compare.
 *
 * @module
 */

import { isEjected, type Observation, sweep } from "./rules/outlier-detection.ts";
import { ejectionsAllowed } from "./rules/panic-threshold.ts";
import { slowness } from "../time/pace.ts";
import { updatePanic } from "./panic-threshold.ts";
import { beginSlowStart, endSlowStarts } from "./slow-start.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";

/** The time between two comparisons; Envoy takes ten seconds, at the scale of a fleet. */
const SWEEP_MS = 1_000;

/** Compares the endpoints if it is time. */
export function sweepIfDue(client: HealthClient, now: number): void {
  if (now - client.outliersSweptAt >= SWEEP_MS) compareEndpoints(client, now);
}

/** A function of its own: V8 allocates the context of its closures on entry, which every answer would pay for. */
function compareEndpoints(client: HealthClient, now: number): void {
  client.outliersSweptAt = now;
  endSlowStarts(client, now);
  const peers = [...client.endpoints.values()].filter(isPeer);
  const { maxEjectedRatio } = client.settings.outlier;
  const found = sweep(
    client.outliers,
    {
      observations: peers.map((endpoint) => observe(endpoint, now)),
      // Endpoints that are out for another reason count too: to eject the rest would leave none.
      allowedEjections: ejectionsAllowed(peers.length, maxEjectedRatio) -
        peers.filter((endpoint) => isOut(endpoint, now)).length,
      random: client.runtime.random(),
    },
    now,
    client.settings.outlier,
  );
  client.outliers = found.state;
  for (const { id, because, forMs } of found.ejected) {
    const endpoint = client.endpoints.get(id);
    if (!endpoint) continue;
    endpoint.ejectedUntil = now + forMs;
    // Its return begins a new slow start.
    endpoint.ramp = undefined;
    countEjections(client);
    client.bus.emit({ type: "ejection", endpoint: id, change: "ejected", because });
  }
  for (const endpoint of client.endpoints.values()) {
    // `found.returned` would not do: it does not name an endpoint that is no peer any more.
    if (endpoint.ejectedUntil > 0 && !isEjected(client.outliers, endpoint.id, now)) {
      const because = now < endpoint.ejectedUntil ? "too few others are left" : "its time is over";
      endpoint.ejectedUntil = 0;
      countEjections(client);
      client.bus.emit({ type: "ejection", endpoint: endpoint.id, change: "returned", because });
      beginSlowStart(client, endpoint);
    }
  }
  updatePanic(client);
}

/** Call it when an endpoint was ejected, has returned or was removed. Selection reads the result for each call. */
export function countEjections(client: HealthClient): void {
  client.ejections = [...client.endpoints.values()].filter((one) => one.ejectedUntil > 0).length;
}

/** Only endpoints that may serve reads are compared. */
function isPeer({ member }: HealthEndpoint): boolean {
  const { role, draining, endpoint } = member;
  return !draining && endpoint.access !== "writeOnly" && (role === "replica" || role === "primary");
}

function isOut(endpoint: HealthEndpoint, now: number): boolean {
  return now >= endpoint.ejectedUntil && endpoint.circuit.phase !== "closed";
}

function observe(endpoint: HealthEndpoint, now: number): Observation {
  const { calls, failures, elapsedMs } = endpoint.sweep;
  Object.assign(endpoint.sweep, { calls: 0, failures: 0, elapsedMs: 0 });
  const answered = calls - failures;
  const latencyMs = answered > 0 ? elapsedMs / answered : 0;
  return { id: endpoint.id, calls, failures, latencyMs, slowness: slowness(endpoint.pace, now) };
}
