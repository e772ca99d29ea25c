/**
 * A stall: an endpoint fails its probes, but nothing shows that its server has stopped. It may be frozen for a moment, or
 * only its logins may be slow or refused.
 *
 * @module
 */

import type { HealthClient, HealthEndpoint } from "./state.ts";

/**
 * Whether a client's only endpoint has stalled for less than a login may take. To take it down would gain nothing, unless
 * calls are to fail fast.
 */
export function isBriefStall(
  { endpoints, settings }: HealthClient,
  { stalledSince = -Infinity }: HealthEndpoint,
  now: number,
): boolean {
  return endpoints.size === 1 && settings.buffer.waitsForRecovery &&
    now - stalledSince < settings.pool.connectTimeoutMs;
}

/** Whether one answer brings the endpoint back: it has only stalled, and no other one of its role takes its calls. */
export function isBackAtOnce({ endpoints }: HealthClient, endpoint: HealthEndpoint): boolean {
  return endpoint.stalledSince !== undefined &&
    ![...endpoints.values()].some(({ member, health }) =>
      member.role === endpoint.member.role && health.state === "alive"
    );
}
