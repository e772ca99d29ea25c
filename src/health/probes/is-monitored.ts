/**
 * Whether the health monitor probes endpoints without any traffic. Where it does not, calls serve
 * as probes.
 *
 * @module
 */

import type { HealthClient, HealthEndpoint } from "../state.ts";

/** Whether endpoints are probed at intervals at all. */
export function probesByClock(
  { runtime, settings, tickedUntil }: HealthClient,
  now?: number,
): boolean {
  if (settings.probe.intervalMs === 0) return false;
  return runtime.background || (tickedUntil > 0 && (now ?? runtime.clock.now()) < tickedUntil);
}

/** Whether this endpoint is: not if probes would keep a database awake that scales to zero. */
export function isMonitored(client: HealthClient, endpoint: HealthEndpoint, now?: number): boolean {
  return probesByClock(client, now) && endpoint.connector.scalesToZero !== true;
}

/** Whether it is one of several, whose first check may wait for a call's connection: that login tells its role. */
export function reportsAtLogin(client: HealthClient, endpoint: HealthEndpoint): boolean {
  return client.endpoints.size > 1 && endpoint.connector.runsSteps === true &&
    isMonitored(client, endpoint);
}

/**
 * Whether new results about the endpoint have no meaning any more: it was removed, and another one
 * may have its name; or the client closes and everything was cut.
 */
export function isRemoved({ over, endpoints }: HealthClient, endpoint: HealthEndpoint): boolean {
  return over || endpoints.get(endpoint.id) !== endpoint;
}

/** When a call last wanted any endpoint; `-Infinity`: never. */
export function lastCalledAt({ endpoints }: HealthClient): number {
  return Math.max(...[...endpoints.values()].map(({ wantedAt }) => wantedAt));
}

/** Whether a health check follows a failure. If none does, only calls can end a suspicion. */
export function checksSuspects({ settings, hooks: { sharedMonitoring } }: HealthClient): boolean {
  return settings.probe.intervalMs > 0 || sharedMonitoring !== undefined;
}
