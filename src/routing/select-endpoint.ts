/**
 * Server selection (MongoDB): the endpoint for the next attempt of a call. The read preference gives tiers of endpoints
 * (`rules/route.ts`), and the best of them by its description gets the call (`ranking.ts`).
 *
 * @module
 */

import type { Role } from "../model/endpoint.ts";
import { generationOf, isOnlyReplica } from "../model/topology.ts";
import type { Connection } from "../ports/connector.ts";
import type { Tier } from "./rules/route.ts";
import { sweepIfDue } from "../health/outlier-detection.ts";
import { lacksLag, takesLoneReplica, tiersFor } from "./selection-cache.ts";
import type { RoutingClient, RoutingOperation } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { isPresumed } from "../topology/presumed-primary.ts";
import { awaitsComparison } from "../topology/uncompared-database.ts";
import { endpointsOf } from "../topology/find-endpoints.ts";
import { pickBest, rankFor } from "./ranking.ts";
import { hasOpenedSince, noteChosen, noteWanted } from "../health/record-attempt.ts";
import { noteReplicaRead } from "../health/checks-after-calls.ts";
import { describeServer, RANK } from "../health/server-description.ts";

/** Why no endpoint can take the call now. */
export type NoEndpoint =
  /** None has the role, the access and the tags that it needs. */
  | { readonly because: "nobody" }
  /** All suitable endpoints have an open circuit. `retryAfterMs`: until the next half-open trial; `undefined`: none by itself. */
  | {
    readonly because: "circuits";
    readonly members: Tier;
    readonly retryAfterMs: number | undefined;
  };

/** An endpoint for the call's next attempt, or why there is none. */
export function selectEndpoint(
  client: RoutingClient,
  operation: RoutingOperation,
): HealthEndpoint | NoEndpoint {
  // Only the sweep ends the ejection of an outlier, because it begins slow start. If the time alone ended it, the endpoint
  // would get its full load at once.
  if (client.ejections > 0) sweepIfDue(client, operation.now);
  const tiers = tiersFor(client, operation);
  if (operation.work === "read" && operation.preference.mode !== "primary") noteReplicaRead(client);
  const chosen = pickBest(client, tiers, operation);
  if (!chosen) return whyNoEndpoint(client, tiers, operation.now);
  noteChosen(client, chosen, operation);
  operation.epoch = client.topology.epoch;
  if (operation.mayWrite) operation.safety = isOnlyReplica(chosen.member) ? "read" : "write";
  return chosen;
}

/**
 * An endpoint for the second attempt of a hedged read, other than the first one's; or none. If the statement calls an unknown
 * function, which may write, only replicas are suitable. An endpoint where calls wait for a connection gets no second
 * attempts: those calls would wait longer. That does not hold if the first endpoint is silent.
 */
export function selectHedgeEndpoint(
  client: RoutingClient,
  operation: RoutingOperation,
  isSilent: boolean,
): HealthEndpoint | undefined {
  const { callsUnknown } = operation.plan.classification;
  const takesOldRows = !operation.bookmark &&
    operation.preference.maxLagMs === undefined;
  const chosen = pickBest(client, tiersFor(client, operation), operation, (server, one) => {
    const isUnfit = rankFor(server, one, operation) >= RANK.tried ||
      server.reasons.includes("ejected") || server.reasons.includes("unverified") ||
      (!isSilent && server.reasons.includes("not replicating")) ||
      awaitsComparison(client, one) ||
      (isPresumed(one) && !takesOldRows) || (callsUnknown === true && !isOnlyReplica(one.member));
    return isUnfit ? RANK.unavailable : server.rank;
  });
  if (!chosen || (!isSilent && operation.scope.poolOf(chosen).permits.waiting > 0)) {
    return undefined;
  }
  noteChosen(client, chosen, operation);
  return chosen;
}

/** Whether there is another endpoint that the call may use and has not tried. */
export function elsewhere(client: RoutingClient, operation: RoutingOperation): boolean {
  return endpointsOf(client, tiersFor(client, operation).flat()).some((one) =>
    rankFor(describeServer(client, one, operation.now), one, operation) < RANK.tried
  );
}

/** Whether one of those is as good for the read as `endpoint`, and neither suspect nor the primary. */
export function hasPeer(
  client: RoutingClient,
  endpoint: HealthEndpoint,
  operation: RoutingOperation,
): boolean {
  for (const tier of tiersFor(client, operation)) {
    for (const one of endpointsOf(client, tier)) {
      const server = describeServer(client, one, operation.now);
      if (server.reasons.includes("not replicating")) continue;
      if (server.role !== "primary" && rankFor(server, one, operation) < RANK.suspect) return true;
    }
    if (tier.includes(endpoint.member)) break;
  }
  return false;
}

/**
 * Checks the selection again when a connection was waited for: the circuit may have opened meanwhile, or the endpoint may
 * no longer be the primary, as the connection's handshake says. A replica would refuse a write, but it would answer a read
 * that needs the primary with old rows.
 */
export function whyNoLonger(
  client: RoutingClient,
  endpoint: HealthEndpoint,
  operation: RoutingOperation,
  announced: Role | undefined,
): "unavailable" | "readOnly" | undefined {
  const { reasons } = describeServer(client, endpoint, operation.now);
  if (reasons.includes("fenced") || hasOpenedSince(endpoint, operation)) return "unavailable";
  if (operation.work === "read" && operation.preference.mode !== "primary") {
    const { member } = endpoint;
    // Its role or its replication lag may have changed during the wait.
    const mayStillRead = !lacksLag(client, operation, member) &&
      tiersFor(client, operation).some((tier) => tier.includes(member));
    return mayStillRead ? undefined : "unavailable";
  }
  if (announced !== "replica" && mayStillBePrimary(client, endpoint, operation)) return undefined;
  return takesLoneReplica(client, operation) ? undefined : "readOnly";
}

/** Whether it may still be the primary. An endpoint of unknown role may, until a newer primary is known. */
function mayStillBePrimary(
  { topology }: RoutingClient,
  { member: { role, generation } }: HealthEndpoint,
  { epoch }: RoutingOperation,
): boolean {
  if (role === "unknown") return topology.epoch === epoch;
  const isOld = generation !== undefined && generation < generationOf(topology);
  return role === "primary" && !isOld;
}

/**
 * What a statement with an unknown function is on this endpoint: on a replica certainly a read, on a primary perhaps a write.
 * The role from the connection's handshake is newer than the one in the topology.
 */
export function safetyOn(endpoint: HealthEndpoint, { toldRole }: Connection): "read" | "write" {
  const { member } = endpoint;
  const isReplica = toldRole === undefined
    ? isOnlyReplica(member)
    : member.role === "replica" && toldRole === "replica";
  return isReplica ? "read" : "write";
}

/** Why none of the tiers' endpoints takes a call. */
export function whyNoEndpoint(
  client: RoutingClient,
  tiers: readonly Tier[],
  now: number,
): NoEndpoint {
  if (tiers.length === 0) return { because: "nobody" };
  const members = tiers.flat();
  let soonest = Infinity;
  for (const endpoint of endpointsOf(client, members)) {
    noteWanted(endpoint, now);
    soonest = Math.min(soonest, describeServer(client, endpoint, now).cooldownMs);
  }
  return { because: "circuits", members, retryAfterMs: soonest < Infinity ? soonest : undefined };
}
