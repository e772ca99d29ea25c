/**
 * What follows when a statement on a pinned connection finds its primary replaced, or loses the connection.
 *
 * @module
 */

import { isBarred } from "../model/role-event.ts";
import { beginPrimarySearch } from "../failover/waiting/follow-primary.ts";
import { investigateRefusal } from "../failover/waiting/refused-write.ts";
import { searchPrimary } from "../failover/waiting/find-primary.ts";
import { isRefusing } from "../failover/waiting/primary-availability.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";
import type { HealthEndpoint } from "../health/state.ts";
import {
  AbortedError,
  ConflictError,
  type ErrorFacts,
  type HoldfastError,
  UnavailableError,
} from "../errors.ts";
import { detailsOfError } from "../outcomes/error-details.ts";
import { requestCheck } from "../health/probes/requests.ts";

/** A write was refused as read-only: the endpoint is not the primary, or no longer. Searches the primary. */
export async function findPrimaryAgain(
  scope: SessionScope,
  endpoint: HealthEndpoint,
): Promise<void> {
  const { client } = scope;
  await requestCheck(scope, endpoint);
  if (endpoint.member.role === "primary") await investigateRefusal(scope, endpoint);
  else await searchPrimary(scope);
  if (isRefusing(client, endpoint)) beginPrimarySearch(client, endpoint);
}

/** Whether a failover replaces, or replaced, this primary: what it commits now would be lost. */
export function isReplacedPrimary(client: SessionClient, endpoint: HealthEndpoint): boolean {
  return (client.runningFailover?.from === endpoint && !client.runningFailover.isPlanned) ||
    isBarred(endpoint.member.role);
}

/** The error of a transaction that lost its connection before COMMIT: nothing of it is kept, whether the statement ran or not. */
export function transactionLost(endpoint: HealthEndpoint, error: HoldfastError): HoldfastError {
  const message =
    `${error.message}. The transaction on endpoint "${endpoint.id}" was lost before its ` +
    "commit: nothing was written";
  const facts: ErrorFacts = {
    endpoint: endpoint.id,
    attempts: 1,
    kind: error.kind,
    cause: error.cause,
    ...detailsOfError(error),
  };
  if (error instanceof AbortedError) return new AbortedError(message, facts);
  // After a deadlock MySQL has rolled back the whole transaction: the rest of it cannot run on this connection.
  if (error instanceof ConflictError) {
    return new ConflictError(error.message, error.sqlState, facts);
  }
  return new UnavailableError(message, facts);
}
