/**
 * A bulkhead: while quick statements are arriving, those known to be slow leave one connection to them. Otherwise a few
 * slow statements in a hundred fill the pool, and every quick one waits as long as they take. With pipelining, one
 * connection serves many quick callers. Once slow statements wait for long, they get that connection too.
 *
 * @module
 */

import { WaitQueue } from "./wait-queue.ts";
import type { Waiter } from "./lease.ts";
import type { PoolParts } from "./pool-parts.ts";

/** In a smaller pool one connection is too large a share to keep from slow statements (our choice). */
const MIN_CONNECTIONS = 5;
/** The connection is kept for this long after the last quick statement (our choice). */
const KEPT_MS = 100;

export class Bulkhead {
  /** When the last quick statement arrived. */
  quickAt: number = -Infinity;
  readonly #pool: PoolParts;
  /** The slow statements that have a connection, or a place in the pool's queue. */
  readonly #admitted = new Set<Waiter>();
  readonly heldBack: WaitQueue<Waiter>;
  #isTimerSet = false;

  constructor(pool: PoolParts) {
    this.#pool = pool;
    this.heldBack = new WaitQueue(pool.permits);
  }

  /** Whether a slow statement may ask for a connection now. If not, it is put into the pool's queue later. */
  admits(waiter: Waiter, now: number): boolean {
    if (this.heldBack.size === 0 && this.#hasRoom(now)) {
      this.#admitted.add(waiter);
      return true;
    }
    waiter.waitsSince = now;
    this.heldBack.add(waiter);
    this.#pool.permits.heldBack++;
    this.#admitLater();
    return false;
  }

  /** A slow statement has ended, or its caller no longer waits. */
  leave(waiter: Waiter): void {
    if (this.#admitted.delete(waiter)) this.#admitHeldBack();
    else if (this.heldBack.delete(waiter)) this.#pool.permits.heldBack--;
  }

  /** Removes and returns the calls that are held back. */
  clear(): readonly Waiter[] {
    this.#pool.permits.heldBack = 0;
    return this.heldBack.clear();
  }

  #hasRoom(now: number): boolean {
    const { allowed } = this.#pool.permits;
    return this.#admitted.size < allowed - 1 || allowed < MIN_CONNECTIONS ||
      now - this.quickAt >= KEPT_MS || this.heldBack.isStanding(now);
  }

  #admitHeldBack(): void {
    const { permits, clock } = this.#pool;
    // No more than can run: the next quick statement would wait behind all that are in the pool's queue.
    while (this.#admitted.size < permits.allowed && this.#hasRoom(clock.now())) {
      const waiter = this.heldBack.next();
      if (!waiter) return;
      permits.heldBack--;
      this.#admitted.add(waiter);
      // The last connection first serves the quick statements that wait.
      this.#pool.requeue(waiter, this.#admitted.size < permits.allowed ? undefined : Infinity);
    }
  }

  #admitLater(): void {
    if (this.#isTimerSet || this.heldBack.size === 0) return;
    this.#isTimerSet = true;
    this.#pool.clock.background(KEPT_MS, () => {
      this.#isTimerSet = false;
      this.#admitHeldBack();
      this.#admitLater();
    });
  }
}
