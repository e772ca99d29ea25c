/**
 * Recovery of endpoints that are down: takes the steps of the recovery ladder
 * (`health/rules/recovery-ladder.ts`).
 *
 * A step takes no time: it replaces connections, pool or client, and the next probes show whether
 * that helped. Where no timer may run between requests, a failed probe takes the step that is due.
 *
 * @module
 */

import { due, dueInMs, type LadderStep, noLadder, stepLadder } from "./rules/recovery-ladder.ts";
import type { RecoveryStep } from "../model/event.ts";
import type { Connector } from "../ports/connector.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";

/** Begins a recovery when an endpoint is down, and ends it when the endpoint is alive. */
export function watchRecovery(client: HealthClient): void {
  client.bus.on("health", ({ endpoint: id, to, because }) => {
    const endpoint = client.endpoints.get(id);
    if (endpoint === undefined) return;
    if (to === "alive") endRecovery(client, endpoint, because);
    if (to !== "down") return;
    endpoint.ladder = stepLadder(
      endpoint.ladder,
      { type: "down" },
      now(client),
      client.settings.recovery,
    );
    takeDueStep(client, endpoint);
  });
  client.bus.on("probe", ({ endpoint: id, failed }) => {
    if (failed !== "connectivity" && failed !== "query") return;
    takeDueStep(client, client.endpoints.get(id));
  });
  // Where no monitor runs, a caller's half-open trial that fails serves as the probe.
  client.bus.on("circuit", ({ endpoint: id, to }) => {
    if (to === "open") takeDueStep(client, client.endpoints.get(id));
  });
}

/** Takes the step that is due, if there is one, and sets the timer for the next. */
function takeDueStep(client: HealthClient, endpoint: HealthEndpoint | undefined): void {
  if (
    endpoint === undefined || client.closed || endpoint.member.draining ||
    endpoint.ladder.phase === "none"
  ) {
    return;
  }
  const next = due(endpoint.ladder, now(client));
  if (next !== undefined) {
    const event = { type: "taken", random: client.runtime.random() } as const;
    endpoint.ladder = stepLadder(endpoint.ladder, event, now(client), client.settings.recovery);
    endpoint.lastRecoveryStep = next;
    // A connection that comes back from its caller has answered, and stays: logins may be all that fails.
    const { pool } = endpoint;
    const present = [...pool.leases].filter(({ generation }) => generation === pool.generation);
    carryOut(client, endpoint, next);
    for (const lease of present) lease.generation = pool.generation;
  }
  endpoint.recoveryTimer?.cancel();
  const delayMs = dueInMs(endpoint.ladder, now(client));
  if (delayMs === Infinity || !client.runtime.background) return;
  endpoint.recoveryTimer = client.runtime.clock.background(
    delayMs,
    () => takeDueStep(client, endpoint),
  );
}

function carryOut(
  client: HealthClient,
  endpoint: HealthEndpoint,
  { rung, attempt }: LadderStep,
): void {
  client.bus.emit({
    type: "recovery",
    endpoint: endpoint.id,
    rung,
    phase: "started",
    attempt,
    because: REASONS[rung],
  });
  switch (rung) {
    case "refresh":
      return endpoint.pool.clear("recovery");
    case "rebuildPool":
      return endpoint.pool.rebuild(endpoint.connector);
    case "rebuildClient":
      endpoint.connector = renewClient(endpoint.connector);
      return endpoint.pool.rebuild(endpoint.connector);
    case "isolate":
      // Calls avoid the endpoint because it is down (`routing/eligible.ts`): nothing else is to be
      // done.
      return;
    default:
      return rung satisfies never;
  }
}

/** If a new client cannot be made, the old one stays, and the next step is due all the same. */
function renewClient(connector: Connector): Connector {
  try {
    return connector.renew?.() ?? connector;
  } catch {
    return connector;
  }
}

const REASONS: Readonly<Record<RecoveryStep, string>> = {
  refresh: "its connections are replaced",
  rebuildPool: "its pool is rebuilt",
  rebuildClient: "its client is created again",
  isolate:
    "no step brought it back: only probes are sent there, and calls if no other endpoint is left",
};

function endRecovery(client: HealthClient, endpoint: HealthEndpoint, because: string): void {
  endpoint.recoveryTimer?.cancel();
  endpoint.ladder = noLadder;
  const { lastRecoveryStep } = endpoint;
  endpoint.lastRecoveryStep = undefined;
  if (lastRecoveryStep === undefined) return;
  client.bus.emit({
    type: "recovery",
    endpoint: endpoint.id,
    rung: lastRecoveryStep.rung,
    phase: "recovered",
    attempt: lastRecoveryStep.attempt,
    because,
  });
}

function now(client: HealthClient): number {
  return client.runtime.clock.now();
}
