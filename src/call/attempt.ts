/**
 * One attempt of a call on one endpoint: take a connection from the pool, run the statement, within the deadline. An
 * attempt that is given up leaves nothing behind: its connection is destroyed, or its place in the queue or in
 * a pipeline is freed.
 *
 * Written with callbacks: this is the hot path, and a race of promises would leave the losers alive.
 *
 * @module
 */

import { type AttemptCallbacks, type AttemptError, Resolvers } from "./attempt-callbacks.ts";
import type { Failure } from "../model/failure.ts";
import type { Answer } from "../model/result.ts";
import { classifyAttempt, type LocalFailure } from "./local-failure.ts";
import { abandoned, began, ended, overtaken } from "../health/rules/load.ts";
import { isOtherRequestIo } from "../outcomes/other-request-io.ts";
import type { CloseReason } from "../model/connection-event.ts";
import type { Connection } from "../ports/connector.ts";
import type { Timer } from "../ports/runtime.ts";
import { sendEarlyRead, type SentEarly } from "./early-read.ts";
import { safetyOn } from "../routing/select-endpoint.ts";
import {
  aborted,
  acquireTimeout,
  connectionEnded,
  deadlinePassed,
  keepsWaiting,
  loginBroke,
  mayJoin,
  pipelineBroke,
  refusedByPool,
  whyNotUsable,
} from "./attempt-failures.ts";
import { livenessCheckDelayMs } from "./liveness-check-delay.ts";
import { type CheckedAttempt, LivenessCheck } from "./liveness-check.ts";
import {
  isAnswerInDoubt,
  isOnReplaced,
  primaryReplaced,
  REPLACEMENT_CHECK_MS,
} from "./replaced-primary.ts";
import { closeWindowIfDue } from "../health/adaptive-concurrency.ts";
import { type Lease, noteStatement } from "../pool/lease.ts";
import { Pipeline, type PipelineMember } from "../pool/pipelining/pipeline.ts";
import type { Lane } from "../pool/pipelining/rules/limits.ts";
import { isQuick, type StatementCost } from "../time/statement-cost.ts";
import { laneOf } from "../pool/pipelining/choose-lane.ts";
import { recordCost, recordFailedCost } from "../pool/pipelining/record-cost.ts";
import { pinConnection, sendPipelined } from "./operation.ts";
import type { Pool } from "../pool/pool.ts";
import { asFailure } from "../pool/pool-failure.ts";
import { handleAnswer, isAlive } from "../health/probe.ts";
import { reportSilence } from "../health/record-attempt.ts";
import type { WatchedWork } from "../async/request-watchdog.ts";
import type { Entry } from "../async/deadline-timers.ts";
import type { CallClient, Operation } from "./state.ts";
import { isKeptByCaller, runStatement, type StatementStart } from "./run-statement.ts";
import { recordLoadFailure } from "./attribute-failure.ts";
import { PipelineCopy, recordLostCopy } from "./second-copy.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { noteBreak } from "./retry/crashes.ts";

/**
 * Runs the call's statement on the endpoint. Rejects with a `Failure` (of the connector, still to be classified), a
 * `LocalFailure`, or a `ClosedError`, which ends the call.
 */
export function attempt<R>(
  client: CallClient,
  endpoint: HealthEndpoint,
  operation: Operation,
): Promise<Answer<R>> {
  return new Promise((resolve, reject) => {
    new Attempt<R>(client, endpoint, operation, new Resolvers(resolve, reject)).start();
  });
}

