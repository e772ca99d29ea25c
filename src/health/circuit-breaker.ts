/**
 * The circuit breaker of an endpoint: the only place that changes its circuit and computes its
 * score.
 *
 * A broken connection counts as a failure in a row only if a probe fails too: a server that ends a thousand sessions
 * at once may be healthy. An answered probe ends the first pause; after a failed trial it takes two in a row.
 *
 * @module
 */

import { BECAUSE_DOWN } from "../model/endpoint.ts";
import { hasStopped } from "./rules/replication-lag.ts";
import { at, type Circuit, type CircuitEvent, stepCircuit } from "./rules/circuit-breaker.ts";
import { score, type ScoreInput } from "./rules/score.ts";
import { slowness } from "../time/pace.ts";
import { clear, totals } from "../time/window.ts";
import { updatePanic } from "./panic-threshold.ts";
import { beginSlowStart } from "./slow-start.ts";
import { recordOpenReason } from "./unavailable-reason.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";

/** Applies a result that may open the circuit. The jitter's random number is drawn here, because the reducer is pure. */
export function countAgainstCircuit(
  client: HealthClient,
  endpoint: HealthEndpoint,
  result: { readonly type: "failure" | "broken" | "slow" | "down"; readonly round?: number },
  because: string,
): void {
  const { clock, random } = client.runtime;
  const event = { ...result, totals: totals(endpoint.window, clock.now()), random: random() };
  moveCircuit(client, endpoint, event, because);
}

/** Applies an event to the circuit, and emits an event when its phase changed. */
export function moveCircuit(
  client: HealthClient,
  endpoint: HealthEndpoint,
  event: CircuitEvent,
  because: string,
): void {
  const before: Circuit = endpoint.circuit;
  const now = client.runtime.clock.now();
  endpoint.circuit = stepCircuit(before, event, now, client.settings.circuit);
  const { phase } = endpoint.circuit;
  if (phase === before.phase) return;
  if (phase === "open" || phase === "isolated") recordOpenReason(endpoint, event, because);
  // The failures that opened the circuit must not open it again.
  if (phase === "closed") clear(endpoint.window);
  client.bus.emit({
    type: "circuit",
    endpoint: endpoint.id,
    from: before.phase,
    to: phase,
    because,
  });
  rescore(endpoint, now);
  updatePanic(client);
  if (endpoint.circuit.phase === "open" || endpoint.circuit.phase === "isolated") {
    endpoint.ramp = undefined;
  }
  // An isolated circuit takes no notice of an outage.
  if (event.type === "release" && endpoint.health.state === "down") {
    return countAgainstCircuit(client, endpoint, { type: "down" }, BECAUSE_DOWN);
  }
  // A new primary has no peer that could take its load, so it gets no slow start.
  if (endpoint.circuit.phase === "closed" && event.type !== "recovered") {
    beginSlowStart(client, endpoint);
  }
}

/** Computes the score anew. */
export function rescore(endpoint: HealthEndpoint, now: number): void {
  endpoint.member.load.score = score(scoreInput(endpoint, now));
}

/** What is known of the endpoint's health at present. */
export function scoreInput(endpoint: HealthEndpoint, now: number): ScoreInput {
  const { connectionsUsed, connectionsMax } = endpoint.vitals;
  return {
    phase: at(endpoint.circuit, now).phase,
    window: totals(endpoint.window, now),
    suspicion: endpoint.health.state,
    slowness: slowness(endpoint.pace, now),
    usedRatio: connectionsUsed === undefined || connectionsMax === undefined
      ? undefined
      : connectionsUsed / connectionsMax,
    lagMs: endpoint.member.load.lagMs,
    hasStopped: hasStopped(endpoint.member.load),
    canTransact: endpoint.canTransact,
  };
}
