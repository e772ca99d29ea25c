/**
 * The wait of one call in the wait queue, and the error if it ends in vain.
 *
 * @module
 */

import { DeadlineError, type ErrorFacts, NoPrimaryError, UnavailableError } from "../../errors.ts";
import type { WaitEnd } from "../../async/wait.ts";
import { factsOf, throwIfEnded } from "../../call/prepare-operation.ts";
import { retryLogin } from "../../call/retry/decide-retry.ts";
import { describeEndpoints, noEndpointError } from "../../call/to-error.ts";
import { whyNoEndpoint } from "../../routing/select-endpoint.ts";
import { tiersFor } from "../../routing/selection-cache.ts";
import { endsAt } from "../rules/buffering.ts";
import { waitEndsAt } from "../rules/wait-policies.ts";
import { connectDuringSearch, searchPrimary } from "./find-primary.ts";
import { hasOnlyLongOutages } from "./needed-endpoints.ts";
import { hasAnswered, refusingPrimary, unheardEndpoint } from "./primary-availability.ts";
import { pollQueue } from "./poll-queue.ts";
import { ensureRounds } from "./probe-rounds.ts";
import {
  admitToPrimary,
  admitWaiting,
  isCounted,
  joinQueue,
  leaveQueue,
  returnTicket,
} from "./wait-queue.ts";
import type { FailoverClient, FailoverOperation, Wait, WaitingCall } from "../state.ts";
import type { FailedAttempt, MissingFacts } from "../../call/state.ts";
import { mayRunAgain, waitAfterFailure } from "./choose-policy.ts";
import { missingRecordedAnswer } from "./reached.ts";

/**
 * Puts the call into the queue, until it may select an endpoint again. `cause` makes the error where the policy fails with
 * its cause. `undefined`: the call cannot wait. Throws if the queue is full.
 */
export function missingEndpoint(
  client: FailoverClient,
  operation: FailoverOperation,
  how: Wait | undefined,
  cause: () => Error = () => whyUnserved(client, operation),
): MissingFacts | undefined {
  if (!how || operation.pinnedConnection?.lease) return undefined;
  const { waitQueue } = client;
  const { policy, needsPrimary } = how;
  const { ticket } = operation;
  operation.ticket = undefined;
  if (ticket) returnTicket(client, ticket, "unanswered");
  const { buffer, limits } = waitQueue;
  const until = Math.min(
    waitEndsAt(policy, operation, limits.windowMs),
    needsPrimary && buffer.phase === "buffering" ? endsAt(buffer, limits) : Infinity,
  );
  if (!(operation.now < until) || (client.closed && policy.failsWith === "cause")) return undefined;
  if (operation.attempts === 0) waitQueue.untriedAt = operation.now;
  const call = joinQueue(client, operation, how, Math.min(until, operation.connectBy));
  if (call) return waitInQueue(client, call, cause);
  if (policy.failsWith === "cause") return undefined;
  throw new NoPrimaryError(
    "There is no primary, and the queue is full: raise buffer.maxWrites or buffer.maxBytes",
    "full",
    { ...factsOf(operation), retryAfterMs: limits.windowMs },
  );
}

/** What a call waits for after a failed attempt, in place of a retry or its error. */
export function missingAfterFailure(
  client: FailoverClient,
  operation: FailoverOperation,
  failed: FailedAttempt,
): MissingFacts | undefined {
  const join = (): MissingFacts | undefined =>
    missingEndpoint(client, operation, waitAfterFailure(client, operation, failed), failed.toError);
  const missing = join();
  if (missing || !failed.isLast || !mayRunAgain(client, operation, failed)) return missing;
  return missingRecordedAnswer(client, operation, () => {
    const next = join();
    if (!next) throw failed.toError();
    return next;
  });
}

