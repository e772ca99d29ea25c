/**
 * The delay to give `setTimeout`, so that the clock has reached the due time when the timer fires.
 *
 * @module
 */

/** setTimeout takes a 32-bit count; a longer delay would fire at once (HTML, "timers"). */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/**
 * Rounds up. A deployed Worker drops the fraction, and the callback sees exactly that earlier time (workerd's
 * `io/io-context.c++`). Timers for the remainder would then never advance its clock.
 */
export function timerDelayMs(delayMs: number): number {
  return Math.min(Math.max(Math.ceil(delayMs), 0), MAX_TIMEOUT_MS);
}
