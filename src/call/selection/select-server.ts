/**
 * Server selection for one attempt (MongoDB): returns a server, or the facts that it lacks and a time limit. It never waits.
 *
 * @module
 */

import { type NoEndpoint, selectEndpoint } from "../../routing/select-endpoint.ts";
import type { CallClient, Fact, MissingFacts, Operation } from "../state.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { missingMeasurements } from "./measurements.ts";
import { askAsCaller, dependsOnRole, missingRole } from "./check-role.ts";
import { missingComparison, missingForTags } from "./compare-database.ts";
import { missingConfirmation } from "./confirm-primary.ts";
import { reportOvertaken } from "../../health/record-attempt.ts";
import { closedUnderway } from "../prepare-operation.ts";
import { noEndpointError } from "../to-error.ts";
import { requestRoleCheck } from "../../topology/role-check.ts";
import {
  isPresumed,
  presumePrimary,
  withdrawPresumption,
} from "../../topology/presumed-primary.ts";

/** What the call did last: nothing, an attempt, or a wait for those facts. */
export type LastStep = "start" | "attempt" | Fact;

/** Throws if no server can take the call, and there is nothing to wait for. */
export function selectServer(
  client: CallClient,
  operation: Operation,
  after: LastStep,
): HealthEndpoint | MissingFacts {
  const { hooks, topology } = client;
  let missing = after === "start" ? hooks.begin?.(operation.scope, operation) : undefined;
  if (missing) return missing;
  const isFirst = after === "start" || after === "sharedState";
  if (isFirst && topology.epoch === 0) presumeFor(client, operation);

  missing = operation.preference.tags.length > 0 ? missingForTags(client, operation) : undefined;
  if (missing) return missing;

  // A read does without the measurements that have not come in their time.
  if (after !== "measurements") {
    missing = hooks.beforeSelection?.(client, operation) ?? missingMeasurements(client, operation);
    if (missing) return missing;
  }

  const chosen = selectEndpoint(client, operation);
  if ("because" in chosen) return withoutEndpoint(client, operation, chosen);

  missing = hooks.checkRecord?.(chosen, operation) ??
    (chosen.isUncompared ? missingComparison(chosen, operation) : undefined) ??
    missingRole(chosen, operation) ??
    missingConfirmation(chosen, operation) ??
    (operation.bookmark?.check ? hooks.checkBookmark?.(chosen, operation) : undefined);
  // A call that waits gives its half-open trial back.
  if (missing) reportOvertaken(client, chosen, operation.circuitRound);
  return missing ?? chosen;
}

function withoutEndpoint(
  client: CallClient,
  operation: Operation,
  nowhere: NoEndpoint,
): HealthEndpoint | MissingFacts {
  if (nowhere.because === "nobody" && withdrawPresumption(client)) {
    return selectServer(client, operation, "role");
  }
  const missing = askAsCaller(operation, nowhere) ??
    client.hooks.nowhere(client, operation, nowhere);
  if (missing) return missing;
  throw client.closed ? closedUnderway(operation) : noEndpointError(client, operation, nowhere);
}

/** Presumes a primary for a call that would go there first. */
function presumeFor(client: CallClient, operation: Operation): void {
  const { scope, work, preference: { mode } } = operation;
  if (client.topology.members[0]?.role === "primary") {
    const [first] = scope.isRequest ? client.endpoints.values() : [];
    // The next login brings the report that the first read did without.
    if (first?.connector.runsSteps === true && isPresumed(first)) requestRoleCheck(first);
    return;
  }
  const isFirstChoice = work === "write" || mode.startsWith("primary") ||
    (client.endpoints.size === 1 && mode !== "secondary");
  const isFirstRead = scope.isRequest && work === "read" && !operation.mayWrite &&
    !operation.pinnedConnection && !client.hooks.checkRecord && !dependsOnRole(operation);
  if (isFirstChoice) presumePrimary(client, isFirstRead);
}
