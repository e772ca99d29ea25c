/**
 * Rounds of probes during an outage: all endpoints while the primary is sought, and otherwise those that are out while calls
 * wait. All calls share one round. An endpoint that still owes an answer delays no other one, and only the primary is
 * asked again meanwhile.
 *
 * @module
 */

import { backgroundTimer } from "../../async/background.ts";
import { isLoginError } from "../../health/unavailable-reason.ts";
import { isToBeAsked, storeToAsk } from "./ask-store-for-primary.ts";
import { mayInvestigate } from "../failover-preconditions.ts";
import { overtakeProbe, probeOnNewSession } from "./new-session-probe.ts";
import { isFailoverServer } from "../server-sessions.ts";
import { reportAnswered, reportRecovered } from "../../health/record-attempt.ts";
import { isRejoining } from "../../health/rejoining.ts";
import type { SharedState } from "../../sharing/state.ts";
import { FAILOVER } from "../rules/wait-policies.ts";
import {
  availablePrimary,
  hasAnswered,
  isAvailable,
  isKnownPrimary,
  isLeftToStore,
  primaryPolicy,
} from "./primary-availability.ts";
import { admitWaiting, applyBufferingEvent, releaseSlowTickets } from "./wait-queue.ts";
import type { FailoverClient, FailoverEndpoint, FailoverScope, WaitingCall } from "../state.ts";
import type { HealthEndpoint, ProbeResult } from "../../health/state.ts";
import { outagePauseMs, ROUND_MS, SLOW_ROUND_MS } from "../../health/rules/probe-schedule.ts";
import { spendingDueAt } from "../rules/subrequests.ts";
import { isWaking } from "../../pool/reached.ts";
import { backoffMs } from "../../time/backoff.ts";
import { answeredAt } from "../../topology/last-answer.ts";
import { describeNow } from "../../health/server-description.ts";
import { requestCheck } from "../../health/probes/requests.ts";
import { isProbeUnderWay } from "../../health/probes/cross-request-probe.ts";
import { mayHaveNoCaller } from "../../health/probes/probe-connection.ts";
import {
  checkWithoutCallerAt,
  takeRequestedProbes,
  unansweredCheckAt,
} from "../../health/probes/monitor.ts";

/** Each refused login costs a full server a process and a line in its log. Room is still found within a second (our choice). */
const FULL_PAUSES = { firstMs: ROUND_MS, maxMs: SLOW_ROUND_MS };

/** Begins the search for the primary at once. Without background timers the waiting calls search instead. */
export function startSearch(client: FailoverClient): void {
  const { waitQueue } = client;
  if (waitQueue.searchingSince === undefined) waitQueue.newPrimaries.clear();
  waitQueue.searchingSince = client.runtime.clock.now();
  scheduleSoon(client);
}

/** A call begins to wait: rounds follow each other at the fast pace from now on. */
export function ensureRounds(client: FailoverClient): void {
  const { waitQueue } = client;
  const isFirst = waitQueue.forPrimary.size + waitQueue.others.size === 1;
  if (waitQueue.buffer.phase === "buffering" && waitQueue.searchingSince === undefined) {
    startSearch(client);
  } else if (isFirst || !waitQueue.nextRoundTimer) scheduleSoon(client);
}

/** Hears that a probe of a round has ended, after the calls that its answer admits were admitted. */
type OnProbed = (hasAnswered: boolean) => void;

/** When the call may next log in for a round. */
export function nextSpendingAt({ waitQueue }: FailoverClient, call: WaitingCall): number {
  const { subrequests } = waitQueue;
  call.operation.subrequestsBefore ??= subrequests.count;
  return spendingDueAt(subrequests, call.operation.subrequestsBefore, call.until);
}

/** Where I/O belongs to requests, one waiting request runs the round that is due for all. */
export function runRoundIfDue(client: FailoverClient, call: WaitingCall, onProbed: OnProbed): void {
  const { waitQueue } = client;
  const { scope } = call.operation;
  const now = client.runtime.clock.now();
  if (call.state !== "waiting") return;
  // A search is the request's own, and ends its wait by itself. The end of another request's failover does not.
  if (call.policy.awaits === "search") {
    return scope.pending.primarySearch ? undefined : admitWaiting(client);
  }
  const sharedState = waitQueue.buffer.phase === "buffering" ? storeToAsk(client, now) : undefined;
  const { subrequests, searcher = call } = waitQueue;
  const maySpend = now >= nextSpendingAt(client, call);
  if (maySpend) {
    subrequests.roundAt = now;
    subrequests.inRound = 0;
  }
  // In between, the request that has the open connections asks over those.
  if (maySpend || (searcher === call && now - waitQueue.roundAt >= ROUND_MS)) {
    waitQueue.searcher = call;
    round(scope, now, maySpend, onProbed);
  }
  if (sharedState && isToBeAsked(client, sharedState, now)) {
    waitQueue.searcher = call;
    scope.keep(hear(scope, sharedState).then(() => onProbed(true)));
  }
}

