/**
 * Server selection (MongoDB): the endpoint for the next attempt of a call. The read preference gives tiers of endpoints
 * (`rules/route.ts`), circuit breaker and health remove some (`eligible.ts`), and load balancing picks one of the rest.
 *
 * @module
 */

import { at, cooldownMs } from "../health/rules/circuit-breaker.ts";
import { UsageError } from "../errors.ts";
import type { Role } from "../model/endpoint.ts";
import { generationOf, isOnlyReplica } from "../model/topology.ts";
import type { Connection } from "../ports/connector.ts";
import type { Tier } from "./rules/route.ts";
import {
  ALLOW_DOWN,
  ALLOW_TRIED,
  eligible,
  isEligible,
  isFenced,
  mayServe,
  type SelectionFilter,
  UNSUSPECTED,
  UNTRIED,
  UNTRIED_AND_EVEN,
} from "./eligible.ts";
import { sweepIfDue } from "../health/outlier-detection.ts";
import { lacksLag, takesLoneReplica, tiersFor } from "./selection-cache.ts";
import { takeTrial } from "../health/record-attempt.ts";
import { isMonitored, probesByClock } from "../health/probes/is-monitored.ts";
import type { RoutingClient, RoutingOperation } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { isSuspect, isUnverified } from "../health/suspicion.ts";
import { isPresumed } from "../topology/presumed-primary.ts";
import { endpointsOf } from "../topology/find-endpoints.ts";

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
  const chosen = dueTrial(client, tiers, operation) ?? pickPreferred(client, tiers, operation);
  if (chosen === undefined) return whyNoEndpoint(client, tiers, operation.now);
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
  const takesOldRows = operation.bookmark === undefined &&
    operation.preference.maxLagMs === undefined;
  const unfit = [...client.endpoints.values()]
    .filter((one) =>
      isUnverified(one) || (isPresumed(one) && !takesOldRows) ||
      (callsUnknown === true && !isOnlyReplica(one.member))
    ).map(({ id }) => id);
  const others = { ...operation, tried: [...operation.tried, ...unfit] };
  const chosen = pick(
    client,
    tiersFor(client, operation),
    others,
    outlierFilter(client, operation) ?? UNTRIED,
  );
  if (chosen === undefined || (!isSilent && operation.scope.poolOf(chosen).permits.waiting > 0)) {
    return undefined;
  }
  noteChosen(client, chosen, operation);
  return chosen;
}

/** Whether there is another endpoint that the call may use and has not tried. */
export function elsewhere(client: RoutingClient, operation: RoutingOperation): boolean {
  return tiersFor(client, operation).some((tier) =>
    tier.some((member) => mayServe(client, member, operation, UNTRIED))
  );
}

/** Whether one of those is as good for the read as `endpoint`, and neither suspect nor the primary. */
export function hasPeer(
  client: RoutingClient,
  endpoint: HealthEndpoint,
  operation: RoutingOperation,
): boolean {
  for (const tier of tiersFor(client, operation)) {
    for (const member of tier) {
      if (member.role !== "primary" && mayServe(client, member, operation, UNSUSPECTED)) {
        return true;
      }
    }
    if (tier.includes(endpoint.member)) break;
  }
  return false;
}

