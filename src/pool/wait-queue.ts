/**
 * The queue of the callers that wait for a connection, and what it does under overload.
 *
 * Callers are served in the order of their arrival for as long as all can finish in time. Once the queue's delay exceeds
 * their timeout, that order would start each call just before its deadline, and finish none. Then a caller that has
 * waited for longer than a target delay is deferred: it gets a connection only if no newer caller wants it, the newest
 * first (CoDel with adaptive LIFO: Ben Maurer, "Fail at Scale"). CoDel would drop it at once. Here it stays while the
 * overload lasts, because a server that was only blocked works off the whole queue in a moment.
 *
 * @module
 */

import { Queue } from "../async/queue.ts";
import { ENOUGH, type Pace } from "../time/pace.ts";

/** The target delay as a share of the timeout (CoDel: 5 ms of 100). */
const TARGET_RATIO = 0.05;
/** A shorter wait is usual in a busy pool, and not worth the test for overload (our choice). */
const CALM_MS = 20;
/** The overload is over when the delay has fallen to this share of the time that callers can wait (our choice). */
const OVER_RATIO = 0.3;
/** It is overload, too, if this share of the connections' time goes to calls that waited and were cut off (our choice). */
const WASTED_RATIO = 0.1;
/** The counts are halved after this time, so that they follow the server within seconds (our choice). */
const SPAN_MS = 4_000;
/** So many callers beyond one for each connection show the queue's speed: a stall delays one on each (our choice). */
const EXTRA_SAMPLES = 4;
/** The most texts that count as blocked (our choice). */
const MAX_BLOCKED = 64;
/** A call needs this much more time than others took, and this share of its timeout at least (our choices). */
const MARGIN_FACTOR = 1.1;
const MIN_LEFT_RATIO = 0.005;
/** A known text is taken to need at most this many times its usual time, unless all calls do: a lock may be gone (our choice). */
const MAX_SLOWNESS = 3;

/** The fields of a call's state (`call/state.ts`) that the queue reads. */
export interface QueuedOperation {
  readonly deadlineAt: number;
  readonly timeoutMs: number;
  /** `text` is empty for a reservation. Texts that differ only in their values share one `cost`. */
  readonly plan?: { readonly text: string; readonly pace: Pace; readonly cost: object };
  readonly pinnedConnection?: object | undefined;
  readonly transfer?: object | undefined;
}

export interface Queued {
  /** When it began to wait; the pool sets it. */
  waitsSince: number;
  /** Absent: it always keeps its place. */
  readonly operation?: QueuedOperation;
}

/** The places count in the order of service. All measurements begin anew when the queue has been empty. */
export class WaitQueue<T extends Queued> extends Queue<T> {
  readonly #pool: { readonly most: number };
  readonly #deferred = new Queue<T>();
  /** The texts that ran into their timeout without much waiting, as behind a lock, and were not answered since. */
  readonly #blocked = new Set<object | undefined>();
  /** So many callers were served between the two instants. The longest pause between two is left out: a stall is no overload. */
  #served = 0;
  #servedQuick = 0;
  #since = 0;
  #servedAt = 0;
  #pauseMs = 0;
  #wastedMs = 0;
  /** Callers with a timeout up to this cannot all be served; 0: there is no overload. */
  #missedMs = 0;
  /** How long they can wait: less than their timeout if they run for long, or their signals fire. */
  #maxWaitMs = 0;
  /** The shortest time for which a connection was held, in the present group of calls and in the one before. */
  #heldMs = Infinity;
  #heldBeforeMs = 0;
  #holds = 0;
  /** The transactions and new texts that have finished: known texts say nothing about the time of these. */
  #unknownHolds = 0;

  constructor(pool: { readonly most: number }) {
    super();
    this.#pool = pool;
  }

  override get size(): number {
    return super.size + this.#deferred.size;
  }

  override add(waiter: T): void {
    if (this.size === 0) this.#reset(waiter.waitsSince);
    super.add(waiter);
  }

  override at(place: number): T | undefined {
    return super.at(place) ?? this.#deferred.at(this.size - 1 - place);
  }

  override take(): T | undefined {
    return super.take() ?? this.#deferred.takeFromEnd(0);
  }

