/**
 * Tells an outage from a wrong address. Calls wait for a server whose errors look like a restart (`outcomes/restart.ts`), and
 * for one that was reached: by this client, or by another one that shares its store or its connector's `knownAddress`.
 *
 * @module
 */

import type { MissingFacts } from "../../call/state.ts";
import { POLL_MS } from "../../time/poll-pause.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { isInLongOutage } from "../../health/long-outage.ts";
import { detailsOfLastError, isLoginError, lastErrorOf } from "../../health/unavailable-reason.ts";
import { isReached } from "../../pool/reached.ts";
import { hasRecordedAnswer } from "../../sharing/shared-state.ts";
import { answeredAt } from "../../topology/last-answer.ts";
import { RECOVERY, waitEndsAt } from "../rules/wait-policies.ts";
import type { FailoverClient, FailoverOperation } from "../state.ts";
import { describeLongOutages } from "./needed-endpoints.ts";
import { awaitStore, requestRecord } from "../../sharing/await-store.ts";

/** Whether a database is taken to be at the endpoint's address. */
export function isExpected(
  { sharedState, settings }: FailoverClient,
  endpoint: HealthEndpoint,
): boolean {
  // A late replica has reported its position, although it has served no call.
  if (answeredAt(endpoint) > -Infinity || endpoint.positions.size > 0 || isReached(endpoint)) {
    return true;
  }
  // Neither a restart nor another client's answer shows that this client's password is right.
  if (isLoginError(lastErrorOf(endpoint))) return false;
  return endpoint.hasSeemedToRestart || settings.knownAddress?.hasAnswered === true ||
    (sharedState !== undefined && hasRecordedAnswer(sharedState, endpoint.id));
}

/** Whether the endpoint's failures may as well come from a wrong port or a firewall. */
export function isUnheardOf({ sharedState }: FailoverClient, endpoint: HealthEndpoint): boolean {
  return answeredAt(endpoint) === -Infinity && !isReached(endpoint) &&
    detailsOfLastError(lastErrorOf(endpoint)).networkCode !== undefined &&
    !(sharedState && hasRecordedAnswer(sharedState, endpoint.id));
}

export const CHECK_ADDRESS =
  "No server has answered there yet: unless it is restarting, check the host, the port and the firewall";

/** Whether a failure of the endpoint would count as an outage, through which calls wait. */
export function mayWaitAfterFailure(client: FailoverClient, endpoint: HealthEndpoint): boolean {
  return client.waitQueue.limits.waitsForRecovery && isExpected(client, endpoint) &&
    !isInLongOutage(client, endpoint);
}

/** Whether calls would wait for an endpoint that fails, if only one had ever been reached. */
function isUnreached(client: FailoverClient): boolean {
  const all = [...client.endpoints.values()];
  const errors = all.flatMap((one) => lastErrorOf(one) ?? []);
  return client.waitQueue.limits.waitsForRecovery && !all.some((one) => isExpected(client, one)) &&
    errors.some(({ kind }) => kind === "unavailable" || kind === "disconnected") &&
    !errors.some(isLoginError);
}

/**
 * For a call that is about to fail: waits for a store that is slower than the call's attempts, and may know the server.
 * `undefined`: there is nothing to wait for.
 *
 * @param afterwards what the call waits for next; without it, the call selects again
 */
export function missingRecordedAnswer(
  client: FailoverClient,
  operation: FailoverOperation,
  afterwards?: () => MissingFacts,
): MissingFacts | undefined {
  const until = Math.min(waitEndsAt(RECOVERY, operation, Infinity), operation.connectBy);
  const isAwaited = (): boolean =>
    operation.now + POLL_MS < until && isUnreached(client) &&
    requestRecord(operation.scope, operation.now);
  return isAwaited() ? awaitStore(operation, POLL_MS, isAwaited, afterwards) : undefined;
}

/** A sentence for the error of a call that no endpoint has served: that it has waited, or why it has not. */
export function describeWait(client: FailoverClient, operation: FailoverOperation): string {
  const { waitedMs } = operation;
  if (waitedMs > 0) {
    const advice = [...client.endpoints.values()].every((one) => isUnheardOf(client, one))
      ? `. ${CHECK_ADDRESS}`
      : "";
    return `. The call waited ${Math.round(waitedMs)} ms for a server in vain${advice}`;
  }
  const outages = describeLongOutages(client, operation);
  if (outages !== "") return `. The call did not wait, because ${outages}`;
  if (client.waitQueue.limits.expectsFailover || !isUnreached(client)) return "";
  return ". The call did not wait, because no server is known to have answered there: check the address, or set " +
    "buffer: {} to wait anyway";
}
