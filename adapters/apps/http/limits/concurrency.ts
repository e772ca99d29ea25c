/**
 * A concurrency limit whose slots expire. When a caller disconnects, Workers stop the request without running its
 * cleanup code, so a slot without an expiry would leak.
 *
 * @module
 */

/** An acquired slot of a `ConcurrencyLimit`. */
export interface Slot {
  release(): void;
  /** Sets the slot to expire `forMs` after `now`; by default, the time for which it was acquired. */
  renew(now: number, forMs?: number): void;
}

/** Tracks the slots in use and their expiry times. */
export class ConcurrencyLimit {
  readonly #maxSlots: number;
  readonly #expiries = new Map<object, number>();

  constructor(maxSlots: number) {
    this.#maxSlots = maxSlots;
  }

  /** Acquires a slot that expires after `forMs`. Returns `undefined` if all slots are in use. */
  acquire(now: number, forMs: number): Slot | undefined {
    if (this.#expiries.size >= this.#maxSlots) this.#sweep(now);
    if (this.#expiries.size >= this.#maxSlots) return undefined;
    const key = {};
    this.#expiries.set(key, now + forMs);
    return {
      release: () => void this.#expiries.delete(key),
      renew: (from, forMore = forMs) => void this.#expiries.set(key, from + forMore),
    };
  }

  #sweep(now: number): void {
    for (const [key, until] of this.#expiries) if (until <= now) this.#expiries.delete(key);
  }
}
