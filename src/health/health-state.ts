/**
 * The health state of an endpoint: applies the results of probes and queries, and acts on the
 * changes. Warns of what a full probe finds wrong with an endpoint that answers.
 *
 * @module
 */

import { BECAUSE_DOWN } from "../model/endpoint.ts";
import { isBarred } from "../model/role-event.ts";
import { because as deductions } from "./rules/score.ts";
import { forget } from "./rules/load.ts";
import { type HealthEvent, reason, stepHealth } from "./rules/health-state.ts";
import { countAgainstCircuit, moveCircuit, rescore, scoreInput } from "./circuit-breaker.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";

/** Applies one result. */
export function updateHealth(
  client: HealthClient,
  endpoint: HealthEndpoint,
  event: HealthEvent,
): void {
  const before = endpoint.health;
  endpoint.health = stepHealth(before, event, client.settings.probe);
  const { state } = endpoint.health;
  if (state === before.state) return;
  const now = client.runtime.clock.now();
  endpoint.healthSince = now;
  const because = reason(endpoint.health, event);
  client.bus.emit({
    type: "health",
    endpoint: endpoint.id,
    from: before.state,
    to: state,
    because,
  });
  if (state === "alive") {
    endpoint.stalledSince = undefined;
    moveCircuit(client, endpoint, { type: "alive" }, because);
    // Failures that did not open its circuit made it look slow all the same.
    forget(endpoint.member.load);
  }
  // Without this, an endpoint without calls would stay in service until its first callers had
  // failed.
  if (state === "down") countAgainstCircuit(client, endpoint, { type: "down" }, BECAUSE_DOWN);
  rescore(endpoint, now);
}

/** Makes an endpoint suspect that a read has found silent. All reads of one pause count as one failure. */
export function suspect(client: HealthClient, endpoint: HealthEndpoint): void {
  if (endpoint.health.state !== "alive") return;
  updateHealth(client, endpoint, { type: "failed", by: "query" });
}

/**
 * A call retries a probe's failed login. Such failures count for the circuit breaker, as a write's attempts do, but must
 * not add up to the failures in a row after which the endpoint is down.
 */
export function noteLoginRetry(endpoint: HealthEndpoint): void {
  endpoint.health = { ...endpoint.health, failures: 0 };
}

/** Emits an event if the set of warnings changed. A barred server's lag is not that behind the primary, and ends none. */
export function emitWarnings(client: HealthClient, endpoint: HealthEndpoint): void {
  if (isBarred(endpoint.member.role)) return;
  const input = scoreInput(endpoint, client.runtime.clock.now());
  const { maxLagMs = Infinity } = client.settings.readPreference;
  const isLate = (input.lagMs ?? -Infinity) > maxLagMs;
  const signs = (["connections", "lag", "transaction"] as const).filter((sign) =>
    deductions(input, sign).length > 0 || (sign === "lag" && isLate)
  );
  if (signs.join() === endpoint.warnings.join()) return;
  endpoint.warnings = signs;
  const words = signs.flatMap((sign) => deductions(input, sign));
  client.bus.emit({ type: "vitals", endpoint: endpoint.id, signs, because: words });
}
