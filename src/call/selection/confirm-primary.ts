/**
 * Confirms the primary against its rivals before a write (`topology/rules/confirmation.ts`). The rivals are probed while
 * the write's connection logs in. A client that writes steadily renews its confirmation beside its writes.
 *
 * A write waits for no rival that is far while the primary's replicas stream from it, nor for one that is known to be
 * down. Their answers still count when they come.
 *
 * @module
 */

import type { HealthEndpoint } from "../../health/state.ts";
import { isUnasked } from "../../topology/first-round.ts";
import {
  answerBy,
  awaitedReports,
  confirmedAt,
  isFollowedBy,
  isUnheard,
  knownAt,
  nearbyAnswerBy,
  RENEW_MS,
  rivalsOf,
} from "../../topology/rules/confirmation.ts";
import { runningPrimaries } from "../../topology/rules/members.ts";
import { CONFIRMED_MS } from "../../topology/rules/primary-contest.ts";
import { explainDispute } from "../../topology/rules/rejoin-status.ts";
import { unsent } from "../local-failure.ts";
import type { CallScope, ConfirmationRound, MissingFacts, Operation } from "../state.ts";
import { isCold } from "../../pool/rules/permits.ts";
import { describeNow } from "../../health/server-description.ts";
import { SILENCE_MS, SILENCE_POLL_MS } from "../../topology/rules/silence-limits.ts";
import { endedEarly, failUnsent } from "./await-facts.ts";
import { requestCheck } from "../../health/probes/requests.ts";
import { MIN_INTERVAL_MS } from "../../health/rules/probe-schedule.ts";
import {
  awaitAnswers,
  isPrimaryInDoubt,
  requestRoleCheck,
  stopAwaiting,
} from "../../topology/role-check.ts";

/** How often a round looks at logins that another request may have begun, and at the time (our choice). */
const LOGIN_POLL_MS = 5;

/**
 * Whether the call has to wait before it is sent to the endpoint, which may have lost its role by then. Throws
 * for a write while two primaries are in dispute.
 */
export function missingConfirmation(
  endpoint: HealthEndpoint,
  operation: Operation,
): MissingFacts | undefined {
  const { scope, now, pinnedConnection } = operation;
  const { confirmation } = scope.pending;
  const { topology } = scope.client;
  const isConfirmed = now < confirmation.renewAt && confirmation.topology === topology;
  if (isConfirmed && !topology.disputed) return undefined;
  // No call overtakes a write that waits.
  const mustWait = !isConfirmed && endpoint.member.role === "primary" &&
    (confirmation.round?.holdsCalls === true ||
      (writes(operation) && !checkAndRenew(scope, endpoint, now)));
  // A transaction may begin with the login: it waits before it uses an answer (`transactions/steps.ts`).
  if (mustWait && pinnedConnection?.onLogin) return undefined;
  if (mustWait) {
    return confirmation.round ? join(confirmation.round, endpoint, operation) : undefined;
  }
  const refusal = topology.disputed ? refusalOf(operation) : undefined;
  if (refusal !== undefined) failUnsent(endpoint, operation, refusal);
  return undefined;
}

function writes({ work, safety, pinnedConnection }: Operation): boolean {
  return work === "write" || safety === "write" || pinnedConnection?.needsPrimary === true;
}

function refusalOf(operation: Operation): Error | undefined {
  const { topology } = operation.scope.client;
  return topology.disputed && writes(operation)
    ? unsent("misconfigured", explainDispute(topology))
    : undefined;
}

/** Whether the primary is confirmed. Begins a round if it is not, or not for long. */
function checkAndRenew(scope: CallScope, primary: HealthEndpoint, now: number): boolean {
  const { client: { endpoints, topology }, pending: { confirmation } } = scope;
  const rivals = rivalsOf(primary, endpoints.values());
  const isOpen = isPrimaryInDoubt(primary, rivals, now) || awaitsDecision(scope) ||
    awaitedReports(topology, primary, rivals).length > 0;
  const at = isOpen ? -Infinity : confirmedAt(primary, rivals);
  confirmation.topology = topology;
  confirmation.renewAt = at + RENEW_MS;
  if (now < confirmation.renewAt) return true;
  // A round that was frozen with its process has old answers.
  if (!confirmation.round || now - confirmation.round.since > RENEW_MS) {
    requestRoleCheck(primary);
    const { followers = 0 } = primary.member.said?.report ?? {};
    confirmation.round = { since: now, followers, silentBy: Infinity, waiting: new Map() };
    scope.keep(runRound(scope, primary, confirmation.round));
  }
  confirmation.renewAt = Math.min(now + MIN_INTERVAL_MS, at + CONFIRMED_MS);
  return now < confirmation.renewAt;
}

