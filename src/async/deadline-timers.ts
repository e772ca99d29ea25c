/**
 * The deadlines of all attempts, with one platform timer. Nearly all attempts are answered long
 * before theirs, so a timer for each (0.3–0.6 µs on Node) would be most of what holdfast costs.
 *
 * @module
 */

import type { Connection } from "../ports/connector.ts";
import type { Clock, Runtime, Timer } from "../ports/runtime.ts";
import { afterAwake, graceMs, PIECE_MS, STALL_MS, Stalls } from "../time/awake.ts";
import { type Due, DueHeap } from "./due-heap.ts";

/** A deadline, called once. The timers write the fields in between. */
export interface Entry extends Due {
  wake(): void;
  dueAt: number;
  previous: Entry | undefined;
  next: Entry | undefined;
  timer: Timer | undefined;
  /** A connection with `setRef` decides whether the process stays alive. Without one, the entry keeps it alive. */
  readonly lease?: { readonly connection: Connection } | undefined;
}

/** Calls entries when they are due. */
export interface DeadlineTimers {
  /** Adds an entry; it must not be in already. */
  set(entry: Entry, dueAt: number, now: number): void;
  /** Removes an entry, if it is still in. */
  remove(entry: Entry): void;
  /**
   * `now` by a clock that stands still while the event loop is blocked, as far as that was noticed:
   * only while there are entries. Timeouts for other parties are measured by its differences.
   */
  awake(now: number): number;
  /** For how long of the time from `since` to `now` the event loop was blocked, as far as that was noticed. */
  blockedMs(since: number, now: number): number;
  /** Ends the use of timers, as soon as there are no entries left. */
  stop(): void;
}

/**
 * Creates one timer for the earliest of all entries. Where a timer belongs to the
 * request that set it (Workers), one request must not wait for another's: there each entry has its
 * own.
 */
export function createDeadlineTimers(runtime: Runtime): DeadlineTimers {
  return runtime.persistentIO
    ? new SharedDeadlineTimers(runtime.clock)
    : new RequestDeadlineTimers(runtime.clock);
}

class SharedDeadlineTimers implements DeadlineTimers {
  readonly #clock: Clock;
  /** The entries that were set since the timer last fired. Most are removed before it fires again, and are never sorted. */
  #head: Entry | undefined;
  #tail: Entry | undefined;
  readonly #sorted = new DueHeap<Entry>();
  #timer: Timer | undefined;
  #armedFor = Infinity;
  #stopping = false;
  readonly #stalls = new Stalls();
  /**
   * After a stall no entry is called before this time, so that answers that have arrived are read
   * first.
   */
  #readUntil = -Infinity;
  #isReading = false;
  /** The number of entries that keep the process alive, and the `timer` of each of them. */
  #refs = 0;
  readonly #ref: Timer = {
    cancel: () => {
      if (--this.#refs === 0) this.#timer?.setRef?.(false);
    },
  };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  set(entry: Entry, dueAt: number, now: number): void {
    entry.dueAt = dueAt;
    entry.previous = this.#tail;
    if (!this.#tail) this.#head = entry;
    else this.#tail.next = entry;
    this.#tail = entry;
    if (!entry.timer && entry.lease?.connection.setRef === undefined) {
      entry.timer = this.#ref;
      if (++this.#refs === 1) this.#timer?.setRef?.(true);
    }
    // A timer that fires too early only sets the next one: that costs less than to keep it exact.
    if (dueAt < this.#armedFor) this.#arm(dueAt, now);
  }

  awake(now: number): number {
    const lateMs = now - this.#armedFor - STALL_MS;
    return now - this.#stalls.totalMs - (lateMs > 0 ? lateMs : 0);
  }

  blockedMs(since: number, now: number): number {
    const lateMs = Math.min(now - this.#armedFor - STALL_MS, now - since);
    return this.#stalls.since(since) + Math.max(0, lateMs);
  }

  remove(entry: Entry): void {
    if (entry.place < 0) this.#unlink(entry);
    else this.#sorted.delete(entry);
    entry.timer?.cancel();
    entry.timer = undefined;
    if (this.#stopping) this.stop();
  }

  #unlink(entry: Entry): void {
    const { previous, next } = entry;
    if (!previous && this.#head !== entry) return;
    if (!previous) this.#head = next;
    else previous.next = next;
    if (!next) this.#tail = previous;
    else next.previous = previous;
    entry.previous = undefined;
    entry.next = undefined;
  }

  stop(): void {
    // An attempt may hang on a connector that ignores `destroy`: then its deadline ends it.
    this.#stopping = true;
    if ((this.#head ?? this.#sorted.first) === undefined) this.#timer?.cancel();
  }

  #arm(dueAt: number, now: number): void {
    const delayMs = Math.min(PIECE_MS, Math.max(0, dueAt - now));
    if (now + delayMs >= this.#armedFor) return;
    this.#timer?.cancel();
    this.#armedFor = now + delayMs;
    this.#timer = this.#clock.background(delayMs, this.#onTimer);
    if (this.#refs > 0) this.#timer.setRef?.(true);
  }

  readonly #onTimer = (): void => {
    const now = this.#clock.now();
    const lateMs = now - this.#armedFor;
    this.#stalls.add(now, this.#armedFor);
    this.#armedFor = Infinity;
    if (!this.#isReading) this.#readUntil = now + graceMs(lateMs);
    const sorted = this.#sorted;
    for (let entry = this.#head; entry !== undefined; entry = this.#head) {
      this.#unlink(entry);
      sorted.add(entry);
    }
    this.#isReading = now < this.#readUntil && sorted.first !== undefined;
    if (this.#isReading) return this.#arm(this.#readUntil, now);
    for (let first = sorted.first; first !== undefined; first = sorted.first) {
      if (first.dueAt > now) return this.#arm(first.dueAt, now);
      this.remove(first);
      first.wake();
    }
  };
}

class RequestDeadlineTimers implements DeadlineTimers {
  readonly #clock: Clock;
  readonly #stalls = new Stalls();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  set(entry: Entry, dueAt: number, now: number): void {
    entry.dueAt = dueAt;
    const onPiece = (firedAt: number, armedFor: number): number => {
      this.#stalls.add(firedAt, armedFor);
      return dueAt - firedAt;
    };
    entry.timer = afterAwake(this.#clock, Math.max(0, dueAt - now), () => entry.wake(), onPiece);
  }

  awake(now: number): number {
    return now - this.#stalls.totalMs;
  }

  blockedMs(since: number): number {
    return this.#stalls.since(since);
  }

  remove(entry: Entry): void {
    entry.timer?.cancel();
    entry.timer = undefined;
  }

  /** Each entry is removed when its attempt ends. */
  stop(): void {}
}
