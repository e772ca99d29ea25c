/**
 * The wait queue: every call that no endpoint can take waits here, and is admitted when one can. The queue is plain data
 * except for `wake`, because requests on edge platforms share no promise and read the queue instead.
 *
 * @module
 */

import { sizeOf } from "../../call/operation.ts";
import type { AdmissionTicket } from "../../call/state.ts";
import { type BufferingEvent, mayAdmit, notBuffering, stepBuffering } from "../rules/buffering.ts";
import type { WaitPolicy } from "../rules/wait-policies.ts";
import type {
  BufferSettings,
  FailoverClient,
  FailoverOperation,
  Wait,
  WaitingCall,
  WaitQueue,
} from "../state.ts";
import { endpointsFor } from "./needed-endpoints.ts";
import { Queue } from "../../async/queue.ts";
import {
  availablePrimary,
  hasAnswered,
  isAvailable,
  isKnownPrimary,
  primaryPolicy,
  readerFor,
} from "./primary-availability.ts";
import { describeNow } from "../../health/server-description.ts";
import { ROUND_MS } from "../../health/rules/probe-schedule.ts";

/** An empty queue. */
export function createWaitQueue(limits: BufferSettings): WaitQueue {
  return {
    limits,
    buffer: notBuffering,
    forPrimary: new Queue(),
    others: new Queue(),
    waiting: 0,
    bytes: 0,
    tickets: new Set(),
    newPrimaries: new Set(),
    outages: new WeakMap(),
    fullProbes: new WeakMap(),
    overtaking: {},
    roundAt: -Infinity,
    refusedCallers: 0,
    subrequests: { count: 0, inRound: 0, roundAt: -Infinity },
    counts: { admitted: 0, refused: 0, expired: 0, lastPauseMs: 0 },
    searcher: undefined,
    lostPrimary: undefined,
    searchingSince: undefined,
    atBegin: undefined,
    untriedAt: undefined,
    nextRoundTimer: undefined,
  };
}

/** Applies an event to the state of buffering, and reports a buffering that ended. */
export function applyBufferingEvent(client: FailoverClient, event: BufferingEvent): void {
  const { waitQueue } = client;
  const before = waitQueue.buffer;
  const now = client.runtime.clock.now();
  waitQueue.buffer = stepBuffering(before, event, now, waitQueue.limits);
  const { phase } = waitQueue.buffer;
  if (phase === before.phase) return;
  if (phase === "buffering") waitQueue.tickets.clear();
  if (phase === "draining") {
    // Retries, and calls from the pool's queue, have joined after calls that started later.
    waitQueue.forPrimary.sort((a, b) => a.operation.startedAt - b.operation.startedAt);
  }
  if (phase === "idle") reportEnded(client, now - before.since);
}

function reportEnded(client: FailoverClient, elapsedMs: number): void {
  const { waitQueue, requestWatchdog, bus, endpoints } = client;
  const { counts, buffer, atBegin } = waitQueue;
  // Without background timers only waiting calls search for the primary, and none is left.
  if (requestWatchdog) waitQueue.searchingSince = undefined;
  if (!atBegin) return;
  waitQueue.atBegin = undefined;
  counts.lastPauseMs = elapsedMs;
  bus.emit({
    type: "buffer",
    phase: "ended",
    // Calls are also admitted to fail, when no primary is expected any more.
    found: buffer.noneBefore === undefined &&
      [...endpoints.values()].some((one) => isKnownPrimary(one) && hasAnswered(client, one)),
    admitted: counts.admitted - atBegin.admitted,
    refused: counts.refused - atBegin.refused,
    // Calls that still wait will not be admitted.
    expired: counts.expired - atBegin.expired + waitQueue.forPrimary.size,
    elapsedMs,
  });
}

/** Whether calls of this policy count for the queue's limit and in its statistics. */
export function isCounted({ maxMs }: WaitPolicy): boolean {
  return maxMs === "window";
}

/** Adds a call at the end of the queue; `undefined`: the queue is full. */
export function joinQueue(
  client: FailoverClient,
  operation: FailoverOperation,
  { policy, needsPrimary }: Wait,
  until: number,
): WaitingCall | undefined {
  const { waitQueue } = client;
  const { limits, counts } = waitQueue;
  const call: WaitingCall = {
    policy,
    needsPrimary,
    operation,
    // Not in depth: nothing has checked yet that its values do not contain themselves.
    bytes: isCounted(policy) ? sizeOf(operation, 2) : 0,
    inContext: client.runtime.captureContext?.(),
    until,
    state: "waiting",
    wake: undefined,
    onAbandoned: () => leaveQueue(client, call),
  };
  client.requestWatchdog?.sweep(operation.now);
  if (isCounted(policy)) {
    if (waitQueue.waiting >= limits.maxWrites || waitQueue.bytes + call.bytes > limits.maxBytes) {
      counts.refused++;
      return undefined;
    }
    waitQueue.waiting++;
    waitQueue.bytes += call.bytes;
  }
  (needsPrimary ? waitQueue.forPrimary : waitQueue.others).add(call);
  client.requestWatchdog?.add(call, operation.now, operation.scope);
  if (isCounted(policy) && waitQueue.buffer.phase !== "idle" && !waitQueue.atBegin) {
    waitQueue.atBegin = { ...counts };
    client.bus.emit({ type: "buffer", phase: "begun", windowMs: limits.windowMs });
  }
  return call;
}

