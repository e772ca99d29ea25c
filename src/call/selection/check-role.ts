/**
 * A call checks the role of a presumed primary (`topology/presumed-primary.ts`), in its own request where the connector can
 * do that.
 *
 * @module
 */

import { reportOvertaken } from "../../health/record-attempt.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import type { Failure } from "../../model/failure.ts";
import type { PositionCheck } from "../../model/replication-position.ts";
import { clientFailure, isClientFailure } from "../../pool/pool-failure.ts";
import {
  isManaged,
  isPresumed,
  notePresumptionUnconfirmed,
  withdrawPresumption,
} from "../../topology/presumed-primary.ts";
import { updateTopology } from "../../topology/update-topology.ts";
import { remainingMs } from "../operation.ts";
import type { CallClient, MissingFacts, Operation } from "../state.ts";
import { isWriteVerb } from "../../statement/keywords.ts";
import { describeServer } from "../../health/server-description.ts";
import { endedEarly, failUnsent } from "./await-facts.ts";
import { requestAsCaller, requestCheck } from "../../health/probes/requests.ts";
import { awaitsCaller, checkAsCaller } from "../../health/probes/caller-check.ts";
import type { NoEndpoint } from "../../routing/select-endpoint.ts";
import { endpointsOf } from "../../topology/find-endpoints.ts";
import { NO_ROLE, seekPrimary } from "./seek-primary.ts";
import { endRoleDoubt } from "../../topology/role-check.ts";

const UNCONFIRMED = "ROLE_UNCONFIRMED";

/** The roles that have to be known before the call is sent there, unless its own request can ask. */
export function missingRole(
  endpoint: HealthEndpoint,
  operation: Operation,
): MissingFacts | undefined {
  const { scope: { client }, work, preference, pinnedConnection, now } = operation;
  const isRead = work === "read" && !pinnedConnection?.lease;
  if (isRead && describeServer(client, endpoint, now).reasons.includes("unverified")) {
    return askRole(endpoint, operation, "it may be an old primary");
  }
  operation.checksRoleOf &&= undefined;
  if (isPresumed(endpoint) && dependsOnRole(operation)) {
    if (endpoint.presumption === "askFirst" || !mayFollowQuestion(operation)) {
      return askRole(endpoint, operation, NO_ROLE, withdrawPresumption);
    }
    operation.checksRoleOf = endpoint;
  }
  const isSecondChoice = preference.mode === "primaryPreferred" &&
    endpoint.member.role !== "primary";
  return isRead && isSecondChoice ? seekPrimary(operation) : undefined;
}

/** If the endpoint fails its check, the attempt brings the error. */
function askRole(
  endpoint: HealthEndpoint,
  operation: Operation,
  doubt: string,
  afterwards?: (client: CallClient) => void,
): MissingFacts {
  const { scope, now, deadlineAt } = operation;
  return {
    lacks: "role",
    limitMs: deadlineAt - now,
    request: () => requestCheck(scope, endpoint),
    review(end): undefined {
      if (end !== "done") failUnsent(endpoint, operation, endedEarly(operation, end, doubt));
      endRoleDoubt(endpoint);
      afterwards?.(scope.client);
    },
  };
}

/** Whether a replica could answer the call, but must not. A lone one serves what it would serve a bare driver. */
export function dependsOnRole(operation: Operation): boolean {
  const { scope: { client }, work, preference, bookmark, pinnedConnection } = operation;
  if (pinnedConnection?.lease || changesRows(operation)) return false;
  const isLone = client.endpoints.size === 1;
  if (work === "write") return !isLone;
  if (bookmark || preference.maxLagMs !== undefined) return true;
  if (preference.mode === "primaryPreferred") return !isLone;
  return preference.mode === "primary" &&
    !(isLone && preference.source === "client");
}

/** Whether every replica refuses the call. */
function changesRows({ batch, statement, pinnedConnection }: Operation): boolean {
  return !pinnedConnection?.isOpening &&
    (batch?.statements ?? [statement]).some((
      { classification: { intent, queryType, statements } },
    ) => intent === "write" && statements === 1 && isWriteVerb(queryType));
}

/** A query in front changes nothing for a query or a BEGIN. Others may not run in a transaction, or after its snapshot. */
export function mayFollowQuestion(operation: Operation): boolean {
  const { batch, statement, pinnedConnection, isScript, transfer } = operation;
  if (pinnedConnection?.isOpening || isScript || transfer || batch?.request) return false;
  return (batch?.statements ?? [statement]).every(({ classification: { queryType, statements } }) =>
    statements === 1 && (queryType === "select" || queryType === "transaction")
  );
}

/** The question that goes with the call: a server's position comes with its role. `first` judges the same answer. */
export function roleQuestion(
  client: CallClient,
  endpoint: HealthEndpoint,
  first: PositionCheck | undefined,
): PositionCheck {
  const { id } = endpoint;
  const decline = (): Failure => {
    notePresumptionUnconfirmed(endpoint);
    return clientFailure(UNCONFIRMED, `Endpoint "${id}" is not known to be the primary`);
  };
  return {
    position: 0n,
    withinMs: 0,
    decline,
    judge(place) {
      const failure = first?.judge(place);
      if (failure) return failure;
      if (place) updateTopology(client, { type: "announced", id, role: place.role });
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
    updateTopology(client, { type: "announced", id: endpoint.id, role: "primary" });
  }
}

/**
 * Where each call brings its own credentials, a role may be unknown, or a circuit still open, only because a health check or
 * another caller had no valid ones. The call then asks itself, once. `undefined`: there is nothing to ask.
 */
export function askAsCaller(operation: Operation, nowhere: NoEndpoint): MissingFacts | undefined {
  const { scope, scope: { client }, now } = operation;
  const unknown = [...client.endpoints.values()].filter((endpoint) =>
    endpoint.lacksCredentials && endpoint.member.role === "unknown"
  );
  const out = nowhere.because === "circuits" && nowhere.retryAfterMs !== undefined
    ? endpointsOf(client, nowhere.members)
    : [];
  const unchecked = out.filter((endpoint) => awaitsCaller(client, endpoint));
  if (unknown.length + unchecked.length === 0 || operation.hasAskedRoles) return undefined;
  operation.hasAskedRoles = true;
  const request = (): Promise<unknown> =>
    unknown.length > 0
      ? requestAsCaller(scope, unknown)
      : Promise.all(unchecked.map((endpoint) => checkAsCaller(scope, endpoint)));
  return { lacks: "role", limitMs: remainingMs(operation, now), request };
}
