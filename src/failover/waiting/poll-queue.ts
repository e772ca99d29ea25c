/**
 * The wait in the queue where requests share no promise and no timer (Workers). Another request may admit a call, so the
 * call has to poll. A request's first waiting call does that for the others, and wakes them.
 *
 * @module
 */

import type { WaitEnd } from "../../async/wait.ts";
import type { MissingFacts } from "../../call/state.ts";
import { ROUND_MS } from "../../health/rules/probe-schedule.ts";
import { storeToAsk } from "./ask-store-for-primary.ts";
import { MAX_POLL_MS, POLL_MS, pollPauseMs } from "../../time/poll-pause.ts";
import { nextSpendingAt, runRoundIfDue } from "./probe-rounds.ts";
import type { FailoverClient, PollingCall, WaitingCall } from "../state.ts";

/** After this many calls in the queue, the next as many poll less often (our choice). */
const EAGER_CALLS = 100;

/** Polls until the call is admitted or its time is over, and then calls `review`. */
export function pollQueue(
  client: FailoverClient,
  call: WaitingCall,
  review: (end: WaitEnd) => Promise<void> | undefined,
): MissingFacts {
  const { operation, operation: { scope: { pending } } } = call;
  const ofRequest = pending.pollingCalls ??= new Set();
  const own: PollingCall = {
    call,
    since: operation.now,
    leastMs: POLL_MS * Math.max(1, Math.ceil(client.waitQueue.waiting / EAGER_CALLS)),
    isPolledFor: false,
    hasProbeFailed: false,
    wake: undefined,
  };
  ofRequest.add(own);
  const leave = (end: WaitEnd): Promise<void> | undefined => {
    handOver(ofRequest, own);
    return review(end);
  };
  const next = (): MissingFacts => {
    const pauseMs = poll(client, ofRequest, own);
    const limitMs = Math.max(0, call.until - client.runtime.clock.now());
    if (call.state !== "waiting" || limitMs === 0) {
      return { lacks: "endpoint", limitMs, request: () => Promise.resolve(), review: leave };
    }
    return {
      lacks: "endpoint",
      limitMs: Math.min(pauseMs, limitMs),
      isPause: true,
      request(wake) {
        own.wake = wake;
        return pending.primarySearch;
      },
      review(end) {
        own.wake = undefined;
        if (end === "aborted" || end === "closed") return leave(end);
        client.requestWatchdog?.sweep(operation.now);
        return next();
      },
    };
  };
  return next();
}

/**
 * Runs the rounds that are due, and returns the pause before the next poll. A later call polls for itself until the first
 * has done so once: a critical section of a Durable Object may hold the first one's timer up.
 */
function poll(client: FailoverClient, ofRequest: Set<PollingCall>, own: PollingCall): number {
  const [first] = ofRequest;
  if (own !== first && own.isPolledFor) return MAX_POLL_MS;
  const onProbed = (hasAnswered: boolean): void => {
    // After a round with a login, the pause ends at the next one anyway.
    own.hasProbeFailed ||= !hasAnswered && client.waitQueue.subrequests.inRound === 0;
    if (own.hasProbeFailed || served.some(({ call }) => call.state !== "waiting")) own.wake?.();
  };
  const served = own === first ? [...ofRequest] : [own];
  for (const { call } of served) runRoundIfDue(client, call, onProbed);
  const now = client.runtime.clock.now();
  const { hasProbeFailed } = own;
  // Nothing but the request's own probes can admit its calls.
  const isAlone = client.running <= ofRequest.size && !client.runningFailover &&
    storeToAsk(client, now) === undefined;
  let pauseMs = Infinity;
  for (const one of served) {
    one.isPolledFor = one !== own;
    if (one.call.state === "waiting") {
      pauseMs = Math.min(pauseMs, pauseOf(client, one, { hasProbeFailed, isAlone, now }));
    } else if (one !== own && own.call.state === "waiting") one.wake?.();
  }
  own.hasProbeFailed = false;
  return pauseMs;
}

function pauseOf(
  client: FailoverClient,
  { call, since, leastMs }: PollingCall,
  { hasProbeFailed, isAlone, now }: { hasProbeFailed: boolean; isAlone: boolean; now: number },
): number {
  const { buffer, subrequests, roundAt } = client.waitQueue;
  // Calls are being admitted in turn, and each that sleeps holds the next ones up.
  if (buffer.phase === "draining") return leastMs;
  // Logins keep their own schedule. Probes over open connections follow the polls.
  const needsLogin = hasProbeFailed || subrequests.inRound > 0;
  const loginInMs = needsLogin ? nextSpendingAt(client, call) - now : Infinity;
  // The login of another request's round may be about to admit this call.
  const isLoggingIn = !isAlone && subrequests.inRound > 0 && now - subrequests.roundAt < ROUND_MS;
  const eagerMs = isAlone && call.policy.awaits === "endpoint" ? roundAt + ROUND_MS - now : leastMs;
  const pollMs = pollPauseMs(eagerMs, now - since);
  return Math.max(leastMs, Math.min(pollMs, loginInMs, isLoggingIn ? ROUND_MS : Infinity));
}

/** A call leaves. If it was the first, the next one polls from now on, after the call has gone on. */
function handOver(ofRequest: Set<PollingCall>, own: PollingCall): void {
  const [first] = ofRequest;
  ofRequest.delete(own);
  if (own !== first) return;
  const [next] = ofRequest;
  if (next?.isPolledFor) void Promise.resolve().then(() => next.wake?.());
}
