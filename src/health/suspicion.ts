/**
 * Suspicion, as in SWIM (Das, Gupta and Motivala, 2002): one failure, here or in another process,
 * makes calls try an endpoint last until it answers again. It takes no endpoint out of use.
 *
 * @module
 */

import type { HealthState } from "../model/event.ts";
import { answeredAt } from "../topology/split-brain.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { refusedLogin } from "./unavailable-reason.ts";

/** Whether the endpoint's last attempt has failed, or its rows may be old, as far as this process knows. */
export function isSuspect(client: HealthClient, endpoint: HealthEndpoint): boolean {
  const { health, suspicion } = endpoint;
  if (health.state === "suspect" && health.successes === 0 && checksSuspects(client)) return true;
  if (isUnverified(endpoint)) return true;
  return suspicion !== undefined && answeredAt(endpoint) <= suspicion.since &&
    client.runtime.clock.now() < suspicion.until;
}

/** Whether this process knows only failures of the endpoint. A database that wakes up may fail at first. */
export function hasOnlyFailed(endpoint: HealthEndpoint): boolean {
  return endpoint.health.failures > 0 && answeredAt(endpoint) === -Infinity &&
    endpoint.connector.scalesToZero !== true;
}

/** The health that an operator is shown. A new client does not live to see the failures that take an endpoint down. */
export function shownHealth(client: HealthClient, endpoint: HealthEndpoint): HealthState {
  const { health: { state }, downSince = -Infinity, isCheckRequested } = endpoint;
  const isDown = refusedLogin(endpoint) !== undefined || answeredAt(endpoint) < downSince ||
    (hasOnlyFailed(endpoint) && isCheckRequested === true);
  if (isDown) return "down";
  return state === "alive" && isSuspect(client, endpoint) ? "suspect" : state;
}

/** Whether a health check follows a failure. If none does, only calls can end a suspicion. */
export function checksSuspects({ settings, sharedMonitoring }: HealthClient): boolean {
  return settings.probe.intervalMs > 0 || sharedMonitoring !== undefined;
}

/** Whether it has to tell its role before it may serve a read. */
export function isUnverified({ mayBeOutdated, member }: HealthEndpoint): boolean {
  return mayBeOutdated === true && member.said === undefined;
}

/** Whether the shared state has put the rows of any endpoint in doubt. */
export function hasDoubtedRole({ endpoints }: HealthClient): boolean {
  return [...endpoints.values()].some(({ mayBeOutdated }) => mayBeOutdated === true);
}
