/**
 * Counts over a sliding window, as plain mutable data: for circuit breakers and the retry budget.
 *
 * The time it covers is cut into buckets. The oldest is dropped when the clock reaches a new one, so a
 * record costs a fixed few steps, whatever the number of calls or the length of a
 * pause. The price is granularity: the counts cover between `span − span / buckets` and `span`.
 * (Opossum's rolling buckets and Hystrix's have the same trade-off.)
 *
 * @module
 */

/** The result of a call; `slow` is a success that took too long. */
export type CallOutcome = "success" | "failure" | "slow";

/**
 * The counts of the window. `slow` calls are successes; the rest of `calls` was neither slow nor
 * failed.
 */
export interface CallTotals {
  readonly calls: number;
  readonly failures: number;
  readonly slow: number;
}

/** The buckets, with the newest first. Plain data that survives JSON; changed in place. */
export interface CallWindow {
  readonly bucketMs: number;
  readonly buckets: [Bucket, ...Bucket[]];
  /** The number of the newest bucket since the clock's zero. */
  newest: number;
}

type Bucket = Record<keyof CallTotals, number>;

/**
 * An empty window.
 *
 * @param spanMs how far back the counts reach
 * @param length how finely the span is cut; opossum and Finagle cut their 10 s into 10 as well
 */
export function createWindow(spanMs: number, length = 10): CallWindow {
  const buckets = Array.from({ length }, emptyBucket) as CallWindow["buckets"];
  return { bucketMs: spanMs / length, buckets, newest: 0 };
}

/** Counts one call that ended at `now`. */
export function record(window: CallWindow, now: number, outcome: CallOutcome): void {
  const { buckets } = window;
  const passed = bucketsPassed(window, now);
  window.newest += passed;
  for (let left = Math.min(passed, buckets.length); left > 0; left--) {
    buckets.pop();
    buckets.unshift(emptyBucket());
  }
  buckets[0].calls++;
  if (outcome === "failure") buckets[0].failures++;
  if (outcome === "slow") buckets[0].slow++;
}

/** The counts at `now`, without changing the window. */
export function totals(window: CallWindow, now: number): CallTotals {
  // Buckets that time has left behind since the last record still hold their counts.
  const kept = Math.max(0, window.buckets.length - bucketsPassed(window, now));
  const sums = emptyBucket();
  for (const { calls, failures, slow } of window.buckets.slice(0, kept)) {
    sums.calls += calls;
    sums.failures += failures;
    sums.slow += slow;
  }
  return sums;
}

/**
 * Empties the window: the failures that opened a circuit must not count again after it has closed.
 */
export function clear({ buckets }: CallWindow): void {
  for (const bucket of buckets) Object.assign(bucket, emptyBucket());
}

/** A reading before the newest bucket (a late report) counts as now. */
function bucketsPassed({ bucketMs, newest }: CallWindow, now: number): number {
  return Math.max(0, Math.floor(now / bucketMs) - newest);
}

function emptyBucket(): Bucket {
  return { calls: 0, failures: 0, slow: 0 };
}
