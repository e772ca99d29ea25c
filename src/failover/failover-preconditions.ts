/**
 * Preconditions of an automatic failover, as far as they are known without a query.
 *
 * @module
 */

import { hasLivingHost } from "../health/hosts.ts";
import { generationOf } from "../model/topology.ts";
import { isProber } from "../sharing/monitor-lease.ts";
import { isReplicated } from "./server-sessions.ts";
import type { FailoverClient } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { isRemoved } from "../health/probes/is-monitored.ts";

/** Why the primary must not be replaced even if it is dead; `undefined`: it may be. */
export function whyNotReplaced(
  client: FailoverClient,
  endpoint: HealthEndpoint,
): string | undefined {
  const { role, draining, endpoint: declared } = endpoint.member;
  const isGone = client.closed || draining || isRemoved(client, endpoint);
  // A further address of a primary may be unreachable while the server behind it is well.
  if (isGone || role !== "primary" || declared.access !== "readWrite") {
    return `Endpoint "${endpoint.id}" is not the primary any more`;
  }
  if (endpoint.circuit.phase === "isolated") {
    return `Endpoint "${endpoint.id}" was isolated by an operator`;
  }
  // Which of an endpoint's hosts is promoted is the platform's decision.
  if (hasLivingHost(client, endpoint)) return `Endpoint "${endpoint.id}" answers again`;
  const rival = otherPrimaries(client, endpoint)[0];
  if (!rival) return undefined;
  return `Endpoint "${rival.id}", which is a primary too, is not down`;
}

/** Why a primary whose replicas cannot be repointed is never replaced; `undefined`: it may be. */
export function whyNeverPromoted({ settings, endpoints }: FailoverClient): string | undefined {
  if (settings.recovery.synchronous === 0 || endpoints.size === 1) return undefined;
  return "with recovery.synchronous, automatic failover needs directUrl or followAt: set it, or call failover(from, to)";
}

/** Whether this process does the regular work for all that share its store. */
export function actsForAll(client: FailoverClient): boolean {
  return !client.sharedState || isProber(client);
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
  const { role, generation, timeline, said: lastReport } = member;
  // A further address has the role of a replica, also while it reaches the primary.
  if (role === "replica" && lastReport?.report.role === "primary") {
    return (lastReport.report.generation ?? 0) === generationOf(topology);
  }
  if (role !== "outdated") return role === "primary";
  return generation === undefined ? timeline === undefined : generation === generationOf(topology);
}

/** Whether an investigation is under way, or would begin with the next sign of trouble. */
export function mayInvestigate(client: FailoverClient, endpoint: HealthEndpoint): boolean {
  const { failoverMemory, settings, runtime: { persistentIO, clock } } = client;
  if (settings.recovery.failover !== "automatic" || !persistentIO) return false;
  if (client.runningFailover || !isReplicated(client, endpoint)) return false;
  if (failoverMemory.isInvestigating) return true;
  return clock.now() >= failoverMemory.nextInvestigationAt &&
    whyNotReplaced(client, endpoint) === undefined;
}