/** Beside a second primary, the store's decision is worth more than the cold wait: its request has `sharing.timeoutMs`. */
function awaitsDecision({ client }: CallScope): boolean {
  return client.hooks.sharedMonitoring?.isLoading() === true &&
    runningPrimaries(client.topology).length > 1;
}

function join(
  round: ConfirmationRound,
  endpoint: HealthEndpoint,
  operation: Operation,
): MissingFacts {
  const { scope, now, deadlineAt, pinnedConnection } = operation;
  round.holdsCalls = true;
  // The round may be from before the critical section. One that has ended does not run again.
  scope.heartbeat?.ifInside(() => void runRound(scope, endpoint, round));
  // A silent rival must not use up a short timeout.
  round.silentBy = Math.min(round.silentBy, (now + deadlineAt) / 2);
  if (!pinnedConnection?.lease) {
    const wanted = scope.isRequest ? round.waiting.size + 1 : 1;
    void scope.poolOf(endpoint).growTowards(wanted, "first need");
  }
  return {
    lacks: "confirmation",
    limitMs: deadlineAt - now,
    request: (wake) => void round.waiting.set(operation, wake),
    review(end): undefined {
      round.waiting.delete(operation);
      const error = end === "done" && operation.now < deadlineAt
        ? refusalOf(operation)
        : endedEarly(operation, end, "another endpoint may have become the primary");
      if (error === undefined) return;
      round.holdsCalls = round.waiting.size > 0;
      failUnsent(endpoint, operation, error);
    },
  };
}

/** A probe of a round. `underWay` is absent when it has ended. */
interface Question {
  readonly askedAt: number;
  readonly isRepeated: boolean;
  underWay: Promise<unknown> | undefined;
}

/** Asks until the primary is confirmed or has lost its role, then lets the calls go on in their order. Never rejects. */
async function runRound(
  scope: CallScope,
  primary: HealthEndpoint,
  round: ConfirmationRound,
): Promise<void> {
  const { client, pending: { confirmation }, runtime: { clock } } = scope;
  const asked = new Map<HealthEndpoint, Question>();
  // The write's own connect comes first: its login brings the primary's report.
  await Promise.resolve();
  const goesOn = (): boolean =>
    !scope.over && confirmation.round === round && primary.member.role === "primary";
  while (goesOn() && askWhatIsOpen(scope, primary, round, asked)) {
    const answers = [...asked.values()].flatMap(({ underWay }) => underWay ?? []);
    await awaitAnswers(
      scope,
      round.waiting.size > 0 ? LOGIN_POLL_MS : SILENCE_POLL_MS,
      Promise.race(answers),
    );
    // A later write takes a doubt up again.
    if (round.waiting.size === 0 && answers.length === 0) break;
  }
  if (confirmation.round !== round) return;
  const isConfirmed = goesOn() && round.waiting.size > 0;
  if (round.waiting.size === 0) {
    confirmation.round = undefined;
    return;
  }
  const { topology } = client;
  const wake = (): void => round.waiting.forEach((end) => end());
  // This runs right before the first call that is woken. One that comes sooner still queues behind them.
  void Promise.resolve().then(() => {
    const renewAt = isConfirmed ? clock.now() + MIN_INTERVAL_MS : -Infinity;
    Object.assign(confirmation, { round: undefined, topology, renewAt });
    wake();
  });
  wake();
}

/** Whether its last check has failed, here or in another process. */
function isDown({ client }: CallScope, rival: HealthEndpoint): boolean {
  const { phase, reasons } = describeNow(client, rival);
  if (rival.member.absence || phase === "open") return true;
  const isUndecided = !client.topology.decision && reasons.includes("unverified");
  return reasons.includes("suspect") && !isUndecided;
}

/** Whether another client has found that it does not follow the primary, and nothing has been decided against it. */
function mayBePrimary({ client }: CallScope, rival: HealthEndpoint): boolean {
  return !rival.member.bar &&
    describeNow(client, rival).reasons.includes("unverified");
}

