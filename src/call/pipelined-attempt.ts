/**
 * An attempt that may share a connection with others if its text is quick (`pool/pipelining/`); or whose text is known to
 * be slow, and has to pass the bulkhead.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import type { Answer } from "../model/result.ts";
import { classifyAttempt, disconnected } from "./local-failure.ts";
import { ended } from "../health/rules/load.ts";
import type { CloseReason } from "../model/connection-event.ts";
import type { Timer } from "../ports/runtime.ts";
import { whyNoLonger } from "../routing/select-endpoint.ts";
import { isAnswerInDoubt } from "./replaced-primary.ts";
import type { Lease, Waiter } from "../pool/lease.ts";
import { Pipeline, type PipelineMember } from "../pool/pipelining/pipeline.ts";
import type { Lane } from "../pool/pipelining/rules/limits.ts";
import type { StatementCost } from "../time/statement-cost.ts";
import { mayShare } from "../pool/pipelining/choose-lane.ts";
import { recordCost } from "../pool/pipelining/record-cost.ts";
import { sendPipelined } from "./operation.ts";
import { asFailure } from "../pool/pool-failure.ts";
import { runStatement } from "./run-statement.ts";
import { recordLostCopy, rememberWrite } from "./retry/second-copy.ts";
import { noteBreak } from "./retry/crashes.ts";
import { Attempt } from "./attempt.ts";
import { classifyFailure } from "../outcomes/classify-failure.ts";

/** How long a quick read that has lost the race may go on: to close its connection at once would cost more (our choice). */
const LOSER_MS = 100;

export class PipelinedAttempt<R> extends Attempt<R> implements PipelineMember {
  lane: Lane = "alone";
  /** Its second copy was refused, because it writes. */
  hasToStay = false;
  /** The pipeline in which the statement was sent. It returns the connection to the pool, not the attempt. */
  #pipeline: Pipeline | undefined;
  #copy: SecondCopy | undefined;
  /** Whether it could share a connection when it arrived. */
  #couldShare = false;

  get until(): number {
    return this.operation.deadlineAt;
  }

  get cost(): StatementCost {
    return this.operation.plan.cost;
  }

  get isCandidate(): boolean {
    return this.#couldShare || this.#mayShare();
  }

