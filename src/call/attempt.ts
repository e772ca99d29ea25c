/**
 * One attempt of a call on one endpoint: take a connection from the pool, run the statement, give the connection back.
 * An attempt that is given up leaves nothing behind: its connection is destroyed, or its place in the queue is freed.
 *
 * Written with callbacks: this is the hot path, and a race of promises would leave the losers alive.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import type { Answer } from "../model/result.ts";
import type { LocalFailure } from "./local-failure.ts";
import { abandoned, began, ended, overtaken } from "../health/rules/load.ts";
import { isOtherRequestIo } from "../outcomes/other-request-io.ts";
import type { CloseReason } from "../model/connection-event.ts";
import { safetyOn } from "../routing/select-endpoint.ts";
import { connectionEnded, refusedByPool, whyNotUsable } from "./attempt-failures.ts";
import { isAnswerInDoubt, isOnReplaced, primaryReplaced } from "./replaced-primary.ts";
import { closeWindowIfDue } from "../health/adaptive-concurrency.ts";
import { type Lease, noteStatement, type Waiter } from "../pool/lease.ts";
import { recordCost, recordFailedCost } from "../pool/pipelining/record-cost.ts";
import type { Pool } from "../pool/pool.ts";
import { asFailure } from "../pool/pool-failure.ts";
import type { Operation } from "./state.ts";
import { runStatement } from "./run-statement.ts";
import { recordLoadFailure } from "./attribute-failure.ts";
import type { HealthEndpoint } from "../health/state.ts";
import { noteBreak } from "./retry/crashes.ts";
import type { AttemptError, RunningAttempt } from "./running-attempt.ts";
import { AttemptTimer } from "./attempt-timer.ts";
import { checkServer, isSent, needsServerCheck } from "./deferred-login.ts";
import { LostWhileIdle } from "./lost-while-idle.ts";
import { handleAnswer } from "../health/probes/requests.ts";

/** An attempt with a connection of its own. `begin-attempt.ts` says when a call gets another kind. */
export class Attempt<R> implements Waiter {
  declare readonly endpoint: HealthEndpoint;
  declare readonly operation: Operation;
  declare readonly pool: Pool;
  declare readonly timer: AttemptTimer;
  /** One of the two is called once, or none if the attempt is cancelled. */
  resolve!: (answer: Answer<R>) => void;
  reject!: (reason: AttemptError) => void;
  declare waitsSince: number;
  lease: Lease | undefined = undefined;
  serverCheck: RunningAttempt["serverCheck"] = undefined;
  isSettled = false;

  constructor(endpoint: HealthEndpoint, operation: Operation, pool: Pool) {
    this.endpoint = endpoint;
    this.operation = operation;
    this.pool = pool;
    this.waitsSince = operation.now;
    this.timer = new AttemptTimer(this);
  }

  start(resolve: Attempt<R>["resolve"], reject: Attempt<R>["reject"]): void {
    const { endpoint, operation } = this;
    this.resolve = resolve;
    this.reject = reject;
    if (operation.trace) operation.attemptBeganAt = operation.now;
    closeWindowIfDue(operation.scope.client, endpoint, operation.now);
    began(endpoint.member.load);
    this.timer.start();
    if (!this.isSettled) this.acquire();
  }

  /** Takes a connection, or waits until the pool calls `granted` or `refused`. */
  protected acquire(): void {
    const { pinnedConnection, native, now } = this.operation;
    const lease = pinnedConnection?.lease ?? (native?.owner ?? this.pool).acquire(this, now);
    if (this.isSettled) return;
    if (lease) this.lease = lease;
    else this.timer.waitsFrom(this.timer.runAt);
    this.timer.set(now);
    if (lease) this.#run(lease);
  }

  granted(lease: Lease, hasBegun = false): void {
    if (!hasBegun) this.timer.begins();
    const failure = whyNotUsable(this, lease);
    if (!failure) this.#run(lease);
    else this.fail(failure);
  }

  refused(failure: Failure): void {
    this.fail(refusedByPool(this, failure));
  }

