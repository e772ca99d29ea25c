/**
 * A call checks the role of a presumed primary (`topology/presumed-primary.ts`), in its own request where the connector can
 * do that.
 *
 * @module
 */

import { isUnasked } from "../../topology/first-round.ts";
import { wait } from "../../async/wait.ts";
import { probe } from "../../health/probes/probe.ts";
import { reportOvertaken } from "../../health/record-attempt.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import type { Failure } from "../../model/failure.ts";
import type { PositionCheck } from "../../model/replication-position.ts";
import { clientFailure, isClientFailure } from "../../pool/pool-failure.ts";
import { isManaged, isPresumed, presumePrimary } from "../../topology/presumed-primary.ts";
import { updateTopology } from "../../topology/update-topology.ts";
import { remainingMs } from "../operation.ts";
import type { CallClient, Operation } from "../state.ts";
import { isWriteVerb } from "../../statement/keywords.ts";

const UNCONFIRMED = "ROLE_UNCONFIRMED";

/** Presumes a primary for a call that would go there first. */
export function presumeFor(client: CallClient, { work, preference: { mode } }: Operation): void {
  if (client.topology.epoch > 0 || client.topology.members[0]?.role === "primary") return;
  const isFirstChoice = work === "write" || mode.startsWith("primary") ||
    (client.endpoints.size === 1 && mode !== "secondary");
  if (isFirstChoice) presumePrimary(client);
}

/** Decides how the call checks its endpoint's role. Returns whether a probe has to come before it. */
export function planRoleCheck(endpoint: HealthEndpoint, operation: Operation): boolean {
  operation.checksRoleOf &&= undefined;
  if (!isPresumed(endpoint) || !dependsOnRole(operation)) return false;
  if (endpoint.presumption === "askFirst" || !mayFollowQuestion(operation)) return true;
  operation.checksRoleOf = endpoint;
  return false;
}

/** After a wrong presumption, the endpoints to ask before a read that prefers the primary takes a replica. */
export function stillToAsk(operation: Operation): HealthEndpoint[] | undefined {
  const { scope: { client }, preference, hasAskedRoles } = operation;
  if (preference.mode !== "primaryPreferred" || client.topology.epoch > 0 || hasAskedRoles) {
    return undefined;
  }
  const all = [...client.endpoints.values()];
  if (!all.some(({ presumption, member }) => presumption && member.role === "replica")) {
    return undefined;
  }
  operation.hasAskedRoles = true;
  return all.filter(isUnasked);
}

/** Whether a replica could answer the call, but must not. A lone one serves what it would serve a bare driver. */
function dependsOnRole(operation: Operation): boolean {
  const { scope: { client }, work, preference, bookmark, pinnedConnection } = operation;
  if (pinnedConnection?.lease !== undefined || changesRows(operation)) return false;
  const isLone = client.endpoints.size === 1;
  if (work === "write") return !isLone;
  if (bookmark !== undefined || preference.maxLagMs !== undefined) return true;
  if (preference.mode === "primaryPreferred") return !isLone;
  return preference.mode === "primary" &&
    !(isLone && preference === client.settings.readPreference);
}

/** Whether every replica refuses the call. */
function changesRows({ batch, statement, pinnedConnection }: Operation): boolean {
  return pinnedConnection?.isOpening !== true &&
    (batch?.statements ?? [statement]).some((
      { classification: { intent, queryType, statements } },
    ) => intent === "write" && statements === 1 && isWriteVerb(queryType));
}

/** A query in front changes nothing for a query or a BEGIN. Others may not run in a transaction, or after its snapshot. */
function mayFollowQuestion(operation: Operation): boolean {
  const { batch, statement, pinnedConnection, isScript, transfer } = operation;
  if (pinnedConnection?.isOpening === true || isScript || transfer || batch?.request) return false;
  return (batch?.statements ?? [statement]).every(({ classification: { queryType, statements } }) =>
    statements === 1 && (queryType === "select" || queryType === "transaction")
  );
}

/** The question that goes with the call: a server's position comes with its role. */
export function roleQuestion(client: CallClient, endpoint: HealthEndpoint): PositionCheck {
  const { id } = endpoint;
  const decline = (): Failure => {
    endpoint.presumption = "askFirst";
    return clientFailure(UNCONFIRMED, `Endpoint "${id}" is not known to be the primary`);
  };
  return {
    position: 0n,
    withinMs: 0,
    decline,
    judge(place) {
      if (place !== undefined) updateTopology(client, { type: "told", id, role: place.role });
      return place?.role === "primary" ? undefined : decline();
    },
  };
}

/** Whether the attempt ended at that question. The call then selects again, and neither a failure nor an attempt counts. */
export function endedAtQuestion(
  endpoint: HealthEndpoint,
  operation: Operation,
  thrown: unknown,
): boolean {
  if (!isClientFailure(thrown, UNCONFIRMED)) return false;
  operation.attempts--;
  reportOvertaken(operation.scope.client, endpoint, operation.circuitRound);
  return true;
}

/** A call was answered. If it changed rows, its endpoint needs no other check. */
export function confirmByWrite(endpoint: HealthEndpoint, operation: Operation): void {
  const { client } = operation.scope;
  if (isManaged(client, endpoint) && changesRows(operation)) {
    updateTopology(client, { type: "told", id: endpoint.id, role: "primary" });
  }
}

/** Gives up a presumption that could not be checked, or that leaves a call without an endpoint. Returns whether there was one. */
export function withdrawPresumption(client: CallClient): boolean {
  const id = [...client.endpoints.values()].find(isPresumed)?.id;
  if (id !== undefined) updateTopology(client, { type: "hinted", id, role: "unknown" });
  return id !== undefined;
}

/**
 * Where each call brings its own credentials, a role may be unknown only because another caller had no valid ones. The call
 * then asks itself, once. `undefined`: there is nothing to ask. Never rejects.
 */
export function askAsCaller(operation: Operation): Promise<unknown> | undefined {
  const { scope, scope: { client, pending: { probes } }, signal } = operation;
  const unknown = [...client.endpoints.values()].filter((endpoint) =>
    endpoint.lacksCredentials === true && endpoint.member.role === "unknown"
  );
  if (unknown.length === 0 || operation.hasAskedRoles === true) return undefined;
  operation.hasAskedRoles = true;
  const ask = async (): Promise<void> => {
    // A probe under way has the credentials of another caller.
    while (unknown.some((one) => probes.has(one))) await Promise.all(probes.values());
    const rest = unknown.filter((one) => one.lacksCredentials);
    await Promise.all(rest.map((one) => probe(scope, one)));
  };
  const { clock } = client.runtime;
  return wait(scope, signal, remainingMs(operation, clock.now()), ask())
    .then(() => operation.now = clock.now());
}
