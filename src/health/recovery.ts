/**
 * Recovery of endpoints that are down: takes the steps of the recovery ladder
 * (`health/rules/recovery-ladder.ts`).
 *
 * A step takes no time: it replaces connections, pool or client, and the next probes show whether
 * that helped. Where no timer may run between requests, a failed probe takes the step that is due.
 *
 * @module
 */

import { backgroundTimer } from "../async/background.ts";
import { beginLadder, climb, noLadder } from "./rules/recovery-ladder.ts";
import type { RecoveryStep } from "../model/event.ts";
import type { Connector } from "../ports/connector.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { quietly } from "../model/quietly.ts";
import { isUnanswered } from "./rules/health-state.ts";

/** Begins a recovery when an endpoint is down, and ends it when the endpoint is alive. */
export function watchRecovery(client: HealthClient): void {
  client.bus.on("health", ({ endpoint: id, to, because }) => {
    const endpoint = client.endpoints.get(id);
    if (!endpoint) return;
    if (to === "alive") endRecovery(client, endpoint, because);
    if (to !== "down") return;
    endpoint.ladder = beginLadder(endpoint.ladder, client.runtime.clock.now());
    takeDueStep(client, endpoint);
  });
  client.bus.on("probe", ({ endpoint: id, failed }) => {
    if (isUnanswered(failed)) takeDueStep(client, client.endpoints.get(id));
  });
  // Where no monitor runs, a caller's half-open trial that fails serves as the probe.
  client.bus.on("circuit", ({ endpoint: id, to }) => {
    if (to === "open") takeDueStep(client, client.endpoints.get(id));
  });
}

/** Takes the step that is due, if there is one, and sets the timer for the next. */
function takeDueStep(client: HealthClient, endpoint: HealthEndpoint | undefined): void {
  if (!endpoint || client.closed || endpoint.member.draining) return;
  const { clock, random, background } = client.runtime;
  if (clock.now() >= endpoint.ladder.dueAt) {
    const next = climb(endpoint.ladder, clock.now(), random(), client.settings.recovery);
    endpoint.ladder = next;
    const { rung, attempt } = next.last;
    client.bus.emit({
      type: "recovery",
      endpoint: endpoint.id,
      rung,
      phase: "started",
      attempt,
      because: REASONS[rung],
    });
    if (rung === "rebuildClient") endpoint.connector = renewClient(endpoint.connector);
    if (rung === "refresh") endpoint.pool.recover();
    else if (rung !== "isolate") endpoint.pool.recover(endpoint.connector);
  }
  endpoint.recoveryTimer?.cancel();
  const delayMs = Math.max(0, endpoint.ladder.dueAt - clock.now());
  if (delayMs === Infinity || !background) return;
  endpoint.recoveryTimer = backgroundTimer(
    client.runtime,
    delayMs,
    () => takeDueStep(client, endpoint),
  );
}

/** If a new client cannot be made, the old one stays, and the next step is due all the same. */
function renewClient(connector: Connector): Connector {
  return quietly(() => connector.renew?.()) ?? connector;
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
  const { last } = endpoint.ladder;
  endpoint.ladder = noLadder;
  if (!last) return;
  client.bus.emit({
    type: "recovery",
    endpoint: endpoint.id,
    rung: last.rung,
    phase: "recovered",
    attempt: last.attempt,
    because,
  });
}