/** One running attempt. */
export class Attempt<R>
  implements PipelineMember, Entry, WatchedWork, StatementStart, CheckedAttempt {
  dueAt = 0;
  place = -1;
  turn = 0;
  previous: Entry | undefined = undefined;
  next: Entry | undefined = undefined;
  timer: Timer | undefined = undefined;
  waitsSince: number;
  lane: Lane;
  readonly #client: CallClient;
  readonly endpoint: HealthEndpoint;
  readonly #pool: Pool;
  readonly operation: Operation;
  readonly #callbacks: AttemptCallbacks<R, Attempt<R>>;
  /**
   * When the statement could begin: the wait for a connection is not part of the endpoint's latency. Measured in
   * `deadlineTimers.awake` time, so that a busy event loop of our own is not part of it either.
   */
  #runAt: number;
  /** Until when the attempt may wait for a connection, in `deadlineTimers.awake` time; `undefined`: it had not to wait. */
  #acquireBy: number | undefined = undefined;
  /** How many callers the queue had served when that wait began. */
  #servedBefore = 0;
  lease: Lease | undefined = undefined;
  /** The pipeline in which the statement was sent. It returns the connection to the pool, not the attempt. */
  #pipeline: Pipeline | undefined = undefined;
  #early: SentEarly<R> | undefined = undefined;
  #copy: PipelineCopy<R> | undefined = undefined;
  isSettled = false;
  #isForsaken = false;
  #checkAt: number;
  #liveness: LivenessCheck | undefined = undefined;
  /** When to call `overdue`: a hedged read may start another attempt then. */
  overdueAt: number | undefined = undefined;

  constructor(
    client: CallClient,
    endpoint: HealthEndpoint,
    operation: Operation,
    callbacks: AttemptCallbacks<R, Attempt<R>>,
  ) {
    this.#client = client;
    this.endpoint = endpoint;
    this.#pool = operation.scope.poolOf(endpoint);
    this.operation = operation;
    this.#callbacks = callbacks;
    this.waitsSince = operation.now;
    this.lane = this.#pool.pipelines.isOn ? laneOf(operation, this.#pool) : "alone";
    this.#runAt = client.deadlineTimers.awake(operation.now) - (operation.batch?.aheadMs ?? 0);
    this.#checkAt = operation.now + livenessCheckDelayMs(client, operation);
  }

  get until(): number {
    return this.operation.deadlineAt;
  }

  get cost(): StatementCost {
    return this.operation.plan.cost;
  }

  get hasToStay(): boolean {
    return this.#copy?.isWrite === true;
  }

  /** Asked anew each time: the text may have turned out slow while the call waited. */
  #isQuick(): boolean {
    return (this.lane === "read" || this.lane === "write") && isQuick(this.cost);
  }

  start(): void {
    if (this.operation.trace !== undefined) this.operation.attemptBeganAt = this.operation.now;
    closeWindowIfDue(this.#client, this.endpoint, this.operation.now);
    began(this.endpoint.member.load);
    this.#client.requestWatchdog?.add(this, this.operation.now);
    if (this.operation.signal !== undefined) {
      // A signal that has fired already sends no event.
      if (this.operation.signal.aborted) return this.abort();
      this.#pool.abortListeners.add(this.operation.signal, this);
    }
    if (this.#isQuick()) this.#pool.bulkhead.quickAt = this.operation.now;
    if (this.#isQuick() && this.#pool.pipelines.addArrival(this)) {
      return this.#arm(this.operation.now);
    }
    const lease = this.operation.pinnedConnection?.lease ??
      this.#pool.acquire(this, this.operation.now);
    if (this.isSettled) return;
    if (lease !== undefined) this.lease = lease;
    else this.#waitFrom(this.#runAt);
    this.#arm(this.operation.now);
    if (lease !== undefined) this.#run(lease);
  }

  sendEarly(connection: Connection): Promise<unknown> | undefined {
    // Only once: a read that breaks its connection would be sent again and again.
    if (this.#early !== undefined) return undefined;
    this.#early = sendEarlyRead<R>(this.endpoint, connection, this.operation);
    if (this.#early !== undefined) this.begins();
    return this.#early?.answer;
  }

  granted(lease: Lease): void {
    if (this.#early?.connection !== lease.connection) {
      if (this.#early?.take !== undefined) this.#early.connection.destroy();
      this.#dropEarly();
      this.begins();
    }
    const localFailure = whyNotUsable(this.#client, this.endpoint, this.operation, lease);
    if (localFailure === undefined) this.#run(lease);
    else this.#fail(localFailure);
  }

  join(pipeline: Pipeline): boolean {
    const { lease } = pipeline;
    const operation = this.operation;
    const hasWaited = this.#acquireBy !== undefined;
    if (
      hasWaited && !(this.#isQuick() && mayJoin(this.#client, this.endpoint, operation, lease))
    ) {
      return false;
    }
    if (!sendPipelined(this.endpoint, pipeline, operation)) return false;
    if (hasWaited) this.#runAt = pipeline.beganAt;
    this.#hold(lease);
    this.#pipeline = pipeline;
    return true;
  }

  stalled(): void {
    if (this.#copy !== undefined) return;
    const { load } = this.endpoint.member;
    const operation = this.operation;
    this.#copy = new PipelineCopy<R>(
      this.endpoint,
      operation,
      this.waitsSince,
      (answer, ranMs) => {
        this.#pipeline?.forget(this);
        this.#settle();
        operation.now = this.#client.runtime.clock.now();
        operation.serviceMs = ranMs;
        ended(load, ranMs, operation.now);
        this.#callbacks.resolve(answer, this);
      },
    );
    this.#pool.requeue(this.#copy);
  }

  requeue(lost?: Failure): void {
    const { runtime, deadlineTimers } = this.#client;
    const now = runtime.clock.now();
    if (lost && this.#pipeline?.isCoalesced) noteBreak(this, lost, this.ranMs(now));
    if (lost !== undefined) this.#recordLost(pipelineBroke(lost));
    this.#copy?.cancel();
    this.#copy = undefined;
    this.lane = "alone";
    this.lease = this.#pipeline = undefined;
    this.#waitFrom(deadlineTimers.awake(now));
    deadlineTimers.remove(this);
    this.#arm(now);
    this.#pool.requeue(this);
  }

  interrupted(failure: Failure): void {
    this.#fail(pipelineBroke(failure));
  }

  refused(failure: Failure): void {
    this.#fail(refusedByPool(this.endpoint, this.operation, failure));
  }

  /** Ends this attempt without a report, because the other one of a hedged read won. Returns whether it was sent. */
  cancel(): boolean {
    const { load } = this.endpoint.member;
    const lease = this.lease;
    const operation = this.operation;
    this.#settle();
    operation.now = this.#client.runtime.clock.now();
    if (lease === undefined) {
      this.#pool.forget(this);
      operation.serviceMs = 0;
      abandoned(load);
      return false;
    }
    this.#destroyConnection(lease, "overtaken");
    operation.serviceMs = this.ranMs(operation.now);
    overtaken(load, operation.serviceMs, operation.now);
    return true;
  }

  /** One timer serves the hedge, the liveness check, the acquire timeout and the deadline: it is set to the next one. */
  wake(): void {
    if (this.isSettled) return;
    const now = this.#client.runtime.clock.now();
    this.#followProgress(now);
    if (now >= this.operation.deadlineAt) return this.#expire();
    const isLate = this.#liveness !== undefined || now >= this.#checkAt;
    if (isLate && this.lease && isOnReplaced(this.endpoint, this.operation, this.lease, now)) {
      return this.giveUp(primaryReplaced("unknown"));
    }
    if (this.#acquireDeadline(now) <= now) {
      const served = this.#pool.counts.waited - this.#servedBefore;
      if (!keepsWaiting(this.endpoint, this.operation, served, now)) {
        return this.giveUp(acquireTimeout(this.operation.scope, this.endpoint));
      }
      this.#waitFrom(this.#client.deadlineTimers.awake(now));
    }
    if (this.overdueAt !== undefined && now >= this.overdueAt) {
      this.overdueAt = this.#callbacks.overdue?.(now, this.overdueAt, this);
      if (this.isSettled) return;
    }
    if (now >= this.#checkAt) {
      this.#liveness ??= new LivenessCheck(this.endpoint, this.operation, this);
      this.#checkAt = now + this.#liveness.run(now);
      if (this.isSettled) return;
    }
    this.#arm(now);
  }

  /** The time in which a stream or a COPY waits for the application is not the endpoint's. */
  #followProgress(now: number): void {
    const { transfer, startedAt, timeoutMs } = this.operation;
    const progress = transfer !== undefined && "progress" in transfer
      ? transfer.progress
      : undefined;
    if (progress === undefined) return;
    const since = Math.max(startedAt, progress.waitsSince ?? now);
    this.operation.deadlineAt = since + timeoutMs;
    this.#runAt = this.#client.deadlineTimers.awake(now) - (now - since);
    this.#checkAt = Math.max(this.#checkAt, since + this.#client.settings.probe.doubtAfterMs);
  }

  #waitFrom(awakeAt: number): void {
    this.#acquireBy = awakeAt + this.#client.settings.pool.acquireTimeoutMs;
    this.#servedBefore = this.#pool.counts.waited;
  }

  #arm(now: number): void {
    let dueAt = Math.min(this.operation.deadlineAt, this.#checkAt);
    if (this.overdueAt !== undefined) {
      dueAt = Math.min(dueAt, this.overdueAt);
    }
    if (this.lease === undefined) {
      dueAt = Math.min(dueAt, this.#acquireDeadline(now));
    } else if (this.#liveness !== undefined) dueAt = Math.min(dueAt, now + REPLACEMENT_CHECK_MS);
    this.#client.deadlineTimers.set(this, dueAt, now);
  }

  /**
   * When the wait for a connection ends. The timer and the check use this same expression: two that round differently
   * would wake the attempt again and again without ending it.
   */
  #acquireDeadline(now: number): number {
    if (this.lease !== undefined || this.#acquireBy === undefined) return Infinity;
    return now + this.#acquireBy - this.#client.deadlineTimers.awake(now);
  }

  #hold(lease: Lease): void {
    this.lease = lease;
    if (this.operation.mayWrite) {
      this.operation.safety = safetyOn(this.endpoint, lease.connection);
    }
  }

  #run(lease: Lease): void {
    this.#hold(lease);
    noteStatement(lease, this.#pool.clock);
    if (isOnReplaced(this.endpoint, this.operation, lease, Infinity)) {
      return this.giveUp(primaryReplaced("no"));
    }
    if (!lease.connection.usable) {
      return void connectionEnded(lease.connection).then((localFailure) => {
        if (!this.isSettled) this.#destroyConnection(lease, "broken");
        this.#fail(localFailure);
      });
    }
    if (this.#isQuick() && this.#early === undefined) {
      const pipeline = new Pipeline(this.#pool, lease, this, this.#runAt);
      if (sendPipelined(this.endpoint, pipeline, this.operation)) {
        this.#pipeline = pipeline;
        return this.#pool.pipelines.begin(pipeline, this);
      }
    }
    this.#early?.take?.();
    (this.#early?.answer ?? runStatement<R>(this.endpoint, lease, this.operation, this)).then(
      (answer) => this.answered(lease, answer, this.#client.runtime.clock.now()),
      (thrown: unknown) => this.failed(lease, thrown),
    );
  }

  answered(lease: Lease, answer: Answer<R>, now: number): void {
    if (this.isSettled) return;
    const operation = this.operation;
    const endpoint = this.endpoint;
    if (isAnswerInDoubt(endpoint, operation, lease, now)) {
      return this.giveUp(primaryReplaced("unknown"));
    }
    if (operation.transfer !== undefined) this.#followProgress(now);
    const awakeAt = this.#client.deadlineTimers.awake(now);
    operation.now = now;
    operation.serviceMs = awakeAt - this.#runAt;
    if (this.#pool.pipelines.isOn && operation.pinnedConnection === undefined) {
      recordCost(operation, this.#pool, this.#pipeline, awakeAt);
    }
    this.#settle();
    if (operation.pinnedConnection?.isOpening === true) abandoned(endpoint.member.load);
    else ended(endpoint.member.load, operation.serviceMs, operation.now);
    handleAnswer(operation.scope, endpoint, lease.connection);
    if (operation.pinnedConnection === undefined) this.#releaseConnection(lease);
    else pinConnection(operation, endpoint, lease);
    this.#callbacks.resolve(answer, this);
  }

  failed(lease: Lease, thrown: unknown): void {
    if (this.isSettled) return;
    const failure = asFailure(thrown);
    // Cloudflare Workers: a connection that belongs to another request must not even be closed here.
    if (isOtherRequestIo(failure)) return this.#fail(failure);
    if (failure.connection === "broken") this.#destroyConnection(lease, "broken");
    else if (this.operation.pinnedConnection?.lease === undefined) {
      this.#releaseConnection(lease, failure);
    }
    this.#fail(failure);
  }

  abort(): void {
    this.giveUp(aborted(this.lease !== undefined));
  }

  #expire(): void {
    const sent = this.lease !== undefined;
    this.operation.serviceMs = sent ? this.ranMs(this.#client.runtime.clock.now()) : 0;
    // A short deadline says nothing about the endpoint: the circuit counts it only if a probe fails as well.
    if (sent) {
      reportSilence(
        this.operation.scope,
        this.endpoint,
        isAlive(this.operation.scope, this.endpoint),
      );
    }
    this.giveUp(deadlinePassed(this.operation, sent ? undefined : this.#pool.permits));
  }

  giveUp(localFailure: LocalFailure): void {
    if (this.isSettled) return;
    if (this.lease === undefined) this.#pool.forget(this);
    else this.#destroyConnection(this.lease, "abandoned");
    this.#fail(localFailure);
  }

  #fail(reason: AttemptError): void {
    if (this.isSettled) return;
    const now = this.operation.now = this.#client.runtime.clock.now();
    // A server that refuses a login runs nothing of what came with it.
    const isRefused = "origin" in reason && reason.origin === "server";
    if (this.lease === undefined && !isRefused) this.#dropEarly();
    this.#settle();
    const sent = this.lease !== undefined;
    if ("origin" in reason) noteBreak(this, reason, this.ranMs(now));
    if (sent) recordFailedCost(this.operation, this.#pool, this.#runAt, this.ranMs(now));
    recordLoadFailure(this.endpoint.member.load, reason, {
      sent,
      elapsedMs: this.ranMs(now),
      now,
    });
    this.#callbacks.reject(reason, this);
  }

  /** The read that was sent with a login may have run, and its answer will not be used. */
  #dropEarly(): void {
    const early = this.#early;
    this.#early = undefined;
    // A transaction has kept nothing.
    if (early !== undefined && early.take === undefined) this.#recordLost(loginBroke());
  }

  #recordLost(failure: LocalFailure): void {
    const failed = classifyAttempt(failure, this.endpoint, this.operation);
    recordLostCopy(this.endpoint, this.operation, failed);
  }

  /** Its request was cut off (Workers): a call that never ends must not count as load for ever. */
  onAbandoned(): void {
    this.#isForsaken = true;
    abandoned(this.endpoint.member.load);
  }

  begins(): void {
    this.#runAt = this.#client.deadlineTimers.awake(this.#client.runtime.clock.now());
  }

  ranMs(now: number): number {
    this.#followProgress(now);
    return this.#client.deadlineTimers.awake(now) - this.#runAt;
  }

  #settle(): void {
    this.isSettled = true;
    this.#copy?.cancel();
    this.#client.deadlineTimers.remove(this);
    this.#client.requestWatchdog?.remove(this);
    if (this.lane === "slow") this.#pool.bulkhead.leave(this);
    if (this.#isForsaken) began(this.endpoint.member.load);
    const { signal } = this.operation;
    if (signal !== undefined) this.#pool.abortListeners.delete(signal, this);
  }

  #releaseConnection(lease: Lease, failure?: Failure): void {
    if (this.#pipeline !== undefined) return;
    if (isKeptByCaller(this.endpoint, this.operation, lease, failure)) return;
    const { classification } = this.operation.statement;
    this.#pool.release(lease, !classification.leavesState, this.operation.now);
  }

  #destroyConnection(lease: Lease, because: CloseReason): void {
    if (this.#pipeline !== undefined) return this.#pipeline.leave(this, because);
    if (this.operation.pinnedConnection?.lease === lease) {
      this.operation.pinnedConnection.lease = undefined;
    }
    this.#pool.destroy(lease, because);
  }
}
