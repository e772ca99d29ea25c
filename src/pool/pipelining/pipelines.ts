/**
 * The pipelines of one pool: fills them with the calls that wait or arrive, and checks them for stalls.
 *
 * A pipeline takes statements only until its connection writes them, within the same turn of the event loop. So no
 * statement is ever sent behind one that is already running.
 *
 * @module
 */

import { AnswerDelays } from "./rules/answer-delays.ts";
import { expectedMs, type StatementCost, unknownCost } from "../../time/statement-cost.ts";
import type { Lease, Waiter } from "../lease.ts";
import type { Pipeline, PipelineMember, PipeliningPool } from "./pipeline.ts";
import { countWait } from "../pool-counts.ts";
import type { PoolLimits } from "../pool-limits.ts";
import {
  COALESCING_PROBATION,
  MAX_COALESCED_MS,
  mayCoalesce,
  PROBATION_AFTER_STALL,
} from "./rules/coalescing.ts";
import { queued } from "../rules/permits.ts";
import { hasRoom, hasStalled, MAX_DEADLINE_GAP_MS, STALL_CHECK_MS } from "./rules/limits.ts";

/** How many calls in the queue that do not fit are passed over in search of one that does. They keep their places. */
const MAX_PASSED_OVER = 32;
/** A connect takes at least this many round trips: TCP, the startup message, a first query. */
const CONNECT_ROUND_TRIPS = 3;
/** From this round-trip time on, a turn of the event loop costs far less than a round trip (our choice). */
const DISTANT_MS = 0.5;

export class Pipelines {
  /** Whether pipelining is allowed, and the endpoint's connections support it; `undefined`: the first one will show. */
  isOn: boolean | undefined;
  /**
   * Writes only on request: one that waits for a row lock holds up unrelated ones, which cannot be moved. Never where the
   * order is kept: after a migration an outdated statement runs again, later than those behind it.
   */
  readonly takesWrites: boolean;
  readonly delays: AnswerDelays = new AnswerDelays();
  /** How many texts had their first run here, and the cost of new reads taken together. */
  newTexts = 0;
  readonly newReads: StatementCost = unknownCost();
  /** When the newest of the answered statements was sent. */
  answeredUpTo: number = -Infinity;
  readonly #pool: PipeliningPool;
  readonly #maxDepth: number;
  readonly #maxQueue: number;
  /** The pipelines that were begun last; they may not have been written yet. */
  #newestOfReads: Pipeline | undefined;
  #newestOfWrites: Pipeline | undefined;
  /** The pipelines of more than one statement. */
  readonly #watched: Pipeline[] = [];
  #isTimerSet = false;
  #answeredAtCheck = -Infinity;
  #begun = 0;
  /** How many statements still have to be pipelined before answers are coalesced. */
  #probation = COALESCING_PROBATION;

  constructor(
    pool: PipeliningPool,
    { maxPipeline = 1, maxQueue, pipelineWrites = false }: PoolLimits,
  ) {
    this.#pool = pool;
    this.#maxDepth = maxPipeline;
    this.#maxQueue = maxQueue;
    if (maxPipeline === 1 || !pool.keeps) this.isOn = false;
    this.takesWrites = pipelineWrites && !this.#keepsOrder();
  }

  /** The expected server time of all pipelines. A server with few cores may run all of it before it turns to a statement. */
  get backlogMs(): number {
    return this.#watched.reduce((sum, { costMs }) => sum + costMs, 0);
  }

  /**
   * Whether a pipeline stays open for the rest of this turn of the event loop although no call waits. Otherwise the calls
   * that start together with its first would wait a round trip for the only connection.
   */
  get awaitsArrivals(): boolean {
    return this.#keepsOrder() && this.delays.roundTripMs >= DISTANT_MS;
  }

  connected({ connection }: Lease, connectMs: number): void {
    this.isOn = this.#maxDepth > 1 && this.#pool.keeps && connection.pipelines === true;
    this.delays.recordRoundTrip(connectMs / CONNECT_ROUND_TRIPS);
  }

