/**
 * Latency histogram: quantiles of answer times in bounded space. The buckets grow by a fixed ratio,
 * so that a quantile is off by at most half that ratio (the idea of DDSketch, Masson et al. 2019).
 *
 * Two halves rotate: a quantile covers the last one to two spans, and older times are dropped.
 *
 * @module
 */

/** Adjacent buckets differ by 10 %: quantiles are within 5 %. */
const GROWTH = 1.1;
/** Everything below 10 µs is one bucket. */
const FLOOR_MS = 0.01;
/** Covers 10 µs to over an hour. */
const BUCKETS = 210;
const SCALE: number = 1 / Math.log(GROWTH);

/** Plain counters, changed in place because every answer adds to them. */
export interface LatencySketch {
  /** Since the start: how many times were recorded, and their sum. */
  count: number;
  totalMs: number;
  rotatedAt: number;
  /** `count` when each half began. */
  currentFrom: number;
  previousFrom: number;
  current: Uint32Array;
  previous: Uint32Array;
}

/** The time after which a histogram begins a new count. */
export const SPAN_MS = 10_000;

/** An empty histogram over the last one to two `SPAN_MS`. */
export function createSketch(now: number): LatencySketch {
  return {
    count: 0,
    totalMs: 0,
    rotatedAt: now,
    currentFrom: 0,
    previousFrom: 0,
    current: new Uint32Array(BUCKETS),
    previous: new Uint32Array(BUCKETS),
  };
}

/** Records one answer time. */
export function note(sketch: LatencySketch, elapsedMs: number, now: number): void {
  if (now - sketch.rotatedAt >= SPAN_MS) rotate(sketch, now);
  const index = elapsedMs <= FLOOR_MS
    ? 0
    : Math.min(BUCKETS - 1, Math.ceil(Math.log(elapsedMs / FLOOR_MS) * SCALE));
  sketch.current[index] = (sketch.current[index] ?? 0) + 1;
  sketch.count++;
  sketch.totalMs += elapsedMs;
}

/** The given quantiles (0–1) in milliseconds, in the same order; 0 if nothing was recorded. */
export function quantiles(
  sketches: readonly LatencySketch[],
  wanted: readonly number[],
  now: number,
): number[] {
  const total = noted(sketches, now);
  return wanted.map((q) => (total === 0 ? 0 : quantile(sketches, q * total)));
}

/** How many answer times the quantiles are based on. */
export function noted(sketches: readonly LatencySketch[], now: number): number {
  let total = 0;
  for (const sketch of sketches) {
    if (now - sketch.rotatedAt >= SPAN_MS) rotate(sketch, now);
    total += sketch.count - sketch.previousFrom;
  }
  return total;
}

function quantile(sketches: readonly LatencySketch[], rank: number): number {
  let seen = 0;
  for (let i = 0; i < BUCKETS; i++) {
    for (const { current, previous } of sketches) seen += (current[i] ?? 0) + (previous[i] ?? 0);
    if (seen >= rank && seen > 0) return i === 0 ? FLOOR_MS : FLOOR_MS * GROWTH ** (i - 0.5);
  }
  return FLOOR_MS * GROWTH ** BUCKETS;
}

function rotate(sketch: LatencySketch, now: number): void {
  const spare = sketch.previous;
  // After a pause longer than a span, the current half is outdated too.
  const stale = now - sketch.rotatedAt >= 2 * SPAN_MS;
  sketch.previous = sketch.current;
  sketch.current = spare.fill(0);
  if (stale) sketch.previous.fill(0);
  sketch.previousFrom = stale ? sketch.count : sketch.currentFrom;
  sketch.currentFrom = sketch.count;
  sketch.rotatedAt = now;
}