/** Probes the endpoints whose answers are missing. Returns whether there is anything to wait for. */
function askWhatIsOpen(
  scope: CallScope,
  primary: HealthEndpoint,
  round: ConfirmationRound,
  asked: Map<HealthEndpoint, Question>,
): boolean {
  const { endpoints, topology, runtime } = scope.client;
  const now = runtime.clock.now();
  // The first question may join a probe from before it was needed, so there may be a second one.
  const isAsking = (endpoint: HealthEndpoint): boolean => {
    const last = asked.get(endpoint);
    if (last?.underWay) return true;
    if (last?.isRepeated) return false;
    requestRoleCheck(endpoint);
    const underWay = requestCheck(scope, endpoint).then(() => question.underWay = undefined);
    const question: Question = { askedAt: now, isRepeated: last !== undefined, underWay };
    asked.set(endpoint, question);
    scope.keep(underWay);
    return true;
  };
  const rivals = rivalsOf(primary, endpoints.values());
  // An operator's choice holds against a rival of its own timeline, once that is known.
  if (primary.member.appointed === true && isUnasked(primary) && isAsking(primary)) return true;
  let isOpen = askRivals(scope, primary, round, { rivals, now, isAsking });
  for (const id of awaitedReports(topology, primary, rivals)) {
    const endpoint = endpoints.get(id);
    if (endpoint && isAsking(endpoint)) isOpen = true;
  }
  if (!isPrimaryInDoubt(primary, rivals, now)) return isOpen || awaitsDecision(scope);
  for (const rival of rivals.filter(isUnheard)) {
    if (now - (asked.get(rival)?.askedAt ?? -Infinity) < MIN_INTERVAL_MS) continue;
    asked.delete(rival);
    isAsking(rival);
  }
  return true;
}

/** One pass of a round over the endpoints. */
interface Pass {
  readonly rivals: readonly HealthEndpoint[];
  readonly now: number;
  /** Probes the endpoint unless it was asked twice. Returns whether a probe is under way. */
  readonly isAsking: (endpoint: HealthEndpoint) => boolean;
}

/** Probes the rivals whose last answers are too old. Returns whether the write waits for one of them. */
function askRivals(
  scope: CallScope,
  primary: HealthEndpoint,
  { since, silentBy, followers }: ConfirmationRound,
  { rivals, now, isAsking }: Pass,
): boolean {
  // Until the write has a connection, waiting costs nothing, and the delay may be this client's own.
  const pool = scope.poolOf(primary);
  const isLoggingIn = now < silentBy && isCold(pool.permits);
  const { said: lastReport, load } = primary.member;
  const isReported = lastReport !== undefined && !isUnheard(primary) &&
    primary.roleCheck.checkedAt > since - MIN_INTERVAL_MS;
  const isFollowed = isReported &&
    isFollowedBy(Math.max(scope.client.endpoints.size - 1, followers), lastReport.report);
  const awaitedUntil = (rival: HealthEndpoint): number => {
    const latest = answerBy(rival.roleCheck, since, silentBy);
    if (isAnswerNeeded(scope, rival, isFollowed)) return latest;
    const reportedAt = Math.max(since, lastReport?.at ?? since);
    return Math.min(latest, nearbyAnswerBy(rival.roleCheck, since, reportedAt));
  };
  let isOpen = false;
  for (const rival of rivals.filter((one) => knownAt(one) + RENEW_MS <= since)) {
    const until = awaitedUntil(rival);
    if (isAsking(rival) && (isLoggingIn || now < until)) isOpen = true;
    else stopAwaiting(rival, since);
  }
  // No login has brought the primary's report, and a rival takes longer than that would.
  const reportMs = SILENCE_MS.nearby + Math.min(load.roundTripMs ?? Infinity, load.latencyMs);
  if (isOpen && !isReported && pool.hasIdle && now - since >= reportMs) isAsking(primary);
  return isOpen;
}

/** Whether a write waits for the rival even if it is far. `isFollowed`: the primary's replicas stream from it. */
function isAnswerNeeded(scope: CallScope, rival: HealthEndpoint, isFollowed: boolean): boolean {
  if (rival.roleCheck.storedTimeline !== undefined) return true;
  return !isDown(scope, rival) && (!isFollowed || mayBePrimary(scope, rival));
}
