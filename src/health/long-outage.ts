/**
 * A long outage: the endpoint has been down for longer than calls wait for it. Health checks or the store have that time,
 * so a new client need not wait to find out what others know.
 *
 * @module
 */

import { isWaking } from "../pool/reached.ts";
import { answeredAt } from "../topology/last-answer.ts";
import { MOST_WINDOWS } from "./rules/probe-schedule.ts";
import { isMonitored } from "./probes/is-monitored.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";

/** How long the outage has lasted. `undefined`: it is no long one, or the options say themselves whether calls wait. */
export function longOutageMs(client: HealthClient, endpoint: HealthEndpoint): number | undefined {
  const { windowMs, expectsFailover, waitsForRecovery } = client.settings.buffer;
  if (expectsFailover || !waitsForRecovery) return undefined;
  // A full server runs again. One that may have been asleep all the time wakes only for a call that waits.
  if (endpoint.lastError?.kind === "overloaded" || isWaking(endpoint)) return undefined;
  const now = client.runtime.clock.now();
  const { health, healthSince, shared: { downSince = Infinity } } = endpoint;
  // Without health checks, the endpoint may have been up since the last call.
  const isFoundDown = health.state === "down" && isMonitored(client, endpoint, now);
  const since = Math.min(
    ...[downSince, isFoundDown ? healthSince : Infinity].filter((at) => at >= answeredAt(endpoint)),
  );
  return now - since >= MOST_WINDOWS * windowMs ? now - since : undefined;
}

export function isInLongOutage(client: HealthClient, endpoint: HealthEndpoint): boolean {
  return longOutageMs(client, endpoint) !== undefined;
}
