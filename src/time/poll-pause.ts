/**
 * The pause of a poll. Each timer costs a Worker's request about 0.1 ms of CPU time, of which the free plan allows 10 ms.
 * So the pause grows with the wait.
 *
 * @module
 */

/** The shortest time between two reads of what another request may have changed (our choice). */
export const POLL_MS = 10;
/** A wait is polled at its shortest pause for this long. Most restarts and promotions are over by then (our choice). */
const EAGER_MS = 1_000;
/** After that, its end is noticed at most this share of its length too late, and at most `MAX_POLL_MS` (our choices). */
const WAITED_RATIO = 0.1;
export const MAX_POLL_MS = 500;

/** The pause before the next poll of a wait that has lasted `waitedMs`. */
export function pollPauseMs(leastMs: number, waitedMs: number): number {
  if (waitedMs < EAGER_MS) return leastMs;
  return Math.max(leastMs, Math.min(MAX_POLL_MS, WAITED_RATIO * waitedMs));
}