function waitInQueue(
  client: FailoverClient,
  call: WaitingCall,
  cause: () => Error,
): MissingFacts {
  const { operation, policy } = call;
  const { runningFailover, requestWatchdog } = client;
  if (policy.awaits === "endpoint") ensureRounds(client);
  else if (!runningFailover) {
    connectDuringSearch(operation.scope);
    void searchPrimary(operation.scope);
  }
  // A failover that fails may leave the old primary in place, which no event reports.
  if (!requestWatchdog) {
    void runningFailover?.over.then(() => {
      if (call.state === "waiting") (call.needsPrimary ? admitToPrimary : admitWaiting)(client);
    });
  }
  if (call.needsPrimary) admitToPrimary(client);
  const since = operation.now;
  const review = (end: WaitEnd): Promise<void> | undefined => {
    if (isCounted(policy)) operation.waitedMs += operation.now - since;
    return leave(client, call, end, cause);
  };
  if (requestWatchdog) return pollQueue(client, call, review);
  const limitMs = Math.max(0, call.until - client.runtime.clock.now());
  const isOver = call.state !== "waiting" || limitMs === 0;
  const woken = isOver ? Promise.resolve() : new Promise<void>((wake) => call.wake = wake);
  // The call takes the connection of the probe that has admitted it. Otherwise it would log in.
  const request = () => woken.then(() => operation.scope.pending.connectionsReturned);
  return { lacks: "endpoint", limitMs, request, review };
}

/** Throws unless the call was admitted. Returns the pause before another search, if one follows. */
function leave(
  client: FailoverClient,
  call: WaitingCall,
  end: WaitEnd,
  cause: () => Error,
): Promise<void> | undefined {
  const { operation, policy } = call;
  leaveQueue(client, call);
  throwIfEnded(operation, end, "while the call waited for an endpoint");
  if (call.state !== "admitted" || operation.now >= operation.deadlineAt) {
    if (isCounted(policy)) client.waitQueue.counts.expired++;
    if (call.until === operation.connectBy) throw connectTimeoutError(cause());
    throw policy.failsWith === "cause" ? cause() : noPrimaryError(client, call);
  }
  // The search has just asked them.
  if (policy.awaits === "search" && hasOnlyLongOutages(client, operation)) throw cause();
  // What the call has found out is from before the change that it waited for.
  operation.tried = operation.tried.filter((id) => {
    const endpoint = client.endpoints.get(id);
    return endpoint !== undefined && !hasAnswered(client, endpoint);
  });
  if (policy.awaits === "endpoint") return undefined;
  const unheard = unheardEndpoint(client);
  const retry = unheard ? retryLogin(unheard, operation) : undefined;
  operation.searched = !retry;
  operation.laggingReplicas = [];
  return retry;
}

function whyUnserved(client: FailoverClient, operation: FailoverOperation): Error {
  const nowhere = whyNoEndpoint(client, tiersFor(client, operation), operation.now);
  return noEndpointError(client, operation, nowhere);
}

function noPrimaryError(client: FailoverClient, { operation, until }: WaitingCall): Error {
  const refusing = refusingPrimary(client);
  const what = refusing === undefined
    ? "No primary was found"
    : `Endpoint "${refusing.id}" is the primary, but refuses writes (default_transaction_read_only is on for its ` +
      "whole server), and no other one was found";
  const known = `; endpoints: ${describeEndpoints(client)}`;
  const facts = factsOf(operation);
  if (Math.max(until, operation.now) >= operation.deadlineAt) {
    const message = `${what} within ${Math.round(operation.timeoutMs)} ms${known}`;
    return new DeadlineError(message, operation.timeoutMs, facts);
  }
  const { windowMs, minBetweenMs } = client.waitQueue.limits;
  return new NoPrimaryError(
    `${what} within the ${windowMs} ms that a call may wait for one (buffer.windowMs)${known}`,
    "window",
    { ...facts, retryAfterMs: minBetweenMs },
  );
}

/** The error when the connect timeout of another driver expires. It has the message of `pg`, and the code of the last failure. */
function connectTimeoutError(cause: ErrorFacts & { readonly message: string }): Error {
  return new UnavailableError(`timeout exceeded when trying to connect: ${cause.message}`, {
    ...cause,
    cause,
    kind: "unavailable",
    networkCode: cause.networkCode ?? "CONNECT_TIMEOUT",
  });
}
