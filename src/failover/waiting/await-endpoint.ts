/**
 * The wait of one call in the wait queue, and the error if it ends in vain.
 *
 * @module
 */

import { DeadlineError, type ErrorFacts, NoPrimaryError, UnavailableError } from "../../errors.ts";
import { wait, type WaitEnd } from "../../async/wait.ts";
import { factsOf, throwIfEnded } from "../../call/prepare-operation.ts";
import { retryLogin } from "../../call/retry/decide-retry.ts";
import { describeEndpoints, noEndpointError } from "../../call/to-error.ts";
import { POLL_MS } from "../../health/probes/cross-request-probe.ts";
import { whyNoEndpoint } from "../../routing/select-endpoint.ts";
import { tiersFor } from "../../routing/selection-cache.ts";
import { endsAt } from "../rules/buffering.ts";
import { DISCOVERY, waitEndsAt } from "../rules/wait-policies.ts";
import { connectDuringSearch, searchPrimary } from "./find-primary.ts";
import { hasAnswered, refusingPrimary, unheardEndpoint } from "./primary-availability.ts";
import { ensureRounds, runRoundIfDue } from "./probe-rounds.ts";
import {
  admitToPrimary,
  admitWaiting,
  isCounted,
  joinQueue,
  leaveQueue,
  returnTicket,
} from "./wait-queue.ts";
import type { FailoverClient, FailoverOperation, Wait, WaitingCall } from "../state.ts";

/** Requests share no promise, so each reads the queue. After this many in it, the next as many do so less often (our choice). */
const EAGER_REQUESTS = 100;

/**
 * Waits until the call may select an endpoint again. Rejects when its time is over, its signal fires or the client is
 * closed; `cause` makes the error where the policy fails with its cause. `undefined`: the call cannot wait.
 */
export function awaitEndpoint(
  client: FailoverClient,
  operation: FailoverOperation,
  how: Wait | undefined,
  cause: () => Error = () => whyUnserved(client, operation),
): Promise<void> | undefined {
  if (how === undefined || operation.pinnedConnection?.lease !== undefined) return undefined;
  const { waitQueue } = client;
  const { policy, needsPrimary } = how;
  const { ticket } = operation;
  operation.ticket = undefined;
  if (ticket !== undefined) returnTicket(client, ticket, "unanswered");
  const { buffer, limits } = waitQueue;
  const until = Math.min(
    waitEndsAt(policy, operation, limits.windowMs),
    needsPrimary && buffer.phase === "buffering" ? endsAt(buffer, limits) : Infinity,
  );
  if (!(operation.now < until) || (client.closed && policy.failsWith === "cause")) return undefined;
  if (operation.attempts === 0) waitQueue.untriedAt = operation.now;
  const call = joinQueue(client, operation, how, Math.min(until, operation.connectBy));
  if (call !== undefined) return waitInQueue(client, call, cause);
  if (policy.failsWith === "cause") return undefined;
  return Promise.reject(
    new NoPrimaryError(
      `There is no primary at present, and ${waitQueue.waiting} calls already wait for one: no more may ` +
        "(buffer.maxWrites, buffer.maxBytes)",
      "full",
      { ...factsOf(operation), retryAfterMs: limits.windowMs },
    ),
  );
}

async function waitInQueue(
  client: FailoverClient,
  call: WaitingCall,
  cause: () => Error,
): Promise<void> {
  const { operation, policy } = call;
  const { runningFailover, requestWatchdog } = client;
  if (policy !== DISCOVERY) ensureRounds(client);
  else if (runningFailover === undefined) {
    connectDuringSearch(operation.scope);
    void searchPrimary(operation.scope);
  }
  // A failover that fails may leave the old primary in place, which no event reports.
  if (requestWatchdog === undefined) {
    void runningFailover?.over.then(() => {
      if (call.state === "waiting") (call.needsPrimary ? admitToPrimary : admitWaiting)(client);
    });
  }
  if (call.needsPrimary) admitToPrimary(client);
  const end = await (requestWatchdog === undefined ? beWoken(client, call) : poll(client, call));
  leaveQueue(client, call);
  operation.now = client.runtime.clock.now();
  throwIfEnded(operation, end, "while the call waited for an endpoint");
  if (call.state !== "admitted" || operation.now >= operation.deadlineAt) {
    if (isCounted(policy)) client.waitQueue.counts.expired++;
    if (call.until === operation.connectBy) throw connectTimeoutError(cause());
    throw policy.failsWith === "cause" ? cause() : noPrimaryError(client, call);
  }
  // What the call has found out is from before the change that it waited for.
  operation.tried = operation.tried.filter((id) => {
    const endpoint = client.endpoints.get(id);
    return endpoint !== undefined && !hasAnswered(client, endpoint);
  });
  if (policy === DISCOVERY) {
    const unheard = unheardEndpoint(client);
    const retry = unheard && retryLogin(unheard, operation);
    operation.searched = retry === undefined;
    operation.laggingReplicas = [];
    if (retry !== undefined) await retry;
  }
}

async function beWoken(client: FailoverClient, call: WaitingCall): Promise<WaitEnd> {
  const { abortListeners } = client.waitQueue;
  const { scope, signal } = call.operation;
  const woken = new Promise<void>((resolve) => call.wake = resolve);
  const listener = { abort: () => leaveQueue(client, call) };
  if (signal?.aborted === true) return "aborted";
  if (call.state !== "waiting") call.wake?.();
  if (signal !== undefined) abortListeners.add(signal, listener);
  const end = await wait(scope, undefined, leftMs(client, call), woken);
  if (signal !== undefined) abortListeners.delete(signal, listener);
  return end;
}

async function poll(client: FailoverClient, call: WaitingCall): Promise<WaitEnd> {
  const { scope, signal } = call.operation;
  const pauseMs = POLL_MS * Math.max(1, Math.ceil(client.waitQueue.waiting / EAGER_REQUESTS));
  for (;;) {
    runRoundIfDue(client, call);
    if (call.state !== "waiting") return "done";
    const left = leftMs(client, call);
    if (left === 0) return "late";
    const end = await wait(scope, signal, Math.min(pauseMs, left), scope.pending.primarySearch);
    if (end === "aborted" || end === "closed") return end;
    client.requestWatchdog?.sweep(client.runtime.clock.now());
  }
}

function leftMs({ runtime }: FailoverClient, { until }: WaitingCall): number {
  return Math.max(0, until - runtime.clock.now());
}

function whyUnserved(client: FailoverClient, operation: FailoverOperation): Error {
  const nowhere = whyNoEndpoint(client, tiersFor(client, operation), operation.now);
  return noEndpointError(client, operation, nowhere);
}

/** With the words of `pg`, and the code of the last failure. */
function connectTimeoutError(cause: ErrorFacts & { readonly message: string }): Error {
  return new UnavailableError(`timeout exceeded when trying to connect: ${cause.message}`, {
    ...cause,
    cause,
    kind: "unavailable",
    networkCode: cause.networkCode ?? "CONNECT_TIMEOUT",
  });
}

function noPrimaryError(client: FailoverClient, { operation, until }: WaitingCall): Error {
  const refusing = refusingPrimary(client);
  const what = refusing === undefined
    ? "No primary was found"
    : `Endpoint "${refusing.id}" is the primary, but refuses writes (default_transaction_read_only is on for its ` +
      "whole server), and no other one was found";
  const known = `; known are ${describeEndpoints(client, client.topology.members)}`;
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
