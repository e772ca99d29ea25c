/**
 * Health checks that follow calls. A check at intervals would keep a database awake that scales to zero, and a managed
 * service bills it. In Workers no timer runs one. Calls show that such an endpoint is healthy, but not how far a replica lags.
 *
 * @module
 */

import { hasStopped, PRECISION_MS, STOPPED_AFTER_MS } from "./rules/replication-lag.ts";
import { probesByClock } from "./probes/is-monitored.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { answeredCallAt } from "../topology/last-answer.ts";

/** A database that scales to zero is still awake this long after a call: Neon's shortest setting. */
export const AWAKE_MS = 60_000;

/** The fewest calls between two checks of a replica that seems well: else rare calls would each bring one (our choice). */
const MIN_CALLS = 2;

/** A coordinator that has heard of no call to a replica for so many intervals leaves it alone (our choice). */
const IDLE_INTERVALS = 1.5;

/** A lag figure that no check renews is dropped after so many intervals, as the figures of a store are. */
const LAG_VALID_INTERVALS = 3;

/** Whether calls to the endpoint decide when its lag is measured. With a single endpoint, no choice depends on that. */
export function checksFollowCalls(client: HealthClient, endpoint: HealthEndpoint): boolean {
  const { endpoints, settings, hooks } = client;
  if (endpoints.size === 1 || settings.probe.intervalMs === 0) return false;
  return isCheckCostly(endpoint) || (endpoint.probes.replicaReads > 0 && !probesByClock(client) &&
    hooks.sharedMonitoring?.hasCoordinator() !== true);
}

/** Whether a check would wake the database, or be billed. */
function isCheckCostly({ connector }: HealthEndpoint): boolean {
  return connector.scalesToZero === true || connector.hasFixedRole === true;
}

/**
 * A read may go to replicas. Where no timer runs, it counts for the check of each: also of one that is only its fallback,
 * or that it avoids.
 */
export function noteReplicaRead({ endpoints }: HealthClient): void {
  for (const { probes } of endpoints.values()) probes.replicaReads++;
}

/**
 * When it last answered a call of this client. For a stopped replica, a read that avoided it counts too: the check takes
 * the place of that read, since nothing else would show that it replicates again.
 */
export function calledAt(endpoint: HealthEndpoint): number {
  const answeredAt = answeredCallAt(endpoint);
  return hasStopped(endpoint.member.load) ? Math.max(answeredAt, endpoint.wantedAt) : answeredAt;
}

/** When the next check of a replica's lag is due; `Infinity`: not before another call. */
export function lagCheckDueAt(client: HealthClient, endpoint: HealthEndpoint, now: number): number {
  const { settings: { probe: { intervalMs } }, hooks: { sharedMonitoring }, usage } = client;
  const { member: { load }, probes, shared } = endpoint;
  if (!isLeftToLagChecks(client, endpoint)) return Infinity;
  const checkedAt = Math.max(probes.endedAt, endpoint.measuredAt ?? -Infinity, endpoint.lagAt);
  const isLagging = (load.lagMs ?? 0) > PRECISION_MS || hasStopped(load);
  // The next figure shows whether a replica that lags has stopped.
  const pauseMs = isLagging && !hasStopped(load)
    ? Math.min(intervalMs, STOPPED_AFTER_MS)
    : intervalMs;
  // A client that is used only for a moment sends no more requests than its driver would.
  const dueAt = Math.max(checkedAt, usage?.startedAt ?? now) + pauseMs;
  if (!isCheckCostly(endpoint)) {
    return probes.replicaReads - probes.replicaReadsBefore >= (isLagging ? 1 : MIN_CALLS)
      ? dueAt
      : Infinity;
  }
  const own = Math.min(calledAt(endpoint), endpoint.wantedAt);
  // The calls of others become known late, and a tick is rare: there the check may come a pause after the last call.
  if (now < client.tickedUntil || sharedMonitoring?.checksForAll() === true) {
    const last = Math.max(own, shared.calledAt);
    const isIdle = client.runtime.coordinates === true && now - last > IDLE_INTERVALS * intervalMs;
    return !isIdle && isInUseSince(client, last, checkedAt, now) ? checkedAt + pauseMs : Infinity;
  }
  if (!isLagging && endpoint.answered - probes.answeredBefore < MIN_CALLS) return Infinity;
  return own >= dueAt && now - own <= AWAKE_MS ? dueAt : Infinity;
}

/** Whether it may be a replica, and gets no other check: one that is in doubt has its own schedule. */
function isLeftToLagChecks(
  { hooks: { sharedMonitoring } }: HealthClient,
  endpoint: HealthEndpoint,
): boolean {
  const { member, health, circuit, probes } = endpoint;
  return member.role !== "primary" && health.state === "alive" && circuit.phase === "closed" &&
    probes.runningSince === undefined && sharedMonitoring?.isMonitoredElsewhere(endpoint) !== true;
}

/** Whether a primary that scales to zero may be asked for its position, to compare a replica's with it: once after a call. */
export function mayAskForPosition(
  client: HealthClient,
  endpoint: HealthEndpoint,
): boolean {
  const { wantedAt, shared, member } = endpoint;
  const last = Math.max(answeredCallAt(endpoint), wantedAt, shared.calledAt);
  return isInUseSince(client, last, member.said?.at ?? -Infinity, client.runtime.clock.now());
}

/** Whether a database is still awake by a call, and may have had one since its last check. */
function isInUseSince(
  { runtime, settings }: HealthClient,
  lastCallAt: number,
  checkedAt: number,
  now: number,
): boolean {
  // A coordinator hears of one call in each interval.
  const unreportedMs = runtime.coordinates === true ? settings.probe.intervalMs : 0;
  return now - lastCallAt <= AWAKE_MS && lastCallAt + unreportedMs > checkedAt;
}

/**
 * Whether its lag figure is too old to be shown or scored. A stop holds until a check finds its end. A Worker keeps its other
 * figures: they may be those of a tick or of a read with `maxLagMs`, and the next reads renew them.
 */
export function hasOutdatedLag(
  client: HealthClient,
  endpoint: HealthEndpoint,
  now: number,
): boolean {
  const { load } = endpoint.member;
  return load.lagMs !== undefined && isCheckCostly(endpoint) &&
    checksFollowCalls(client, endpoint) && !hasStopped(load) &&
    now - endpoint.lagAt > LAG_VALID_INTERVALS * client.settings.probe.intervalMs;
}