  #run(lease: Lease): void {
    this.hold(lease);
    noteStatement(lease, this.pool.clock);
    if (isOnReplaced(this, lease, Infinity)) return this.giveUp(primaryReplaced("no"));
    if (!lease.connection.usable) {
      if (lease.connection.wasLostWhileIdle) return this.#leaveLost(lease);
      return void connectionEnded(lease.connection).then((failure) => {
        if (!this.isSettled) this.destroy(lease, "broken");
        this.fail(failure);
      });
    }
    if (this.operation.safety === "write" && needsServerCheck(this, lease.connection)) {
      return this.#runAfterCheck(lease);
    }
    this.send(lease)?.then(
      (answer) => this.answered(lease, answer, this.pool.clock.now()),
      (thrown: unknown) => this.failed(lease, thrown),
    );
  }

  #runAfterCheck(lease: Lease): void {
    this.serverCheck = "running";
    checkServer(lease.connection).then(() => {
      if (this.isSettled) return;
      this.serverCheck = "passed";
      this.timer.begins();
      this.#run(lease);
    }).catch((thrown: unknown) => this.failed(lease, thrown));
  }

  protected hold(lease: Lease): void {
    this.lease = lease;
    if (this.operation.mayWrite) this.operation.safety = safetyOn(this.endpoint, lease.connection);
  }

  /** `undefined`: `answered` or `failed` will be called without a promise. */
  protected send(lease: Lease): Promise<Answer<R>> | undefined {
    return runStatement<R>(this.endpoint, lease, this.operation, this.timer);
  }

  answered(lease: Lease, answer: Answer<R>, now: number): void {
    if (this.isSettled) return;
    if (isAnswerInDoubt(this, lease, now)) return this.giveUp(primaryReplaced("unknown"));
    const { endpoint, operation, operation: { pinnedConnection } } = this;
    operation.now = now;
    operation.serviceMs = this.timer.ranMs(now);
    if (!pinnedConnection) this.recordCost();
    this.settle();
    if (pinnedConnection?.isOpening) abandoned(endpoint.member.load);
    else ended(endpoint.member.load, operation.serviceMs, now);
    handleAnswer(operation.scope, endpoint, lease.connection);
    if (!pinnedConnection) this.release(lease);
    else {
      // The connection is kept for the transaction's next statement.
      if (pinnedConnection.lease !== lease) pinnedConnection.routedAs = operation;
      pinnedConnection.lease = lease;
      pinnedConnection.endpoint = endpoint;
    }
    this.resolve(answer);
  }

  failed(lease: Lease, thrown: unknown): void {
    if (this.isSettled) return;
    const failure = asFailure(thrown);
    // Cloudflare Workers: a connection that belongs to another request must not even be closed here.
    if (isOtherRequestIo(failure)) return this.fail(failure);
    if (failure.phase === "connecting" && lease.connection.wasLostWhileIdle) {
      return this.#leaveLost(lease);
    }
    if (failure.connection === "broken") this.destroy(lease, "broken");
    else if (!this.operation.pinnedConnection?.lease) this.release(lease);
    this.fail(failure);
  }

  #leaveLost(lease: Lease): void {
    // The others have not been watched either, and a reservation tries only a few.
    this.pool.closeIdleOnes();
    this.destroy(lease, "lost while idle");
    // Without a lease, the attempt's time does not count as the endpoint's.
    this.lease = undefined;
    this.fail(new LostWhileIdle(lease.connection.endedBy));
  }

  giveUp(failure: LocalFailure): void {
    if (this.isSettled) return;
    this.#leave("abandoned");
    this.fail(failure);
  }

  /** Ends it without a report, because another attempt of the call has decided. Returns whether it was sent. */
  cancel(): boolean {
    const { operation, lease } = this;
    const wasSent = isSent(this);
    this.settle();
    operation.now = this.pool.clock.now();
    this.#leave("overtaken");
    operation.serviceMs = lease ? this.timer.ranMs(operation.now) : 0;
    overtaken(this.endpoint.member.load, operation.serviceMs, operation.now);
    return wasSent;
  }

  #leave(because: CloseReason): void {
    if (!this.lease) this.pool.forget(this);
    else this.destroy(this.lease, because);
  }

  protected fail(reason: AttemptError): void {
    if (this.isSettled) return;
    const now = this.pool.clock.now();
    this.operation.now = now;
    this.settle();
    const ranMs = this.timer.ranMs(now);
    if ("origin" in reason) noteBreak(this, reason, ranMs);
    if (this.lease) {
      this.operation.connectBy += ranMs;
      recordFailedCost(this.operation, this.pool, this.timer.runAt, ranMs);
    }
    recordLoadFailure(this, reason, ranMs);
    this.reject(reason);
  }

  protected recordCost(): void {
    recordCost(this.operation, this.pool, undefined, this.timer.runAt);
  }

  protected settle(): void {
    this.isSettled = true;
    this.timer.stop();
  }

  protected release(lease: Lease): void {
    const { classification } = this.operation.statement;
    this.pool.release(lease, !classification.leavesState, this.operation.now);
  }

  protected destroy(lease: Lease, because: CloseReason): void {
    const { pinnedConnection } = this.operation;
    if (pinnedConnection?.lease === lease) pinnedConnection.lease = undefined;
    this.pool.destroy(lease, because);
  }
}