/** Whether the endpoint's circuit was opened, or isolated, after the present attempt began. */
export function hasOpenedSince({ circuit }: HealthEndpoint, operation: RoutingOperation): boolean {
  return circuit.phase !== "closed" && circuit.round !== operation.circuitRound;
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
  told: Role | undefined,
): "unavailable" | "readOnly" | undefined {
  if (isFenced(client, endpoint)) return "unavailable";
  if (hasOpenedSince(endpoint, operation)) return "unavailable";
  if (operation.work === "read" && operation.preference.mode !== "primary") {
    const { member } = endpoint;
    // Its role or its replication lag may have changed during the wait.
    const mayStillRead = !lacksLag(client, operation, member) &&
      tiersFor(client, operation).some((tier) => tier.includes(member));
    return mayStillRead ? undefined : "unavailable";
  }
  if (told !== "replica" && mayStillBePrimary(client, endpoint, operation)) return undefined;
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

/**
 * Where no health checks run between requests, a read is the half-open trial that brings an endpoint back. Balancing would
 * hardly ever choose it: its failures make it look slow. If the trial fails, the read goes to another endpoint. Where
 * health checks run, they are the trial, and no caller waits for an endpoint that is down.
 */
function dueTrial(
  client: RoutingClient,
  tiers: readonly Tier[],
  operation: RoutingOperation,
): HealthEndpoint | undefined {
  if (operation.safety !== "read" || operation.attempts > 0) return undefined;
  if (client.sleepers === 0 && probesByClock(client)) return undefined;
  for (const tier of tiers) {
    for (const member of tier) {
      const endpoint = client.endpoints.get(member.endpoint.id);
      if (
        endpoint === undefined || endpoint.circuit.phase === "closed" ||
        isMonitored(client, endpoint)
      ) {
        continue;
      }
      if (isEligible(client, member, operation.now)) return endpoint;
    }
  }
  return undefined;
}

/**
 * Prefers an endpoint that the call has not tried, and among those one that is not ejected as an outlier. Both are only
 * preferences: the last endpoint that is left gets the call in any case.
 */
export function pickPreferred(
  client: RoutingClient,
  tiers: readonly Tier[],
  operation: RoutingOperation,
): HealthEndpoint | undefined {
  const filter = outlierFilter(client, operation);
  const notEjected = filter && pick(client, tiers, operation, filter);
  const untried = notEjected ?? pick(client, tiers, operation, UNTRIED);
  if (untried !== undefined && operation.work === "read" && isSuspect(client, untried)) {
    return pick(client, tiers, operation, UNSUSPECTED) ?? untried;
  }
  return untried ?? pick(client, tiers, operation, ALLOW_TRIED) ??
    pick(client, tiers, operation, ALLOW_DOWN);
}

/** Leaves out ejected outliers. `undefined`: for writes, and when the panic threshold is reached (Envoy). */
function outlierFilter(
  { ejections, panic }: RoutingClient,
  { work }: RoutingOperation,
): SelectionFilter | undefined {
  return ejections > 0 && !panic && work === "read" ? UNTRIED_AND_EVEN : undefined;
}

function pick(
  client: RoutingClient,
  tiers: readonly Tier[],
  operation: RoutingOperation,
  passesOver: SelectionFilter,
): HealthEndpoint | undefined {
  const { now } = operation;
  for (const tier of tiers) {
    const candidates = eligible(client, tier, operation, passesOver);
    if (candidates.length === 0) continue;
    const { preselected } = operation;
    if (preselected !== undefined && candidates.includes(preselected.member)) return preselected;
    client.draw.now = now;
    const member = client.settings.balance(candidates, client.draw);
    client.draw.turn++;
    if (!candidates.includes(member)) {
      throw new UsageError("The balance function has to return one of the candidates it is given");
    }
    return client.endpoints.get(member.endpoint.id);
  }
  return undefined;
}

/** Takes a half-open circuit's trial, and notes the round that the attempt belongs to. */
function noteChosen(
  client: RoutingClient,
  endpoint: HealthEndpoint,
  operation: RoutingOperation,
): void {
  endpoint.wantedAt = operation.now;
  const { circuit } = endpoint;
  if (circuit.phase !== "closed" && at(circuit, operation.now).phase === "halfOpen") {
    takeTrial(client, endpoint);
  }
  operation.circuitRound = endpoint.circuit.round;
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
    // A call needs it: a database that was left to sleep is probed again.
    endpoint.wantedAt = now;
    soonest = Math.min(soonest, cooldownMs(endpoint.circuit, now));
  }
  return { because: "circuits", members, retryAfterMs: soonest < Infinity ? soonest : undefined };
}
