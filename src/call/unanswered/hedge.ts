/**
 * Hedged read: another attempt starts on another endpoint when those under way are silent (`silence-watcher.ts`), or when the first
 * one takes longer than the option `hedge` allows. The first answer wins, and the other attempts are cancelled. If one
 * attempt fails, the others decide, unless the failure is final.
 *
 * @module
 */

import { countedAttempts } from "../operation.ts";
import { ClosedError } from "../../errors.ts";
import type { Answer } from "../../model/result.ts";
import { balance, withdraw } from "../rules/retry-budget.ts";
import { decideHedge, endsHedge } from "../rules/hedge.ts";
import type { Finding } from "../rules/silence.ts";
import type { Attempt } from "../attempt.ts";
import type { AttemptError } from "../running-attempt.ts";
import { attributeFailure } from "../attribute-failure.ts";
import { elsewhere, hasPeer, selectHedgeEndpoint } from "../../routing/select-endpoint.ts";
import { closedUnderway } from "../prepare-operation.ts";
import { reportEndpointFailure, reportOvertaken } from "../../health/record-attempt.ts";
import { tellAttempt } from "../../observability/trace.ts";
import { classifyAttempt } from "../local-failure.ts";
import { recordLostCopy, rememberWrite } from "../retry/second-copy.ts";
import type { CallClient, Operation } from "../state.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { MAX_CRASHES, suspectedCrashes } from "../retry/crashes.ts";
import { createAttempt } from "../begin-attempt.ts";
import type { OverdueListener } from "../attempt-timer.ts";
import { quietly } from "../../model/quietly.ts";
import { describeNow, describeServer } from "../../health/server-description.ts";
import { suspect } from "../../health/health-state.ts";
import { actOn, type SilenceWatcher } from "./silence-watcher.ts";
import { SILENCE_POLL_MS } from "../../topology/rules/silence-limits.ts";

/** Whether the call is a read that another endpoint might serve. */
export function mayHedge({ endpoints }: CallClient, operation: Operation): boolean {
  return operation.work === "read" && endpoints.size > 1 &&
    operation.preference.mode !== "primary" && !operation.pinnedConnection?.lease;
}

/**
 * Starts as an `Attempt` does. Afterwards `operation.endpoint` is the endpoint of the attempt that decided. Nearly every
 * read ends before `overdue`, and allocates nothing but this and its attempt.
 */
export class HedgedRead<R> implements OverdueListener {
  /** The call's state, which is also that of the first attempt. Each later attempt has a copy. */
  readonly #operation: Operation;
  #resolve!: (answer: Answer<R>) => void;
  #reject!: (reason: AttemptError) => void;
  readonly #first: Attempt<R>;
  /** The delay that the option `hedge` asks for, until it is over. */
  #delayMs: number | undefined;
  #running: Map<Attempt<R>, SilenceWatcher> | undefined;
  /** The later attempts, and how long the read had waited before each. */
  #hedges: Map<Attempt<R>, number> | undefined;
  /** A copy was refused because it writes. */
  #isWrite = false;

  constructor(endpoint: HealthEndpoint, operation: Operation) {
    this.#operation = operation;
    this.#first = createAttempt(endpoint, operation);
  }

