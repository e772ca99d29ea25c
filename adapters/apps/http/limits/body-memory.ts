/**
 * Limits the memory that the bodies of all running requests take together.
 *
 * @module
 */

import { Refusal } from "../refusal.ts";

/**
 * A body that takes no more than this is not counted, so large ones never keep out ordinary statements or an operator.
 * `maxConcurrent` limits the sum of those, by default to 6.25 MiB (our choice).
 */
const UNCOUNTED_BYTES = 65_536;

/**
 * When a caller disconnects, Workers stop the request without running its cleanup code. So a reservation expires unless
 * its request's timer renews it.
 */
const EXPIRY_MS = 5_000;
const RENEW_MS = 1_000;

/** A reservation as other requests see it. It is plain data, so the requests of a Worker can share it. */
interface Share {
  bytes: number;
  expiresAt: number;
}

/** The reservations of one process. */
export class BodyMemory {
  readonly maxBytes: number;
  readonly shares: Set<Share> = new Set();

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  /** A body that is alone always fits, so that every request within `maxBodyBytes` can be served. */
  hasRoom(own: Share, now: number): boolean {
    let ofOthers = 0;
    for (const share of this.shares) {
      if (share.expiresAt <= now) this.shares.delete(share);
      else if (share !== own) ofOthers += share.bytes;
    }
    return ofOthers === 0 || ofOthers + own.bytes <= this.maxBytes;
  }
}

/** The memory that is reserved for one request's body. It begins empty, with one holder. */
export class BodyReservation {
  readonly #memory: BodyMemory;
  readonly #share: Share = { bytes: 0, expiresAt: 0 };
  #holders = 1;
  #renewal: ReturnType<typeof setInterval> | undefined;

  constructor(memory: BodyMemory) {
    this.#memory = memory;
  }

  /** Reserves so many bytes in all. If there is no room, frees what it has and returns `false`. */
  resize(bytes: number): boolean {
    this.#share.bytes = bytes;
    if (bytes <= UNCOUNTED_BYTES) {
      this.#free();
      return true;
    }
    if (this.#holders === 0 || !this.#memory.hasRoom(this.#share, Date.now())) {
      this.#free();
      return false;
    }
    this.#renew();
    this.#renewal ??= setInterval(() => this.#renew(), RENEW_MS);
    return true;
  }

  /** Reserves so many bytes more. Throws a `Refusal` if there is no room. */
  add(bytes: number): void {
    if (!this.resize(this.#share.bytes + bytes)) throw this.refusal();
  }

  /** The error for a body that `resize` had no room for. */
  refusal(): Refusal {
    const message =
      `The bodies of the running requests and this one would take more than ${this.#memory.maxBytes} bytes of memory ` +
      "(maxBodyMemoryBytes): try again, and send fewer large bodies at once";
    return new Refusal("TOO_MANY", message, { retryAfterMs: 1_000 });
  }

  /** Adds a holder, which has to call `release` too. */
  retain(): void {
    this.#holders++;
  }

  release(): void {
    if (--this.#holders === 0) this.#free();
  }

  #renew(): void {
    this.#share.expiresAt = Date.now() + EXPIRY_MS;
    this.#memory.shares.add(this.#share);
  }

  #free(): void {
    if (this.#renewal === undefined) return;
    clearInterval(this.#renewal);
    this.#renewal = undefined;
    this.#memory.shares.delete(this.#share);
  }
}