/** Asks the store for the primary, and then probes that endpoint: the store's word alone changes no role. */
async function hear(scope: FailoverScope, sharedState: SharedState): Promise<void> {
  const { client } = scope;
  await sharedState.sync(client, sharedState);
  const newPrimaries = [...client.waitQueue.newPrimaries].filter((endpoint) =>
    isKnownPrimary(endpoint) && !hasAnswered(client, endpoint)
  );
  // For an endpoint that has reported another role to this process, the store's word counts only after a probe.
  const doubted = takeRequestedProbes(client);
  await Promise.all([...new Set([...newPrimaries, ...doubted])].map(async (endpoint) => {
    await requestCheck(scope, endpoint);
    admitNews(client, endpoint);
  }));
}

/** Rounds keep their distance. */
function scheduleSoon(client: FailoverClient): void {
  if (client.requestWatchdog) return;
  const delayMs = client.waitQueue.roundAt + ROUND_MS - client.runtime.clock.now();
  client.waitQueue.nextRoundTimer?.cancel();
  if (delayMs > 0) schedule(client, delayMs);
  else nextRound(client);
}

function schedule(client: FailoverClient, delayMs: number): void {
  const { waitQueue, runtime } = client;
  waitQueue.nextRoundTimer?.cancel();
  waitQueue.nextRoundTimer = backgroundTimer(runtime, delayMs, () => nextRound(client));
}

function nextRound(client: FailoverClient): void {
  const now = client.runtime.clock.now();
  client.waitQueue.nextRoundTimer = undefined;
  if (client.over) return;
  const caller = callerOfRound(client);
  // A promise may refer to the request in which it was made.
  if (!caller) client.waitQueue.overtaking.lastSeen = undefined;
  if (caller?.inContext) caller.inContext(() => round(caller.operation.scope, now));
  else round(client.scope, now);
  const paceMs = nextInMs(client, now);
  if (paceMs !== undefined) schedule(client, paceMs);
}

/** The waiting call with whose credentials a round logs in: the first, and after a failed login the next one. */
function callerOfRound({ waitQueue, endpoints }: FailoverClient): WaitingCall | undefined {
  const { forPrimary, others } = waitQueue;
  const count = forPrimary.size + others.size;
  const isRefused = [...endpoints.values()].some(({ lastError }) => isLoginError(lastError));
  waitQueue.refusedCallers = count === 0
    ? 0
    : (waitQueue.refusedCallers + Number(isRefused)) % count;
  const place = waitQueue.refusedCallers;
  return place < forPrimary.size ? forPrimary.at(place) : others.at(place - forPrimary.size);
}

/** The pause before the next round; `undefined`: there is none. */
function nextInMs(client: FailoverClient, now: number): number | undefined {
  const { waitQueue, runtime } = client;
  const { buffer, forPrimary, others, lostPrimary } = waitQueue;
  if (buffer.phase !== "buffering" && availablePrimary(client)) {
    waitQueue.searchingSince = undefined;
  }
  const isExpected = (lostPrimary !== undefined || primaryPolicy(client) === FAILOVER) &&
    !client.closed && runtime.background;
  const soughtMs = isExpected ? now - (waitQueue.searchingSince ?? -Infinity) : Infinity;
  const pauseMs = outagePauseMs(forPrimary.size + others.size > 0, soughtMs);
  if (pauseMs === undefined) waitQueue.searchingSince = undefined;
  return pauseMs;
}

function round(scope: FailoverScope, now: number, maySpend = true, onProbed?: OnProbed): void {
  const { client } = scope;
  const { subrequests, lostPrimary } = client.waitQueue;
  client.waitQueue.roundAt = now;
  applyBufferingEvent(client, "tick");
  releaseSlowTickets(client, now);
  admitWaiting(client);
  // A failover in this process queries all servers itself.
  if (client.runningFailover) return;
  for (const endpoint of endpointsToProbe(scope, now)) {
    const isFree = endpoint.connector.transport !== "http" && scope.poolOf(endpoint).hasIdle;
    if (!(isFree || maySpend) || isAwaitedElsewhere(scope, endpoint, now)) continue;
    if (!takesProbe(scope, endpoint, now)) continue;
    const mayLogIn = !isFree || lostPrimary?.endpoint === endpoint ||
      endpoint.refusals !== undefined;
    if (maySpend && mayLogIn && !scope.pending.probes.has(endpoint)) {
      subrequests.count++;
      subrequests.inRound++;
    }
    probeAndAdmit(scope, endpoint, maySpend, onProbed);
  }
}

/** Whether another request's probe has had no answer for a round. To join it would take a second poll. */
function isAwaitedElsewhere(scope: FailoverScope, endpoint: HealthEndpoint, now: number): boolean {
  const { since = now } = endpoint.sharedProbe;
  return now - since >= ROUND_MS && !scope.pending.probes.has(endpoint) &&
    isProbeUnderWay(scope, endpoint);
}

