/**
 * One pipeline: statements that were sent on one connection in one write. It holds the connection until the last of them
 * is answered, and gives each its own outcome.
 *
 * A cancel request names a connection, not a statement. So a statement whose caller has left runs on while another caller
 * waits on the connection, and is cancelled only when none does.
 *
 * @module
 */

import type { CloseReason } from "../../model/connection-event.ts";
import { type Failure, NOT_RUN, READ_AGAIN } from "../../model/failure.ts";
import type { Answer } from "../../model/result.ts";
import type { PipelineReceiver } from "../../ports/connector.ts";
import type { Clock } from "../../ports/runtime.ts";
import { expectedMs, recordSlowRun, type StatementCost } from "../../time/statement-cost.ts";
import type { Lease, Waiter } from "../lease.ts";
import { asFailure } from "../pool-failure.ts";
import { COALESCING_PROBATION } from "./rules/coalescing.ts";
import type { Lane } from "./rules/limits.ts";
import type { Permits } from "../rules/permits.ts";
import type { PoolCounts } from "../pool-counts.ts";
import type { Queue } from "../../async/queue.ts";

/** A call's statement, as a pipeline sees it. Unless it leaves, exactly one of the last four functions is called. */
export interface PipelineMember extends Waiter {
  readonly lane: Lane;
  readonly cost: StatementCost;
  /** Whether its text was quick enough when it arrived, or is so now. `join` decides. */
  readonly isCandidate: boolean;
  /** Its deadline. */
  readonly until: number;
  /** Its second copy was refused: only this pipeline can answer it. */
  readonly hasToStay: boolean;
  /** Sends the statement behind the others. `false`: it cannot go there, and nothing has changed. */
  join(pipeline: Pipeline): boolean;
  /** The read waits behind a slow statement. It stays in the pipeline, and may send a second copy elsewhere. */
  stalled(): void;
  answered(lease: Lease, answer: Answer<unknown>, now: number): void;
  failed(lease: Lease, failure: Failure): void;
  /** The connection broke while a statement before this write was running. The write may have run. */
  interrupted(failure: Failure): void;
  /** The statement has to be sent again, on a connection of its own. `lost`: why its answer will not come, if it may have run. */
  requeue(lost?: Failure): void;
}

/** The parts of a pool that its pipelines use. */
export interface PipeliningPool {
  readonly permits: Permits;
  readonly counts: PoolCounts;
  readonly clock: Clock;
  readonly waiters: Queue<Waiter>;
  readonly leases: ReadonlySet<Lease>;
  readonly generation: number;
  readonly keeps: boolean;
  readonly isClosed: boolean;
  readonly bulkhead: { quickAt: number };
  readonly pipelines: {
    readonly awaitsArrivals: boolean;
    ended(pipeline: Pipeline): void;
    pauseCoalescing(statements: number): void;
  };
  release(lease: Lease, reuse: boolean, now: number): void;
  destroy(lease: Lease, because: CloseReason): void;
}

const RESOLVED: Promise<void> = Promise.resolve();

export class Pipeline implements PipelineReceiver {
  readonly lease: Lease;
  readonly lane: Lane;
  /** The deadline of the first statement. */
  readonly until: number;
  /** The expected server time of all statements. */
  costMs: number;
  checksWithoutAnswer = 0;
  /** When the first statement was sent, in the members' own time. */
  readonly beganAt: number;
  /** When the last answer came, in that time: the server began the next statement then. */
  answeredAt: number | undefined = undefined;
  /** How long the first answer took. */
  firstAnswerMs = 0;
  /** Whether its answers may be coalesced (`rules/coalescing.ts`). */
  mayCoalesce = false;
  /** Whether the answer before the statement that is being added may wait for that one. */
  coalesces = false;
  /** Whether any answer does so. The connection sets it. */
  isCoalesced = false;
  readonly #pool: PipeliningPool;
  /** In the order in which they were sent; `undefined`: it has ended or left. */
  readonly #members: (PipelineMember | undefined)[];
  /** What the connection has reported and the members have not been told yet. */
  #outcomes: (Answer | Failure)[] | undefined;
  /** The place of the first unanswered statement. Unless answers are coalesced, the server is running it. */
  #running = 0;
  #isBroken = false;
  #hasLostCaller = false;

  constructor(pool: PipeliningPool, lease: Lease, first: PipelineMember, beganAt: number) {
    this.beganAt = beganAt;
    this.#pool = pool;
    this.lease = lease;
    this.lane = first.lane;
    this.until = first.until;
    this.costMs = expectedMs(first.cost);
    this.#members = [first];
  }

  get expectsMore(): boolean {
    return this.#pool.permits.waiting > 0 || this.#pool.pipelines.awaitsArrivals;
  }

