/**
 * Admission control: limits concurrent requests, open event streams and each caller's request rate.
 *
 * @module
 */

import { Refusal } from "../refusal.ts";
import { ConcurrencyLimit, type Slot } from "./concurrency.ts";
import type { HttpApiLimits } from "./table.ts";

/** One caller's token bucket, which refills at `maxPerSecond`. */
interface CallerBucket {
  readonly left: number;
  readonly at: number;
}

/**
 * The most buckets kept. Beyond this, the least recently seen caller is evicted and starts again with a full bucket.
 */
const MAX_CALLERS = 1_000;
/** An event stream's slot expires if it is not renewed for this long. */
const STREAM_SLOT_TTL_MS = 5_000;

/** The counters of one process. They are plain data, so the requests of a Worker can share them. */
export class RateLimit {
  readonly #limits: HttpApiLimits;
  readonly #callers = new Map<string, CallerBucket>();
  readonly #requests: ConcurrencyLimit;
  readonly #streams: ConcurrencyLimit;

  constructor(limits: HttpApiLimits) {
    this.#limits = limits;
    this.#requests = new ConcurrencyLimit(limits.maxConcurrent);
    this.#streams = new ConcurrencyLimit(limits.maxEventLines);
  }

  /** Acquires a slot for a request that runs statements. Throws a `Refusal` at `maxConcurrent`. */
  acquireRequestSlot(now: number): Slot {
    const { maxConcurrent, bodyTimeoutMs, timeoutMs } = this.#limits;
    const slot = this.#requests.acquire(now, bodyTimeoutMs + timeoutMs);
    if (slot !== undefined) return slot;
    const message = `${maxConcurrent} requests with statements are running, which is the limit`;
    throw new Refusal("TOO_MANY", message, { retryAfterMs: 1_000 });
  }

  /** Acquires a slot for an event stream, which must renew it regularly. Throws a `Refusal` at `maxEventLines`. */
  acquireStreamSlot(now: number): Slot {
    const slot = this.#streams.acquire(now, STREAM_SLOT_TTL_MS);
    if (slot !== undefined) return slot;
    const message = `${this.#limits.maxEventLines} event streams are open, which is the limit`;
    throw new Refusal("TOO_MANY", message, { retryAfterMs: STREAM_SLOT_TTL_MS });
  }

  /** Counts a request against the caller's rate limit. Throws a `Refusal` if the limit is exceeded. */
  charge(name: string, now: number): void {
    const { maxPerSecond } = this.#limits;
    if (maxPerSecond === Infinity) return;
    const { left, at } = this.#callers.get(name) ?? { left: maxPerSecond, at: now };
    const available = Math.min(maxPerSecond, left + Math.max(0, now - at) * maxPerSecond / 1_000);
    this.#callers.delete(name);
    this.#callers.set(name, { left: available >= 1 ? available - 1 : available, at: now });
    if (this.#callers.size > MAX_CALLERS) this.#evictOldest();
    if (available >= 1) return;
    const retryAfterMs = Math.ceil((1 - available) * 1_000 / maxPerSecond);
    const message = `More than ${maxPerSecond} requests a second by "${name}"`;
    throw new Refusal("TOO_MANY", message, { retryAfterMs });
  }

  #evictOldest(): void {
    const [oldest] = this.#callers.keys();
    if (oldest !== undefined) this.#callers.delete(oldest);
  }
}