  override delete(waiter: T): boolean {
    return (this.#deferred.at(0) !== waiter && super.delete(waiter)) ||
      this.#deferred.delete(waiter);
  }

  /** Removes a caller that is served in a pipeline. */
  override deleteAt(place: number): void {
    this.#served++;
    this.#countIfQuick(place);
    if (place < super.size) super.deleteAt(place);
    else this.#deferred.takeFromEnd(place - super.size);
  }

  override clear(): readonly T[] {
    return [...this.#deferred.clear(), ...super.clear()];
  }

  /** Removes and returns the caller that gets the connection which has come free. */
  next(now: number): T | undefined {
    if (this.size === 0) return undefined;
    this.#pauseMs = Math.max(this.#pauseMs, now - this.#servedAt);
    this.#servedAt = now;
    if (++this.#served > 4 * this.#enough && this.#busyMs > SPAN_MS) {
      this.#since = now - this.#busyMs / 2;
      this.#served /= 2;
      this.#servedQuick /= 2;
      this.#wastedMs /= 2;
      this.#pauseMs = 0;
    }
    const isCalm = this.#missedMs + this.#blocked.size + this.#deferred.size === 0 &&
      now - (this.at(0)?.waitsSince ?? now) < CALM_MS;
    // Applications choose a pool of one connection to have their statements run in order.
    if (!isCalm && this.#pool.most > 1) this.#reorder(now);
    this.#countIfQuick(0);
    return this.take();
  }

  /** Whether the wait has left a caller too little time: it would be cut off, which costs the connection. */
  isLate(
    { deadlineAt, timeoutMs, plan, transfer, pinnedConnection }: QueuedOperation,
    now: number,
  ): boolean {
    // Reservations and streams have a new timeout for each step.
    if (plan?.text === "" || transfer !== undefined) return false;
    const leftMs = deadlineAt - now;
    let neededMs = leftMs < timeoutMs / 2 ? Math.min(this.#heldMs, this.#heldBeforeMs) : 0;
    if (plan !== undefined && pinnedConnection === undefined && plan.pace.samples > 0) {
      const { recent, usual, samples } = plan.pace;
      neededMs = Math.min(recent, Math.max(neededMs, samples < ENOUGH ? 0 : MAX_SLOWNESS * usual));
    } else if (this.#unknownHolds < EXTRA_SAMPLES) neededMs = 0;
    // Calls were cut off all the same: their times vary, and only the shorter ones were measured.
    if (this.#wastedMs > neededMs) neededMs = Math.min(2 * neededMs, (neededMs + timeoutMs) / 2);
    // Nothing shows a wait for other calls: it was for a login, or for this process.
    if (neededMs + this.#holds + this.#heldBeforeMs + this.#wastedMs + this.#blocked.size === 0) {
      return false;
    }
    return leftMs < Math.max(MARGIN_FACTOR * neededMs, MIN_LEFT_RATIO * timeoutMs);
  }

  /** The caller that `next` returned did not use the connection. */
  refused(): void {
    this.#served--;
  }

  /** A caller has returned the connection that it got at `heldAt`. */
  finished({ operation }: Queued, heldAt: number, now: number): void {
    if (this.size === 0) return;
    const blocked = this.#blocked;
    if (blocked.size > 0 && blocked.delete(operation?.plan?.cost) && this.#missedMs === 0) {
      this.#restore();
      return this.#reset(now);
    }
    if (operation?.pinnedConnection || !operation?.plan?.pace.samples) this.#unknownHolds++;
    this.#heldMs = Math.min(this.#heldMs, now - heldAt);
    if (++this.#holds < this.#enough) return;
    this.#heldBeforeMs = this.#heldMs;
    this.#heldMs = Infinity;
    this.#holds = 0;
  }

  /**
   * Removes and returns the deferred callers if a lasting overload has ended, and they would keep the pool full for long.
   * `heldMs`: how long the last call held its connection.
   */
  shed(heldMs: number, now: number): readonly T[] | undefined {
    if (this.#missedMs === 0 || super.size > 0) return undefined;
    const [oldest, newest] = [this.#deferred.at(0), this.at(0)];
    if (oldest === undefined || newest === undefined) return undefined;
    const hasLasted = newest.waitsSince - oldest.waitsSince > this.#maxWaitMs / 2;
    const isLong = this.size * heldMs > SPAN_MS * this.#pool.most;
    return hasLasted && isLong && now - newest.waitsSince > SPAN_MS ? this.clear() : undefined;
  }

  /** A caller was cut off by its deadline or its signal while it held a connection. */
  cutOff({ operation, waitsSince }: Queued, heldAt: number, now: number): void {
    if (this.size === 0 || operation === undefined) return;
    const { most } = this.#pool;
    const hasWaited = heldAt - waitsSince > 2 * TARGET_RATIO * (now - waitsSince);
    const isBlocked = now >= operation.deadlineAt && (!hasWaited || this.#blocked.size > 0);
    if (isBlocked && this.#blocked.size < MAX_BLOCKED) this.#blocked.add(operation.plan?.cost);
    if (!hasWaited) return;
    this.#wastedMs += now - heldAt;
    if (this.#wastedMs > WASTED_RATIO * most * (now - this.#since)) {
      this.#overloaded(operation.timeoutMs, heldAt - waitsSince);
    }
  }

  get #enough(): number {
    return this.#pool.most + EXTRA_SAMPLES;
  }

  get #busyMs(): number {
    return this.#servedAt - this.#since - this.#pauseMs;
  }

  /** The mean time between two callers; 0: not known yet. */
  get #gapMs(): number {
    return this.#served < this.#enough ? 0 : this.#busyMs / this.#served;
  }

  /** Whether a statement is far quicker than those which fill the pool: nothing is gained by deferring it. */
  #isQuick({ plan, pinnedConnection }: QueuedOperation): boolean {
    return pinnedConnection === undefined && plan !== undefined && plan.pace.samples > 0 &&
      plan.pace.recent < this.#gapMs / 2;
  }

  #countIfQuick(place: number): void {
    const operation = this.at(place)?.operation;
    if (operation !== undefined && this.#isQuick(operation)) this.#servedQuick++;
  }

  #reorder(now: number): void {
    // How long it would take to serve all that wait. No deferred caller is quick.
    const weight = this.#served / Math.max(1, this.#served - this.#servedQuick);
    const delayMs = (super.size + this.#pool.most + weight * this.#deferred.size) * this.#gapMs;
    if (delayMs < OVER_RATIO * this.#maxWaitMs) this.#missedMs = this.#maxWaitMs = 0;
    const oldest = this.#deferred.at(0) ?? super.at(0);
    const newest = super.at(super.size - 1);
    if (oldest !== undefined && newest?.operation !== undefined) {
      const { timeoutMs, deadlineAt } = newest.operation;
      // At first the pool still opens connections, and nothing is pipelined.
      const isStanding = now - oldest.waitsSince > 2 * TARGET_RATIO * timeoutMs;
      if (isStanding && now + delayMs > deadlineAt) this.#overloaded(timeoutMs, timeoutMs);
    }
    if (this.#missedMs === 0 && this.#blocked.size === 0) {
      const deadlineAt = this.#deferred.at(0)?.operation?.deadlineAt ?? -Infinity;
      if (now + delayMs / OVER_RATIO < deadlineAt) this.#restore();
      return;
    }
    for (let first = super.at(0); first && newest; first = super.at(0)) {
      // Compared with the newest caller and not with the clock, so that a burst keeps its order.
      if (newest.waitsSince - first.waitsSince <= this.#targetMs(first)) return;
      super.take();
      this.#deferred.add(first);
    }
  }

  /** For how long a caller keeps its place. */
  #targetMs({ operation }: Queued): number {
    if (operation === undefined) return Infinity;
    const { timeoutMs, plan } = operation;
    const isBlocked = this.#blocked.has(plan?.cost);
    const isQuick = !isBlocked && this.#isQuick(operation);
    if (!isQuick && timeoutMs <= MARGIN_FACTOR * this.#missedMs) {
      return TARGET_RATIO * Math.min(timeoutMs, this.#maxWaitMs);
    }
    return isBlocked ? timeoutMs / 2 : Infinity;
  }

  #overloaded(timeoutMs: number, maxWaitMs: number): void {
    if (MARGIN_FACTOR * timeoutMs < this.#missedMs) return;
    this.#missedMs = timeoutMs;
    this.#maxWaitMs = maxWaitMs;
  }

  /** Returns to the order of arrival. */
  #restore(): void {
    if (this.#deferred.size > 0) { for (const waiter of this.clear()) super.add(waiter); }
  }

  #reset(now: number): void {
    this.#since = this.#servedAt = now;
    this.#served =
      this.#pauseMs =
      this.#wastedMs =
      this.#missedMs =
      this.#maxWaitMs =
        0;
    this.#servedQuick = this.#holds = this.#heldBeforeMs = 0;
    this.#unknownHolds = 0;
    this.#heldMs = Infinity;
    if (this.#blocked.size > 0) this.#blocked.clear();
  }
}
