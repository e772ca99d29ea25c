/**
 * A call for the primary outlasts the cold wait (`cold-start.ts`) if the store is distant. The server that the client
 * takes for the primary may have been replaced, and does not know that itself. So the call is sent when the store has
 * answered or failed, or when all other servers have reported that they are replicas, whichever comes first.
 *
 * @module
 */

import type { MissingFacts } from "../call/state.ts";
import { requestCheck } from "../health/probes/requests.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { rivalsOf } from "../topology/rules/confirmation.ts";
import { reportOf } from "../topology/rules/members.ts";
import { CONFIRMED_MS } from "../topology/rules/primary-contest.ts";
import { POLL_MS, throwAtDeadline } from "./cold-start.ts";
import { awaitsRecord } from "./shared-state.ts";
import type { SharingOperation } from "./state.ts";
import { awaitStore } from "./await-store.ts";

/** For a call whose endpoint was selected. It logs in meanwhile, and selects again afterwards. */
export function missingRecord(
  endpoint: HealthEndpoint,
  operation: SharingOperation,
): MissingFacts | undefined {
  const { scope, work, pinnedConnection, now } = operation;
  if (!awaitsRecord(scope.client, now) || pinnedConnection?.lease) return undefined;
  if (!runsAsPrimary(endpoint) && work !== "write") return undefined;
  const rivals = possiblePrimaries(endpoint, operation);
  if (rivals.length === 0) return undefined;
  void scope.poolOf(endpoint).growTowards(1, "first need");
  for (const rival of rivals) {
    if (!rival.member.absence) scope.keep(requestCheck(scope, rival));
  }
  return awaitStore(operation, POLL_MS, () => {
    throwAtDeadline(operation);
    return awaitsRecord(scope.client, operation.now) &&
      possiblePrimaries(endpoint, operation).length > 0;
  });
}

/** A server that is listed as a replica may have shown at the login that it is a primary. */
function runsAsPrimary({ member, announcedRole }: HealthEndpoint): boolean {
  return member.role === "primary" ||
    (announcedRole === "primary" && member.endpoint.access !== "readOnly");
}

/** The other servers that have not lately reported that they are replicas. One that is down may be the true primary. */
function possiblePrimaries(
  endpoint: HealthEndpoint,
  { scope, now }: SharingOperation,
): HealthEndpoint[] {
  return rivalsOf(endpoint, scope.client.endpoints.values()).filter(({ member }) => {
    const isRecent = now - (member.confirmedAt ?? -Infinity) <= CONFIRMED_MS;
    return !isRecent || member.role === "primary" || reportOf(member).role === "primary";
  });
}
