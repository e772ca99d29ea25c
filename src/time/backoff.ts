/**
 * Exponential backoff with jitter, for everything that is repeated after a failure.
 *
 * @module
 */

/** How the pauses of one loop grow. */
export interface Backoff {
  /** The longest pause after the first failure. */
  readonly firstMs: number;
  readonly maxMs: number;
  /** @default {2} */
  readonly multiplier?: number | undefined;
  /** The share of a pause that is random: 1 is "full jitter", 0.5 "equal jitter" (AWS architecture blog). @default {0.5} */
  readonly jitterRatio?: number;
}

/**
 * The pause after so many failures in a row, from 1.
 *
 * @param random a uniform draw from [0, 1)
 */
export function backoffMs(
  failures: number,
  random: number,
  { firstMs, maxMs, multiplier = 2, jitterRatio = 0.5 }: Backoff,
): number {
  // The power may overflow, and 0 × Infinity is NaN.
  const longestMs = Math.min(maxMs, firstMs === 0 ? 0 : firstMs * multiplier ** (failures - 1));
  return longestMs * (1 - jitterRatio) + random * longestMs * jitterRatio;
}

/** The `n`-th of a series of evenly spread draws, made from a single one by steps of the golden ratio, whose multiples keep furthest apart. */
export function nthDraw(random: number, n: number): number {
  return (random + n * 0.618_033_988_749_895) % 1;
}
