/**
 * Preconditions of an automatic failover, as far as they are known without a query.
 *
 * @module
 */

import { hasLivingHost } from "../health/hosts.ts";
import { generationOf } from "../model/topology.ts";
import { isReplicated } from "./server-sessions.ts";
import type { FailoverClient } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";

/** Why the primary must not be replaced even if it is dead; `undefined`: it may be. */
export function whyNotReplaced(
  client: FailoverClient,
  endpoint: HealthEndpoint,
): string | undefined {
  const { role, draining, endpoint: declared } = endpoint.member;
  if (client.closed || draining || client.endpoints.get(endpoint.id) !== endpoint) {
    return "The client is being closed";
  }
  if (role !== "primary") return `Endpoint "${endpoint.id}" is not the primary any more`;
  // A further address of a primary may be unreachable while the server behind it is well.
  if (declared.access !== "readWrite") return `Endpoint "${endpoint.id}" is only a further address`;
  if (endpoint.circuit.phase === "isolated") {
    return `Endpoint "${endpoint.id}" was isolated by an operator`;
  }
  // Which of an endpoint's hosts is promoted is the platform's decision.
  if (hasLivingHost(client, endpoint)) return `Endpoint "${endpoint.id}" has another host`;
  const rival = otherPrimaries(client, endpoint)[0];
  return rival && `Endpoint "${rival.id}", which is a primary too, is not down`;
}

/** Other endpoints that are the primary, or a further address of it, and not known to be down. */
export function otherPrimaries(client: FailoverClient, endpoint: HealthEndpoint): HealthEndpoint[] {
  return [...client.endpoints.values()].filter((other) => {
    return other !== endpoint && other.health.state !== "down" && claimsToBePrimary(client, other);
  });
}

/**
 * Whether an endpoint counts as a primary here. An outdated one of the primary's generation may be the same server under
 * another address. One with a timeline and no generation has only ever been a replica, and one of a newer generation is a
 * restored backup or the like.
 */
function claimsToBePrimary({ topology }: FailoverClient, { member }: HealthEndpoint): boolean {
  const { role, generation, timeline } = member;
  if (role !== "outdated") return role === "primary";
  return generation === undefined ? timeline === undefined : generation === generationOf(topology);
}

/** Whether an investigation is under way, or would begin with the next sign of trouble. */
export function mayInvestigate(client: FailoverClient, endpoint: HealthEndpoint): boolean {
  const { failoverMemory, settings, runtime: { persistentIO, clock } } = client;
  if (settings.recovery.failover !== "automatic" || !persistentIO) return false;
  if (client.runningFailover !== undefined || !isReplicated(client, endpoint)) return false;
  if (failoverMemory.investigated !== undefined) return true;
  return clock.now() >= failoverMemory.nextInvestigationAt &&
    whyNotReplaced(client, endpoint) === undefined;
}