  #mayShare(): boolean {
    return mayShare(this.operation, this.lane, this.pool);
  }

  protected override acquire(): void {
    this.#couldShare = this.#mayShare();
    if (!this.#couldShare) return super.acquire();
    if (this.pool.pipelines.addArrival(this, this.operation.now)) {
      this.timer.set(this.operation.now);
    } else super.acquire();
  }

  /** Begins a pipeline, if the connection takes the statement that way. */
  protected override send(lease: Lease): Promise<Answer<R>> | undefined {
    if (!this.#mayShare()) return super.send(lease);
    const pipeline = new Pipeline(this.pool, lease, this, this.timer.runAt);
    if (!sendPipelined(this.endpoint, pipeline, this.operation)) return super.send(lease);
    this.#pipeline = pipeline;
    this.pool.pipelines.begin(pipeline, this);
    return undefined;
  }

  join(pipeline: Pipeline): boolean {
    const { hasWaited } = this.timer;
    if (hasWaited && !(this.#mayShare() && this.#mayUse(pipeline.lease))) return false;
    if (!sendPipelined(this.endpoint, pipeline, this.operation)) return false;
    if (hasWaited) this.timer.runAt = pipeline.beganAt;
    this.hold(pipeline.lease);
    this.#pipeline = pipeline;
    return true;
  }

  /** The checks of `whyNotUsable`, for a call that goes on waiting if they fail. */
  #mayUse({ connection }: Lease): boolean {
    const { endpoint, operation, pool } = this;
    const why = whyNoLonger(operation.scope.client, endpoint, operation, connection.toldRole);
    return why === undefined && !pool.waiters.refuses(operation, pool.clock.now());
  }

  stalled(): void {
    if (this.#copy) return;
    const copy: SecondCopy = {
      waitsSince: this.waitsSince,
      granted: (lease) => this.#runCopy(copy, lease),
      refused: () => {},
    };
    this.#copy = copy;
    this.pool.requeue(copy);
  }

  /** Only an answer of the copy ends the attempt. */
  #runCopy(copy: SecondCopy, lease: Lease): void {
    const { endpoint, pool, operation: first, operation: { native, scope: { client } } } = this;
    const sentAt = pool.clock.now();
    if (!this.#mayUse(lease)) return pool.release(lease, true, sentAt);
    copy.lease = lease;
    const release = (): void => {
      copy.limit?.cancel();
      copy.lease = undefined;
      pool.release(lease, true, pool.clock.now());
    };
    first.breaks ??= [];
    const operation = {
      ...first,
      isSecondCopy: true,
      native: native ? { protocol: native.protocol } : undefined,
    };
    runStatement<R>(endpoint, lease, operation, { begins: () => {} }).then((answer) => {
      release();
      const now = pool.clock.now();
      if (this.#copy !== copy || isAnswerInDoubt(this, lease, now)) return;
      this.#pipeline?.forget(this);
      this.settle();
      first.now = now;
      first.serviceMs = now - sentAt;
      ended(endpoint.member.load, first.serviceMs, now);
      this.resolve(answer);
    }, (thrown: unknown) => {
      const failure = asFailure(thrown);
      noteBreak({ endpoint, operation, lease }, failure, pool.clock.now() - sentAt);
      this.hasToStay = classifyFailure(failure, client.dialect).kind === "readOnly";
      if (this.hasToStay) rememberWrite(client, operation);
      release();
    });
  }

  #cancelCopy(copy: SecondCopy): void {
    const { lease } = copy;
    this.#copy = undefined;
    if (!lease) return this.pool.forget(copy);
    copy.limit = this.pool.clock.background(LOSER_MS, () => this.pool.destroy(lease, "overtaken"));
  }

  requeue(lost?: Failure): void {
    const { deadlineTimers } = this.operation.scope.client;
    const now = this.pool.clock.now();
    if (lost && this.#pipeline?.isCoalesced) noteBreak(this, lost, this.timer.ranMs(now));
    if (lost) this.recordLost(lost.message, lost);
    if (this.#copy) this.#cancelCopy(this.#copy);
    this.lane = "alone";
    this.#pipeline = undefined;
    this.lease = undefined;
    this.timer.waitsFrom(deadlineTimers.awake(now));
    deadlineTimers.remove(this.timer);
    this.timer.set(now);
    // With one connection it was ahead of all calls that wait, also of those with the same time.
    this.pool.requeue(this, this.pool.permits.most === 1 ? -Infinity : this.waitsSince);
  }

  /** The failure of the statement before it has counted for the endpoint already. */
  interrupted(failure: Failure): void {
    this.fail(disconnected("unknown", failure.message, failure));
  }

  /** What was sent may have run, and its answer will not be used. */
  protected recordLost(message: string, earlier?: Failure): void {
    const { endpoint, operation } = this;
    const failed = classifyAttempt(disconnected("unknown", message, earlier), endpoint, operation);
    recordLostCopy(endpoint, operation, failed);
  }

  protected override recordCost(): void {
    recordCost(this.operation, this.pool, this.#pipeline, this.timer.runAt);
  }

  protected override settle(): void {
    super.settle();
    if (this.#copy) this.#cancelCopy(this.#copy);
    if (this.lane === "slow") this.pool.bulkhead.leave(this);
  }

  protected override release(lease: Lease): void {
    if (!this.#pipeline) super.release(lease);
  }

  protected override destroy(lease: Lease, because: CloseReason): void {
    if (!this.#pipeline) super.destroy(lease, because);
    else this.#pipeline.leave(this, because);
  }
}

/** Of a read that waits behind a slow statement in its pipeline. */
interface SecondCopy extends Waiter {
  /** While it runs. */
  lease?: Lease | undefined;
  limit?: Timer;
}
