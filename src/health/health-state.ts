/**
 * The health state of an endpoint: applies the results of probes and queries, and acts on the
 * changes.
 *
 * @module
 */

import type { CircuitEvent } from "./rules/circuit-breaker.ts";
import { forget } from "./rules/load.ts";
import { type HealthEvent, reason, stepHealth } from "./rules/health-state.ts";
import { circuitInput, moveCircuit, rescore } from "./circuit-breaker.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";

/** Applies one result. An answer of an endpoint that is alive allocates nothing. */
export function updateHealth(
  client: HealthClient,
  endpoint: HealthEndpoint,
  event: HealthEvent,
): void {
  const before = endpoint.health;
  endpoint.health = stepHealth(before, event, client.settings.probe);
  if (endpoint.health === before || endpoint.health.state === before.state) return;
  const now = client.runtime.clock.now();
  endpoint.healthSince = now;
  const because = reason(endpoint.health, event);
  client.bus.emit({
    type: "health",
    endpoint: endpoint.id,
    from: before.state,
    to: endpoint.health.state,
    because,
  });
  if (endpoint.health.state === "alive") {
    endpoint.stalledSince = undefined;
    moveCircuit(client, endpoint, ALIVE, because);
    // Failures that did not open its circuit made it look slow all the same.
    forget(endpoint.member.load);
  }
  // Without this, an endpoint without calls would stay in service until its first callers had
  // failed.
  if (endpoint.health.state === "down") {
    moveCircuit(
      client,
      endpoint,
      { type: "down", ...circuitInput(client, endpoint, now) },
      "it is down",
    );
  }
  rescore(endpoint, now);
}

const ALIVE: CircuitEvent = { type: "alive" };

/** These events are shared, so that the usual answer allocates nothing. */
export const ANSWERED_QUERY: HealthEvent = { type: "answered", by: "query" };
export const FAILED_QUERY: HealthEvent = { type: "failed", by: "query" };
export const ANSWERED_PROBE: HealthEvent = { type: "answered", by: "probe" };
export const FAILED_PROBE: HealthEvent = { type: "failed", by: "probe" };