  get depth(): number {
    return this.#members.length;
  }

  /** Whether an answer has come. After the last one the connection may be another call's. */
  get hasAnswered(): boolean {
    return this.#running > 0;
  }

  /** Adds a statement that was sent. */
  add(member: PipelineMember): void {
    this.#countWaiting(1);
    this.#members.push(member);
    this.costMs += expectedMs(member.cost);
  }

  /**
   * The members are told in a microtask, because the connection is still reading and cannot take the next caller's
   * statement. One serves all answers that came together: a promise for each would be a sixth of what a call allocates.
   */
  readonly resolve = (outcome: Answer | Failure): void => {
    if (this.#outcomes) {
      this.#outcomes.push(outcome);
      return;
    }
    const outcomes = [outcome];
    this.#outcomes = outcomes;
    void RESOLVED.then(() => this.#deliver(outcomes));
  };

  readonly reject = (failure: Failure): void => this.resolve(asFailure(failure));

  /** The caller no longer waits, or has found the connection to be lost. */
  leave(member: PipelineMember, because: CloseReason): void {
    const place = this.#members.indexOf(member);
    if (place < 0) return;
    this.#remove(place);
    this.#hasLostCaller = true;
    if (because === "broken") this.#isBroken = true;
    if (this.#isBroken || this.#isAbandoned()) this.#pool.destroy(this.lease, because);
  }

  /** The read was answered by its second copy. What it has sent here runs on, until a stall finds no caller left. */
  forget(member: PipelineMember): void {
    this.#remove(this.#members.indexOf(member));
  }

  /**
   * The running statement is slow: the reads behind it are sent on other connections as well. With coalesced answers it may
   * be any that has no answer yet, so all are.
   */
  stalled(): void {
    const { isCoalesced } = this;
    const slow = isCoalesced ? undefined : this.#members[this.#running];
    if (slow) recordSlowRun(slow.cost);
    if (this.lane === "read" && !this.#pool.isClosed) {
      for (let place = this.#running + (isCoalesced ? 0 : 1); place < this.depth; place++) {
        this.#members[place]?.stalled();
      }
    }
    // Reads need not keep a slow statement running that has no caller any more.
    // Where it is not known which one is slow, they stay unless their second copies lack connections.
    const isUnwanted = isCoalesced ? this.#hasLostCaller && this.#pool.permits.waiting > 0 : !slow;
    const canMove = isUnwanted &&
      this.lane === "read" &&
      !this.#members.some((member) => member?.hasToStay === true);
    if (!canMove && !this.#isAbandoned()) return;
    this.#isBroken = true;
    this.#pool.destroy(this.lease, "abandoned");
  }

  #isAbandoned(): boolean {
    return this.#members.every((member) => !member);
  }

  #deliver(outcomes: readonly (Answer | Failure)[]): void {
    this.#outcomes = undefined;
    const now = this.#pool.clock.now();
    for (const outcome of outcomes) {
      if ("rows" in outcome) this.#advance()?.answered(this.lease, outcome, now);
      else this.#onFailure(outcome);
    }
    if (this.#running < this.depth) return;
    this.#pool.pipelines.ended(this);
    this.#pool.release(this.lease, true, now);
  }

  #onFailure(failure: Failure): void {
    const member = this.#advance();
    this.#pool.pipelines.pauseCoalescing(COALESCING_PROBATION);
    const wasBroken = this.#isBroken;
    if (failure.connection === "broken") {
      this.#isBroken = true;
      this.#pool.destroy(this.lease, "broken");
    }
    // A broken connection is one failure for the circuit breaker and the retry budget, however many statements it had.
    if (failure.code === NOT_RUN) member?.requeue();
    else if (failure.code === READ_AGAIN) member?.requeue(failure);
    else if (!wasBroken) member?.failed(this.lease, failure);
    else if (this.lane === "read") member?.requeue(failure);
    else member?.interrupted(failure);
  }

  /** Removes and returns the member whose statement has ended. */
  #advance(): PipelineMember | undefined {
    this.checksWithoutAnswer = 0;
    this.#running++;
    const member = this.#remove(this.#running - 1);
    if (this.#running < this.depth && this.#members[this.#running]) this.#countWaiting(-1);
    return member;
  }

  #remove(place: number): PipelineMember | undefined {
    const member = this.#members[place];
    this.#members[place] = undefined;
    if (member && place > this.#running) this.#countWaiting(-1);
    return member;
  }

  /** Counts a statement that waits behind another, or does so no longer. */
  #countWaiting(by: 1 | -1): void {
    const { permits } = this.#pool;
    permits.pipelined += by;
    if (this.lane === "write") permits.pipelinedWrites += by;
  }
}
