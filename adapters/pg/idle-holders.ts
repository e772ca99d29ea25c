/**
 * Clients that hold a connection without state on it, and run nothing. They give it back when other calls wait for it: a
 * client that waits for one of those calls would otherwise wait for ever.
 *
 * @module
 */

import { clearInterval, setInterval } from "node:timers";

/** A client is asked after it has been idle for one to two of these: longer than the pause between two statements (our choice). */
const CHECK_MS = 250;

export interface IdleHolder {
  giveBackIfAwaited(): void;
}

/** One timer for all clients of a pool. */
export class IdleHolders {
  /** With whether a check has seen it. */
  readonly #holders = new Map<IdleHolder, boolean>();
  #timer: ReturnType<typeof setInterval> | undefined;

  add(holder: IdleHolder): void {
    this.#holders.set(holder, false);
    if (this.#timer !== undefined) return;
    this.#timer = setInterval(() => this.#check(), CHECK_MS);
    this.#timer.unref?.();
  }

  delete(holder: IdleHolder): void {
    this.#holders.delete(holder);
  }

  #check(): void {
    for (const [holder, wasSeen] of this.#holders) {
      if (wasSeen) holder.giveBackIfAwaited();
      else this.#holders.set(holder, true);
    }
    if (this.#holders.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