  start(resolve: Attempt<R>["resolve"], reject: Attempt<R>["reject"]): void {
    this.#resolve = resolve;
    this.#reject = reject;
    const { endpoint, operation, timer, operation: { scope: { client } } } = this.#first;
    this.#delayMs = operation.hedge
      ? client.hooks.hedging?.delayMs(endpoint, operation)
      : undefined;
    timer.notify(this, operation.now + Math.min(SILENCE_POLL_MS, this.#delayMs ?? SILENCE_POLL_MS));
    this.#first.start(resolve, reject);
  }

  /** An attempt takes long: starts another one if that is due, and returns when to check again. */
  overdue(now: number, dueAt: number, current: Attempt<R>): number {
    const operation = this.#operation;
    const { client } = operation.scope;
    this.#running ??= new Map([[current, current.timer.watcher]]);
    const running = this.#running;
    const tried = [...operation.tried, ...[...running.keys()].map(({ endpoint }) => endpoint.id)];
    // The copies of the call share this list.
    operation.breaks ??= [];
    const crashes = suspectedCrashes(operation.breaks);
    const view: Operation = { ...operation, now, tried };
    const mayCopy = !this.#isWrite && mayRunTwice(operation) && crashes < MAX_CRASHES;
    const hasOther = elsewhere(client, view);
    const decision = decideHedge({
      dueAt,
      now,
      attempt: countedAttempts(operation),
      maxAttempts: client.settings.execution.retry.maxAttempts,
      elsewhere: (mayCopy || !current.lease) && hasOther,
      budget: movesWithoutBudget(current) || balance(client.budget, now) >= 1,
    });
    if (decision === "wait") return now + 1;
    if (decision === "leave" && running.size === 1) {
      return hasOther ? limitIfSent(current, now) : Infinity;
    }
    const { watcher } = current.timer;
    const isLast = [...running.keys()].at(-1) === current;
    // Without the option `hedge`, a database is woken only for one that has failed, not for one that wakes up itself.
    const asleep = [...client.endpoints.values()].filter((one) =>
      describeServer(client, one, now).sleep === "mayBeAsleep"
    );
    const amongAwake = { ...view, tried: [...tried, ...asleep.map(({ id }) => id)] };
    // Only the last attempt leads to another one, so only its wait depends on which endpoint that would get.
    const isBrief = !isLast || (mayCopy && hasPeer(client, current.endpoint, amongAwake));
    const checkAt = now + watcher.assess(now, isBrief);
    if (decision === "leave") return checkAt;
    const delayMs = this.#delayMs ?? Infinity;
    if (isLast && [...running.values()].every(({ finding }) => finding !== "slow")) {
      const afterMs = Math.round(now - this.#first.waitsSince);
      const isCopied = mayCopy && actOn(watcher.finding, current, { mayCopy }) === "copy" &&
        this.#send(isBrief ? amongAwake : view, afterMs, true);
      this.#delayMs = undefined;
      return isCopied ? checkAt : Math.min(checkAt, this.#withoutCopy(current, now));
    }
    if (now < operation.now + delayMs) return Math.min(checkAt, operation.now + delayMs);
    if (operation.safety === "read" && crashes === 0) this.#send(view, delayMs, false);
    this.#delayMs = undefined;
    return checkAt;
  }

  /** A late read has got no copy: gives it up if that is due, unless other attempts run. Returns when to check again. */
  #withoutCopy(current: Attempt<R>, now: number): number {
    const { watcher } = current.timer;
    const goesOn = this.#running?.size === 1 && actOn(watcher.finding, current) === "wait";
    return goesOn ? now + watcher.limitSilence(now) : Infinity;
  }

  #send(view: Operation, afterMs: number, isSilent: boolean): boolean {
    const { client } = view.scope;
    // A copy always needs budget, also of a read that could move without it.
    if (balance(client.budget, view.now) < 1) return false;
    // The user's own balance function may throw: that must not end the first attempt.
    const endpoint = quietly(() => selectHedgeEndpoint(client, view, isSilent));
    if (!endpoint) return false;
    withdraw(client.budget, view.now);
    this.#operation.attempts++;
    view.attempts = this.#operation.attempts;
    view.isSecondCopy ||= !view.pinnedConnection;
    view.isPositionChecked = false;
    const hedge = createAttempt<R>(endpoint, view);
    hedge.timer.notify(this, view.now + SILENCE_POLL_MS);
    this.#running?.set(hedge, hedge.timer.watcher);
    this.#hedges ??= new Map();
    this.#hedges.set(hedge, afterMs);
    // The first attempt no longer decides alone.
    this.#first.resolve = (answer) => this.#answered(answer, this.#first);
    this.#first.reject = (reason) => this.#failed(reason, this.#first);
    this.#emit(hedge, afterMs);
    hedge.start((answer) => this.#answered(answer, hedge), (reason) => this.#failed(reason, hedge));
    return true;
  }

  #answered(answer: Answer<R>, current: Attempt<R>): void {
    this.#finish(current, true);
    this.#resolve(answer);
  }

  #failed(reason: AttemptError, current: Attempt<R>): void {
    this.#running?.delete(current);
    const isClosed = reason instanceof ClosedError;
    if (!isClosed && this.#running?.size !== 0 && this.#goesOnWithout(current, reason)) return;
    this.#finish(current, false);
    // Only after cancelling the other attempts it is known whether the statement may have run.
    this.#reject(isClosed ? closedUnderway(this.#operation) : reason);
  }

  /** Records the failure of one attempt among several, unless it ends them all. */
  #goesOnWithout({ endpoint, operation }: Attempt<R>, reason: AttemptError): boolean {
    const call = this.#operation;
    const { client } = call.scope;
    const isFirst = operation === call;
    if (client.hooks.skipsStaleReplica?.(client, endpoint, operation, reason) === true) {
      call.laggingReplicas = operation.laggingReplicas;
      if (!isFirst) call.attempts--;
    } else {
      const failed = classifyAttempt(reason, endpoint, operation);
      const isRefused = failed.outcome.kind === "readOnly";
      this.#isWrite ||= isRefused;
      // A second copy may not write. If the read does, the outcome of the first one counts.
      if (!isFirst && isRefused) rememberWrite(client, operation);
      else if (endsHedge(failed.outcome.kind)) return false;
      attributeFailure(client, endpoint, operation, failed);
      if (failed.outcome.executed !== "no" && !call.pinnedConnection) {
        call.mayHaveRun = true;
        if (isFirst) recordLostCopy(endpoint, call, failed);
      }
    }
    call.tried = [...call.tried, endpoint.id];
    return true;
  }

  /** Copies the state of the attempt that decided into the call, which goes on as if there had been no other. */
  #finish(current: Attempt<R>, isAnswered: boolean): void {
    const call = this.#operation;
    const { endpoint, operation } = current;
    for (const [other, { finding }] of this.#running ?? []) {
      if (!other.isSettled) this.#cancel(other, finding);
    }
    call.endpoint = endpoint;
    call.now = operation.now;
    call.attemptBeganAt = operation.attemptBeganAt;
    call.circuitRound = operation.circuitRound;
    call.serviceMs = operation.serviceMs;
    call.isPositionChecked = operation.isPositionChecked;
    if (operation.safety === "write") call.safety = "write";
    for (const [hedge, afterMs] of this.#hedges ?? []) {
      const winner = current === hedge ? "second" : current === this.#first ? "first" : "neither";
      this.#emit(hedge, afterMs, isAnswered ? winner : "neither");
    }
  }

