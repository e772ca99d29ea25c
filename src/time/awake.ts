/**
 * Timeouts that only count the time in which the event loop was free. After a long function or a
 * garbage collection, all timers fire before a single answer is read: seven seconds of start-up
 * would look like seven seconds of a silent database.
 *
 * @module
 */

import type { Clock, Timer } from "../ports/runtime.ts";

/**
 * A timer that is later than this was delayed by the process itself: timers are a millisecond or
 * two late at rest.
 */
export const STALL_MS = 10;
/**
 * A wait is measured in pieces of this length. Each counts as its own length, however late its
 * timer fires (our choice).
 */
export const PIECE_MS = 250;
/**
 * After a stall a wait gets this share of it on top: in that time the answers that have arrived are
 * read …
 */
const GRACE_SHARE = 0.1;
/** … and a login or a second round trip can be finished. It is never more than this. */
const MOST_GRACE_MS = 100;

/**
 * How long a wait is extended after a stall, for answers that may not have been read; 0: there was
 * no stall.
 */
export function graceMs(lateMs: number): number {
  return lateMs > STALL_MS ? Math.min(MOST_GRACE_MS, Math.max(1, GRACE_SHARE * lateMs)) : 0;
}

/**
 * Calls `wake` once the event loop was free for `limitMs`. It uses one platform timer at a time,
 * and only one for a short wait. With a clock that stands still (Workers) it ends all the same.
 *
 * @param onPiece hears when a piece ended and when it was due, and returns the most that is left
 */
export function afterAwake(
  clock: Pick<Clock, "now" | "after">,
  limitMs: number,
  wake: () => void,
  onPiece?: (now: number, dueAt: number) => number,
): Timer {
  let timer: Timer;
  const next = (leftMs: number, from: number): void => {
    const pieceMs = Math.min(leftMs, PIECE_MS);
    timer = clock.after(pieceMs, () => {
      const now = clock.now();
      const stillMs = Math.min(leftMs - pieceMs, onPiece?.(now, from + pieceMs) ?? Infinity);
      const lastMs = graceMs(now - from - pieceMs);
      if (stillMs > 0) next(stillMs, now);
      else if (lastMs > 0) timer = clock.after(lastMs, wake);
      else wake();
    });
  };
  next(limitMs, clock.now());
  return { cancel: () => timer.cancel() };
}

/** The number of stalls that are remembered: a busy start rarely has more (our choice). */
const MOST_STALLS = 32;

/** When the event loop was blocked, and for how long. */
export class Stalls {
  /** The sum of all stalls. */
  totalMs = 0;
  readonly #last: { readonly endedAt: number; readonly ms: number }[] = [];

  /** Records a timer that fired at `endedAt`. Timers that are late together count once. */
  add(endedAt: number, dueAt: number): void {
    const ms = endedAt - Math.max(dueAt + STALL_MS, this.#last.at(-1)?.endedAt ?? -Infinity);
    if (ms <= 0) return;
    this.totalMs += ms;
    this.#last.push({ endedAt, ms });
    if (this.#last.length > MOST_STALLS) this.#last.shift();
  }

  /** How long the event loop was blocked since then. */
  since(time: number): number {
    return this.#last.reduce(
      (sum, { endedAt, ms }) => sum + Math.max(0, Math.min(ms, endedAt - time)),
      0,
    );
  }
}
