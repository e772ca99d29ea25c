/**
 * The queue of the callers that wait for a connection, and what it does under overload.
 *
 * Callers are served in the order of their arrival until the wait has cost several their timeout. From then on that order would
 * start each call just before its deadline, and finish none. So a caller that has waited for longer than a target delay is
 * deferred: it gets a connection only if no newer caller wants it, the newest first (CoDel with adaptive LIFO: Ben Maurer,
 * "Fail at Scale"). CoDel would drop it at once. Here it stays, because a server that was only blocked works off the whole
 * queue in a moment.
 *
 * @module
 */

import { Queue } from "../async/queue.ts";
import type { Pace } from "../time/pace.ts";

/** The target delay as a share of the timeout (CoDel: 5 ms of 100). */
const TARGET_RATIO = 0.05;
/** The overload is over when the delay has fallen to this share of the time that callers can wait (our choice). */
const OVER_RATIO = 0.3;
/** After an overload, the callers that are left over may keep the pool full for this long (our choice). */
const DRAIN_MS = 4_000;
/** The most texts that count as blocked (our choice). */
const MAX_BLOCKED = 64;
/** Times that differ by less than this factor count as equal (our choice). */
const MARGIN_FACTOR = 1.1;

/** The fields of a call's state (`call/state.ts`) that the queue reads. */
export interface QueuedOperation {
  readonly startedAt: number;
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
  /** The texts that ran into their timeout, as behind a lock, and were not answered since. */
  readonly #blocked = new Set<object | undefined>();
  /**
   * While texts are blocked, any other may need the same lock. So one call of each text is a trial. Until that is
   * answered, callers of the text that have used half their timeout are deferred: they would time out with it.
   */
  readonly #trials = new Map<object | undefined, "running" | "answered">();
  /** The mean time for which the last callers held their connection. */
  #heldMs = 0;
  /** The calls that the wait has cost their timeout, less a twentieth of those that finished since. */
  #misses = 0;
  /** Whether one of them had begun to run. */
  #wasCutOff = false;
  /** The refusals between two finished calls count as one miss. */
  #hasRefused = false;
  #overloadedAt = 0;
  /** The callers that came until then are left over from a lasting overload, and would keep the pool full for long. */
  #leftOverUntil = -Infinity;
  /** Callers with a timeout up to this cannot all be served; 0: there is no overload. */
  #missedMs = 0;
  /** How long they can wait: less than their timeout if they run for long, or their signals fire. */
  #maxWaitMs = 0;

  constructor(pool: { readonly most: number }) {
    super();
    this.#pool = pool;
  }

  override get size(): number {
    return super.size + this.#deferred.size;
  }

  override add(waiter: T): void {
    if (this.size === 0) this.#reset();
    const startedAt = waiter.operation?.startedAt ?? Infinity;
    const last = startedAt < waiter.waitsSince ? super.at(super.size - 1)?.operation : undefined;
    if (!last || last.startedAt <= startedAt) return super.add(waiter);
    // A retry, or a call that has waited for its endpoint, keeps the place of its arrival.
    this.insert(waiter, ({ operation }) => (operation?.startedAt ?? -Infinity) > startedAt);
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
    if (place < super.size) super.deleteAt(place);
    else this.#deferred.takeFromEnd(place - super.size);
  }