/** Removes a call that waits no longer. Does nothing to an admitted one. */
export function leaveQueue(client: FailoverClient, call: WaitingCall): void {
  if (call.state !== "waiting") return;
  const { forPrimary, others } = client.waitQueue;
  (call.needsPrimary ? forPrimary : others).delete(call);
  endWait(client, call, "left");
  if (forPrimary.size === 0) applyBufferingEvent(client, "emptied");
}

function endWait(client: FailoverClient, call: WaitingCall, state: "admitted" | "left"): void {
  const { waitQueue } = client;
  call.state = state;
  client.requestWatchdog?.remove(call);
  if (waitQueue.searcher === call) waitQueue.searcher = undefined;
  if (isCounted(call.policy)) {
    waitQueue.waiting--;
    waitQueue.bytes -= call.bytes;
    if (state === "admitted") waitQueue.counts.admitted++;
  }
  call.wake?.();
}

/** Admits the calls that may go on. */
export function admitWaiting(client: FailoverClient): void {
  admitToPrimary(client);
  admitReaders(client);
  admitOthers(client);
}

/** Calls that may only read need not wait for a primary that takes writes. */
function admitReaders(client: FailoverClient): void {
  const { forPrimary, buffer } = client.waitQueue;
  if (buffer.phase !== "buffering") return;
  for (const call of forPrimary.clear()) {
    const reader = readerFor(client, call.operation);
    if (reader && isAvailable(client, reader)) endWait(client, call, "admitted");
    else forPrimary.add(call);
  }
}

function admitOthers(client: FailoverClient): void {
  const { others } = client.waitQueue;
  let lastKept: WaitingCall | undefined;
  for (const call of others.clear()) {
    // Most calls wait for the same as the one before them.
    if (
      (!lastKept || !isSameWait(lastKept, call)) &&
      mayGoOn(client, call.policy, call.operation)
    ) {
      endWait(client, call, "admitted");
    } else {
      lastKept = call;
      others.add(call);
    }
  }
}

function isSameWait(one: WaitingCall, other: WaitingCall): boolean {
  const [a, b] = [one.operation, other.operation];
  return one.policy === other.policy && a.scope === b.scope && a.work === b.work &&
    a.preference === b.preference && a.bookmark === b.bookmark && a.mayOnlyRead === b.mayOnlyRead;
}

/** Whether what a call waits for has come, if that is not a primary. */
function mayGoOn(
  client: FailoverClient,
  policy: WaitPolicy,
  operation: FailoverOperation,
): boolean {
  if (policy.awaits === "search") {
    return !client.runningFailover &&
      !operation.scope.pending.primarySearch;
  }
  // Reads that went to a new primary all at once would take its connections from the calls that are admitted in turn.
  const isPrimaryBusy = client.waitQueue.buffer.phase === "draining";
  return endpointsFor(client, operation).some((endpoint) =>
    !(isPrimaryBusy && endpoint.member.role === "primary") && isAvailable(client, endpoint)
  );
}

/** Admits as many calls as may go to the primary. If no primary is expected any more, calls are admitted to fail. */
export function admitToPrimary(client: FailoverClient): void {
  const { waitQueue } = client;
  if (waitQueue.buffer === notBuffering) return;
  const endpoint = availablePrimary(client);
  if (!endpoint && primaryPolicy(client)) return;
  applyBufferingEvent(client, "found");
  // While the circuit is not closed each call is a half-open trial: one at a time.
  const most = endpoint && describeNow(client, endpoint).phase !== "closed" ? 1 : Infinity;
  while (mayAdmit(waitQueue.buffer, waitQueue.tickets.size) && waitQueue.tickets.size < most) {
    const call = next(waitQueue);
    if (!call) break;
    const ticket = { at: client.runtime.clock.now() };
    call.operation.ticket = ticket;
    waitQueue.tickets.add(ticket);
    endWait(client, call, "admitted");
  }
  if (waitQueue.forPrimary.size === 0) applyBufferingEvent(client, "emptied");
}

function next({ forPrimary, searcher }: WaitQueue): WaitingCall | undefined {
  return searcher?.needsPrimary && forPrimary.delete(searcher) ? searcher : forPrimary.take();
}

/** An admitted call has ended. An answer raises the number of calls admitted at once; no answer leaves it as it is. */
export function returnTicket(
  client: FailoverClient,
  ticket: AdmissionTicket,
  how: "answered" | "unanswered",
): void {
  if (!client.waitQueue.tickets.delete(ticket)) return;
  if (how === "answered") applyBufferingEvent(client, how);
  if (client.waitQueue.buffer.phase !== "draining") return;
  admitToPrimary(client);
  if (client.waitQueue.forPrimary.size === 0) admitOthers(client);
}

/** Calls that have run for a round count as answered: otherwise new calls fill the pool, and those that have waited expire. */
export function releaseSlowTickets(client: FailoverClient, now: number): void {
  for (const ticket of client.waitQueue.tickets) {
    if (now - ticket.at >= ROUND_MS) returnTicket(client, ticket, "answered");
  }
}