/** Probes the endpoint, and admits the calls that it can serve when it answers. */
function probeAndAdmit(
  scope: FailoverScope,
  endpoint: FailoverEndpoint,
  maySpend: boolean,
  onProbed?: OnProbed,
): void {
  const { client } = scope;
  const admit = (found: ProbeResult): void => {
    if (found.report) admitNews(client, endpoint);
    onProbed?.(found.report !== undefined);
  };
  scope.keep((maySpend ? probeOnNewSession : requestCheck)(scope, endpoint).then(admit));
  const isAwaited = isKnownPrimary(endpoint) && client.waitQueue.forPrimary.size > 0;
  const overtaking = isAwaited ? overtakeProbe(scope, endpoint) : undefined;
  if (overtaking) scope.keep(overtaking.then(admit));
}

/** Counts a probe, unless its pause is not over: the endpoint has never answered, is full or wakes up. */
function takesProbe(scope: FailoverScope, endpoint: HealthEndpoint, now: number): boolean {
  const { waitQueue, runtime } = scope.client;
  // A request's logins have their own backoff (`rules/subrequests.ts`).
  if (!scope.isRequest && now < unansweredCheckAt(scope.client, endpoint)) return false;
  if (mayHaveNoCaller(scope) && now < checkWithoutCallerAt(scope.client, endpoint)) return false;
  // Neon limits the attempts to wake a compute (`proxy/src/control_plane/errors.rs`).
  const isPaced = endpoint.lastError?.kind === "overloaded" || isWaking(endpoint);
  if (!isPaced || scope.poolOf(endpoint).hasIdle) return true;
  const { fullProbes, untriedAt = -Infinity } = waitQueue;
  const last = fullProbes.get(endpoint);
  let count = 1;
  if (last && answeredAt(endpoint) < last.askedAt) {
    // A new call shortens the pause.
    const pauseMs = untriedAt >= last.askedAt
      ? Math.min(last.pauseMs, 1.5 * ROUND_MS)
      : last.pauseMs;
    // The login of a new call has asked the same.
    const refusedAt = endpoint.pool.counts.fullPause?.at ?? -Infinity;
    if (now < Math.max(last.askedAt, refusedAt) + pauseMs) return false;
    count += last.count;
  }
  const pauseMs = backoffMs(count, runtime.random(), FULL_PAUSES);
  fullProbes.set(endpoint, { count, askedAt: now, pauseMs });
  return true;
}

function endpointsToProbe({ client, pending }: FailoverScope, now: number): FailoverEndpoint[] {
  const { searchingSince, forPrimary, others } = client.waitQueue;
  const isWaitedFor = forPrimary.size + others.size > 0;
  const all = [...client.endpoints.values()].filter((endpoint) =>
    !endpoint.member.draining && (!isLeftToStore(client, endpoint) || isInTurn(client, endpoint)) &&
    // A database that scales to zero is woken only for a call that waits.
    (isWaitedFor || describeNow(client, endpoint).sleep === undefined)
  );
  if (searchingSince === undefined || availablePrimary(client)) {
    // A full primary is asked rarely, so its successor has to show a failover.
    const mayBeReplaced = all.some((one) => isKnownPrimary(one) && !hasAnswered(client, one));
    return all.filter((endpoint) =>
      others.size > 0 && !pending.probes.has(endpoint) &&
      (mayBeReplaced || describeNow(client, endpoint).phase !== "closed" ||
        !hasAnswered(client, endpoint) ||
        isRejoining(endpoint, now))
    );
  }
  const primary = all.find(isKnownPrimary);
  // Failure detection begins by querying all replicas, over the idle connections that a probe would take.
  const isInvestigated = now - searchingSince < ROUND_MS && primary !== undefined &&
    mayInvestigate(client, primary);
  // Right after a failover the store has two claims to be the primary. It then names none, and only probes can decide.
  const asksStore = primary !== undefined && storeToAsk(client, now) !== undefined;
  // A probe of the primary that is under way is joined: its answer ends the wait.
  return all.filter((endpoint) =>
    endpoint === primary ||
    !(asksStore || pending.probes.has(endpoint) || (isInvestigated && isFailoverServer(endpoint)))
  );
}

/**
 * All processes together probe as often as they may sync with the store: a small fleet in every round. So does the one that
 * has the trial of the primary's circuit.
 */
function isInTurn(client: FailoverClient, endpoint: FailoverEndpoint): boolean {
  if (isKnownPrimary(endpoint) && isAvailable(client, endpoint)) return true;
  return client.runtime.random() * (client.sharedState?.cached?.spreadMs ?? 0) < ROUND_MS;
}

/** An endpoint has answered, or has become the primary: calls that it can serve are admitted. */
export function admitNews(client: FailoverClient, endpoint: HealthEndpoint): void {
  if (client.over) return;
  if (hasAnswered(client, endpoint)) {
    // The failures that opened a new primary's circuit are from before its promotion or its restart.
    const isNew = isKnownPrimary(endpoint) && client.waitQueue.newPrimaries.has(endpoint);
    (isNew ? reportRecovered : reportAnswered)(client, endpoint);
  }
  admitWaiting(client);
}