  override clear(): readonly T[] {
    return [...this.#deferred.clear(), ...super.clear()];
  }

  /** Removes and returns the caller that gets the connection which has come free. */
  next(): T | undefined {
    if (this.size === 0) return undefined;
    // Applications choose a pool of one connection to have their statements run in order.
    if (this.#missedMs + this.#blocked.size > 0 && this.#pool.most > 1) this.#reorder();
    const waiter = this.take();
    if (this.#blocked.size > 0 && waiter?.operation) this.#beginTrial(waiter.operation);
    return waiter;
  }

  /** Whether the next caller has waited for twice the target delay. */
  isStanding(now: number): boolean {
    const operation = this.at(0)?.operation;
    return !!operation && now - operation.startedAt > 2 * TARGET_RATIO * operation.timeoutMs;
  }

  /** Whether a caller is left over, or has waited so long that it would be cut off. The latter counts as a miss. */
  refuses(operation: QueuedOperation, now: number): boolean {
    const { deadlineAt, timeoutMs, plan, transfer } = operation;
    if (operation.startedAt <= this.#leftOverUntil && timeoutMs <= MARGIN_FACTOR * this.#missedMs) {
      return true;
    }
    const leftMs = deadlineAt - now;
    // Until calls were cut off, what they took during the wait says little: a slowdown may be over.
    if (leftMs >= timeoutMs * (this.#wasCutOff ? 0.5 : TARGET_RATIO)) return false;
    // Nothing shows a wait for other calls: it was for a login, or for this process.
    if (this.#heldMs + this.#misses + this.#blocked.size === 0) return false;
    if (!this.#blocked.has(plan?.cost)) {
      if (leftMs >= 2 * this.#takesMs(operation)) return false;
      if (!this.#hasRefused) this.#missed(timeoutMs, timeoutMs, now);
      this.#hasRefused = true;
      if (this.#mayBeBlocked(plan?.cost)) this.#trials.delete(plan?.cost);
    }
    // Reservations, streams and checkouts of `pg` have a new timeout for each step.
    return !!plan?.text && transfer === undefined;
  }

  /** A caller has returned the connection that it got at `heldAt`. */
  finished({ operation }: Queued, heldAt: number, now: number): void {
    if (this.#blocked.size > 0) this.#answered(operation?.plan?.cost);
    this.#hasRefused = false;
    this.#heldMs += (now - heldAt - this.#heldMs) / this.#pool.most;
    this.#misses = Math.max(0, this.#misses - TARGET_RATIO);
    if (this.#missedMs === 0 || super.size > 0) return;
    const newestAt = this.at(0)?.waitsSince ?? now;
    const hasEnded = newestAt > this.#overloadedAt && now - newestAt > DRAIN_MS;
    const isLong = this.size * (now - heldAt) > DRAIN_MS * this.#pool.most;
    if (hasEnded && isLong) this.#leftOverUntil = newestAt;
  }

  /** A caller was cut off by its deadline or its signal while it held a connection. */
  cutOff({ operation, waitsSince }: Queued, heldAt: number, now: number): void {
    if (!operation) return;
    const waitedMs = heldAt - waitsSince;
    const hasWaited = waitedMs > now - heldAt;
    const wasBlocked = this.#blocked.has(operation.plan?.cost);
    if (now >= operation.deadlineAt) this.#timedOut(operation.plan?.cost, hasWaited);
    if (!hasWaited) return;
    this.#wasCutOff ||= now >= operation.deadlineAt;
    // More time would not have helped a blocked text.
    if (!wasBlocked) this.#missed(operation.timeoutMs, waitedMs, now);
  }

  /** After a long wait a timeout shows a lock only if others are blocked, and the text has not been answered meanwhile. */
  #timedOut(text: object | undefined, hasWaited: boolean): void {
    if (this.#blocked.size === 0) this.#trials.clear();
    const mayShareLock = this.#blocked.size > 0 && this.#trials.get(text) !== "answered";
    this.#trials.delete(text);
    if ((!hasWaited || mayShareLock) && this.#blocked.size < MAX_BLOCKED) this.#blocked.add(text);
  }

  #beginTrial({ plan }: QueuedOperation): void {
    if (this.#trials.size >= MAX_BLOCKED || this.#trials.has(plan?.cost)) return;
    this.#trials.set(plan?.cost, "running");
  }

  /** An answer says nothing about other texts, which may still wait for their lock. */
  #answered(text: object | undefined): void {
    const wasInDoubt = this.#mayBeBlocked(text);
    const wasBlocked = this.#blocked.delete(text);
    if (this.#trials.has(text)) this.#trials.set(text, "answered");
    if (!wasInDoubt || this.#missedMs > 0) return;
    this.#restoreOrder();
    if (wasBlocked) this.#resetMeasurements();
  }

  #mayBeBlocked(text: object | undefined): boolean {
    return this.#blocked.has(text) ||
      (this.#blocked.size > 0 && this.#trials.get(text) === "running");
  }

  /** The time of a statement's text. For transactions and new texts, that of all calls. */
  #takesMs({ plan, pinnedConnection }: QueuedOperation): number {
    if (pinnedConnection !== undefined || !plan?.pace.samples) return this.#heldMs;
    const { recent, usual } = plan.pace;
    return this.#wasCutOff || this.#missedMs > 0 ? recent : Math.min(recent, usual);
  }

  #reorder(): void {
    const oldest = this.#deferred.at(0)?.operation;
    const takesMs = oldest ? Math.max(this.#takesMs(oldest), this.#heldMs) : Infinity;
    const delayMs = this.size * takesMs / this.#pool.most;
    const newest = super.at(super.size - 1);
    if (oldest && oldest.startedAt <= this.#leftOverUntil) return;
    if (delayMs < OVER_RATIO * this.#maxWaitMs) {
      this.#missedMs = 0;
      this.#maxWaitMs = 0;
    }
    if (this.#missedMs + this.#blocked.size === 0) return this.#reset();
    for (let first = super.at(0); first && newest; first = super.at(0)) {
      // Compared with the newest caller and not with the clock, so that a burst keeps its order.
      if (newest.waitsSince - first.waitsSince <= this.#targetMs(first)) return;
      super.take();
      this.#deferred.add(first);
    }
  }

  /** For how long a caller keeps its place. */
  #targetMs({ operation }: Queued): number {
    if (!operation) return Infinity;
    const { timeoutMs, plan } = operation;
    const isBlocked = this.#mayBeBlocked(plan?.cost);
    // Nothing is gained by deferring a statement that is far quicker than those which fill the pool.
    const isQuick = !isBlocked && this.#takesMs(operation) < TARGET_RATIO * this.#heldMs;
    if (!isQuick && timeoutMs <= MARGIN_FACTOR * this.#missedMs) {
      return TARGET_RATIO * Math.min(timeoutMs, this.#maxWaitMs);
    }
    return isBlocked ? timeoutMs / 2 : Infinity;
  }

  /** It is overload once there are misses for more than half of the connections. */
  #missed(timeoutMs: number, maxWaitMs: number, now: number): void {
    this.#misses++;
    if (this.#misses <= this.#pool.most / 2 || MARGIN_FACTOR * timeoutMs < this.#missedMs) return;
    if (this.#missedMs === 0) this.#overloadedAt = now;
    this.#missedMs = timeoutMs;
    this.#maxWaitMs = maxWaitMs;
  }

  /** Returns to the order of arrival. */
  #restoreOrder(): void {
    for (const waiter of this.clear()) super.add(waiter);
  }

  #reset(): void {
    if (this.#deferred.size > 0) this.#restoreOrder();
    if (this.#blocked.size > 0) this.#blocked.clear();
    this.#resetMeasurements();
  }

  #resetMeasurements(): void {
    this.#heldMs = 0;
    this.#misses = 0;
    this.#missedMs = 0;
    this.#maxWaitMs = 0;
    this.#wasCutOff = false;
  }
}