  #cancel(loser: Attempt<R>, finding: Finding): void {
    const { endpoint, operation } = loser;
    const { scope, scope: { client }, circuitRound: round, pinnedConnection } = operation;
    // A second copy cannot write, so a first one that a replica refuses as a write may still go to the primary.
    const isHarmless = pinnedConnection !== undefined || (loser !== this.#first && this.#isWrite);
    if (loser.cancel() && !isHarmless) this.#operation.mayHaveRun = true;
    tellAttempt(operation, endpoint, undefined, true);
    if (finding !== "slow") scope.poolOf(endpoint).cancelUnwantedConnects();
    if (finding === "overdue") reportSilent(client, endpoint, round);
    else if (finding === "slow" && loser === this.#first && operation.hedge) {
      client.hooks.hedging?.overtaken(client, endpoint, operation);
    } else reportOvertaken(client, endpoint, round);
  }

  #emit(hedge: Attempt<R>, afterMs: number, winner?: "first" | "second" | "neither"): void {
    const { endpoint, timer, operation: { scope: { client } } } = this.#first;
    const { finding } = timer.watcher;
    const because = finding === "reported" ? describeNow(client, endpoint).reasons[0] : undefined;
    client.bus.emit({
      type: "hedge",
      endpoint: endpoint.id,
      to: hedge.endpoint.id,
      afterMs,
      ...(winner === undefined
        ? { phase: "sent", because: because ?? finding }
        : { phase: "over", winner }),
    });
  }
}

/** Not an unknown function on a primary, nor a script, whose second copy not every connector can keep from writing. */
function mayRunTwice({ safety, refusesHedge, batch, isScript, plan }: Operation): boolean {
  if (safety !== "read" || refusesHedge || isScript) return false;
  return batch !== undefined || plan.classification.statements <= 1;
}

/** One pause of a server overtakes all its reads together: that makes it suspect, and opens no circuit. A trial fails. */
function reportSilent(client: CallClient, endpoint: HealthEndpoint, round: number): void {
  if (describeNow(client, endpoint).phase !== "closed") {
    reportEndpointFailure(client, endpoint, "disconnected", { round, by: "query" });
  } else suspect(client, endpoint);
}

/** Whether the read can still move if the retry budget refuses its copy (`endpointSilent`). */
function movesWithoutBudget<R>({ lease, endpoint, operation }: Attempt<R>): boolean {
  return !lease && endpoint.answered === 0 && !operation.scope.client.settings.hasOwnRetryBudget;
}

/** Limits the silence of a sent read that gets no copy. Returns when to check again. */
function limitIfSent<R>({ lease, timer }: Attempt<R>, now: number): number {
  return lease ? now + timer.watcher.limitSilence(now) : Infinity;
}