  /** Starts the checks. They also go on while a queue is being served, because their timer also shows when the event loop is busy. */
  watch(): void {
    if (this.#isTimerSet) return;
    const { clock } = this.#pool;
    this.#isTimerSet = true;
    this.delays.timerSet(clock.now(), STALL_CHECK_MS);
    clock.background(STALL_CHECK_MS, this.#checkForStalls);
  }

  /** Begins a pipeline whose first statement was just sent, and adds the calls that wait. */
  begin(pipeline: Pipeline, first: PipelineMember): void {
    this.#begun++;
    pipeline.mayCoalesce = mayCoalesce(this.#begun, this.#probation, this.#pool.permits.allowed);
    if (pipeline.lane === "read") this.#newestOfReads = pipeline;
    else this.#newestOfWrites = pipeline;
    if (this.#pool.permits.waiting > 0) this.#addWaiting(pipeline);
    // The server works on it while this process decodes other answers.
    if (!this.#hasRoom(pipeline, first)) pipeline.lease.connection.flush?.();
  }

  /** Adds a quick statement that has just arrived to the newest pipeline of its lane; `false`: it needs a connection. */
  addArrival(member: PipelineMember, now: number): boolean {
    this.#pool.bulkhead.quickAt = now;
    const isRead = member.lane === "read";
    const pipeline = isRead ? this.#newestOfReads : this.#newestOfWrites;
    if (!pipeline || pipeline.hasAnswered) return false;
    const { permits, generation } = this.#pool;
    if (pipeline.lease.generation !== generation || queued(permits) >= this.#maxQueue) return false;
    if (permits.waiting > 0 && this.#keepsOrder()) return false;
    if (!fitsInto(pipeline, member) || !this.#hasRoom(pipeline, member)) return false;
    return (isRead || !this.#mayHoldLocks()) && this.#add(pipeline, member);
  }

  /** The next so many pipelined statements are answered one by one. */
  pauseCoalescing(statements: number): void {
    this.#probation = Math.max(this.#probation, statements);
  }

  ended(pipeline: Pipeline): void {
    if (this.#newestOfReads === pipeline) this.#newestOfReads = undefined;
    if (this.#newestOfWrites === pipeline) this.#newestOfWrites = undefined;
    if (pipeline.depth > 1) this.#watched.splice(this.#watched.indexOf(pipeline), 1);
  }

  /** Applications choose a pool of one connection to have their statements run in order. */
  #keepsOrder(): boolean {
    return this.#pool.permits.most === 1;
  }

  #addWaiting(pipeline: Pipeline): void {
    if (pipeline.lane === "write" && this.#mayHoldLocks()) return;
    const { waiters, permits, counts, clock } = this.#pool;
    const now = clock.now();
    const mostPassedOver = this.#keepsOrder() ? 0 : MAX_PASSED_OVER;
    for (let place = 0; place <= mostPassedOver;) {
      const waiter = waiters.at(place);
      if (!waiter) return;
      const fits = fitsInto(pipeline, waiter);
      if (fits && !this.#hasRoom(pipeline, waiter)) return;
      if (fits && this.#add(pipeline, waiter)) {
        waiters.deleteAt(place);
        permits.waiting--;
        countWait(counts, now - waiter.waitsSince, now);
      } else place++;
    }
  }

  /**
   * Whether this pool has a transaction or a reserved connection open. Its code may wait for a write; behind another
   * write that waits for its locks, that would be a deadlock which the server cannot detect.
   */
  #mayHoldLocks(): boolean {
    for (const { connection } of this.#pool.leases) {
      if (connection.inTransaction === true) return true;
    }
    return this.#pool.permits.reserved > 0;
  }

  #hasRoom({ lane, depth, costMs }: Pipeline, { cost }: PipelineMember): boolean {
    return depth < this.#maxDepth &&
      hasRoom(lane, depth, costMs + expectedMs(cost), this.#pool.permits);
  }

  #add(pipeline: Pipeline, member: PipelineMember): boolean {
    pipeline.coalesces = pipeline.mayCoalesce && expectedMs(member.cost) <= MAX_COALESCED_MS;
    if (!member.join(pipeline)) return false;
    if (this.#probation > 0) this.#probation--;
    pipeline.add(member);
    this.#pool.counts.pipelined++;
    if (pipeline.depth === 2) {
      this.#watched.push(pipeline);
      this.watch();
    }
    return true;
  }

  readonly #checkForStalls = (): void => {
    this.#isTimerSet = false;
    const { roundTripMs, marginMs } = this.delays;
    const usualMs = roundTripMs + this.backlogMs;
    for (const pipeline of this.#watched) {
      pipeline.checksWithoutAnswer++;
      if (!hasStalled(pipeline.checksWithoutAnswer, usualMs, marginMs)) continue;
      pipeline.checksWithoutAnswer = 0;
      this.pauseCoalescing(PROBATION_AFTER_STALL);
      pipeline.stalled();
    }
    const isAnswering = this.answeredUpTo > this.#answeredAtCheck;
    this.#answeredAtCheck = this.answeredUpTo;
    if (this.#watched.length > 0 || (isAnswering && this.#pool.permits.waiting > 0)) this.watch();
    else this.delays.timerStopped();
  };
}

function fitsInto({ lane, until }: Pipeline, waiter: Waiter): waiter is PipelineMember {
  const member = waiter as PipelineMember; // only members have a lane
  if (waiter.lane !== lane || !member.isCandidate) return false;
  return lane === "read" || Math.abs(member.until - until) <= MAX_DEADLINE_GAP_MS;
}
