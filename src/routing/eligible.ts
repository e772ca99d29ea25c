/**
 * Which endpoints of a tier may get a call now: by circuit breaker, health check, outlier detection and slow start.
 *
 * @module
 */

import { admits } from "../health/rules/circuit-breaker.ts";
import type { Member } from "../model/topology.ts";
import type { Tier } from "./rules/route.ts";
import { passesRamp } from "../health/slow-start.ts";
import { isMonitored } from "../health/probes/is-monitored.ts";
import type { RoutingClient, RoutingOperation } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { isSuspect } from "../health/suspicion.ts";

/** Which endpoints a selection leaves out. */
export interface SelectionFilter {
  readonly tried?: boolean;
  readonly ejected?: boolean;
  /**
   * Endpoints that are down while probes check them. A call that went there to find out whether they are back would wait a
   * second or two for a frozen server. They are only tried if there is no other.
   */
  readonly down?: boolean;
  readonly suspects?: boolean;
}

/** Not tried yet, and not ejected as an outlier. */
export const UNTRIED_AND_EVEN: SelectionFilter = { tried: true, ejected: true, down: true };
/** Not tried yet. */
export const UNTRIED: SelectionFilter = { tried: true, down: true };
/** Not tried yet, and not suspect: a later tier comes before a suspect endpoint. */
export const UNSUSPECTED: SelectionFilter = { tried: true, down: true, suspects: true };

/** Tried or not. */
export const ALLOW_TRIED: SelectionFilter = { down: true };
/** Everything that the circuit breaker admits. */
export const ALLOW_DOWN: SelectionFilter = {};

/** The members of the tier that may get the call. Nearly always that is the tier itself, which is not copied then. */
export function eligible(
  client: RoutingClient,
  tier: Tier,
  operation: RoutingOperation,
  passesOver: SelectionFilter,
): Tier {
  let served = tier;
  for (const member of tier) {
    if (mayServe(client, member, operation, passesOver)) continue;
    served = tier.filter((one) => mayServe(client, one, operation, passesOver));
    break;
  }
  if (served.length <= 1) return served;
  return afterSlowStart(client, withoutSuspects(client, served), operation.now);
}

export function mayServe(
  client: RoutingClient,
  member: Member,
  { now, tried }: RoutingOperation,
  passesOver: SelectionFilter,
): boolean {
  const endpoint = client.endpoints.get(member.endpoint.id);
  if (endpoint === undefined || !admitsCall(client, endpoint, now)) return false;
  if (passesOver.tried && tried.includes(endpoint.id)) return false;
  if (passesOver.down && isDown(client, endpoint)) return false;
  if (passesOver.suspects && isSuspect(client, endpoint)) return false;
  return !(passesOver.ejected && endpoint.ejectedUntil > 0);
}

/** Leaves out suspected endpoints until a probe has decided; unless all are suspected. */
function withoutSuspects(client: RoutingClient, tier: Tier): Tier {
  if (!hasAny(client, tier, (endpoint) => isInDoubt(client, endpoint))) return tier;
  return preferring(client, tier, (endpoint) => !isInDoubt(client, endpoint));
}

function hasAny(
  { endpoints }: RoutingClient,
  tier: Tier,
  is: (endpoint: HealthEndpoint) => boolean,
): boolean {
  for (const { endpoint: { id } } of tier) {
    const endpoint = endpoints.get(id);
    if (endpoint !== undefined && is(endpoint)) return true;
  }
  return false;
}

/** Only for endpoints with health checks: without them, only calls can show whether an endpoint is down. */
function isInDoubt(client: RoutingClient, endpoint: HealthEndpoint): boolean {
  return (endpoint.health.state !== "alive" && isMonitored(client, endpoint)) ||
    isSuspect(client, endpoint);
}

/** Leaves out endpoints whose slow start does not admit this call; unless none admits it. */
function afterSlowStart(client: RoutingClient, tier: Tier, now: number): Tier {
  if (!hasAny(client, tier, ({ ramp }) => ramp !== undefined)) return tier;
  return preferring(client, tier, (endpoint) => passesRamp(client, endpoint, now));
}

function preferring(
  client: RoutingClient,
  tier: Tier,
  is: (endpoint: HealthEndpoint) => boolean,
): Tier {
  const preferred = tier.filter((member) => {
    const endpoint = client.endpoints.get(member.endpoint.id);
    return endpoint !== undefined && is(endpoint);
  });
  return preferred.length > 0 ? preferred : tier;
}

/** Whether a call may go there now, and the endpoint is not down. */
export function isEligible(client: RoutingClient, member: Member, now: number): boolean {
  const endpoint = client.endpoints.get(member.endpoint.id);
  return endpoint !== undefined && admitsCall(client, endpoint, now) && !isDown(client, endpoint);
}

function isDown(client: RoutingClient, endpoint: HealthEndpoint): boolean {
  return endpoint.health.state === "down" && isMonitored(client, endpoint);
}

export function admitsCall(client: RoutingClient, endpoint: HealthEndpoint, now: number): boolean {
  if (isFenced(client, endpoint)) return false;
  if (endpoint.circuit.phase === "closed") return true;
  return admits(endpoint.circuit, now, client.settings.circuit);
}

/** Fencing: during a failover the old primary gets no calls, because what it commits now would be lost. */
export function isFenced(client: RoutingClient, endpoint: HealthEndpoint): boolean {
  return client.runningFailover?.from === endpoint;
}
