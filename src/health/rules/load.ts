/**
 * The load and latency of an endpoint: keeps its hot counters, and reads from them what one more
 * call would cost there.
 *
 * Every attempt begins with {@link began} and ends with exactly one of {@link ended}, {@link
 * failed}, {@link overtaken} and {@link abandoned}. The score is not kept here: it follows from the
 * circuit.
 *
 * @module
 */

import type { Load } from "../../model/topology.ts";
import { remaining, smooth } from "../../time/decay.ts";

/** The weight of a new answer time in the mean (MongoDB server selection: 0.2). */
const LATENCY_ALPHA = 0.2;
/** How fast a peak decays (Finagle's PeakEwma: 10 s). */
const PEAK_TAU_MS = 10_000;
/**
 * After three decay times an old peak is at 5 % and says nothing: the latency is unknown again (our
 * choice).
 */
const STALE_AFTER_MS = 3 * PEAK_TAU_MS;
/**
 * After this time without a call, a probe says more about an endpoint than its last calls do (our
 * choice).
 */
const SILENT_MS = 3_000;
/**
 * A failure makes an endpoint look this much slower … (our choice: five in a row, which open a
 * circuit, are ×32)
 */
const FAILURE_FACTOR = 2;
/** … and at least this slow: one that refuses in 0.2 ms must not look like the fastest of all. */
const FAILURE_MS = 10;
/** The upper bound, whatever the number of failures: a minute is slower than any answer. */
const MAX_PEAK_MS = 60_000;

/** An attempt begins. */
export function began(load: Load): void {
  load.inFlight += 1;
}

/** An attempt was answered; an error that is the statement's own fault is an answer too. */
export function ended(load: Load, elapsedMs: number, now: number): void {
  abandoned(load);
  load.latencyMs = load.latencyMs === 0
    ? elapsedMs
    : smooth(load.latencyMs, elapsedMs, LATENCY_ALPHA);
  const rest = remaining(load.peakAt, now, PEAK_TAU_MS);
  load.peakMs = Math.max(elapsedMs, smooth(elapsedMs, load.peakMs, rest));
  load.peakAt = now;
}

/**
 * An attempt failed because of the endpoint. A failure is no answer, so the mean answer time stays;
 * the peak only rises.
 */
export function failed(load: Load, elapsedMs: number, now: number): void {
  abandoned(load);
  const known = Math.max(peakMs(load, now), load.latencyMs);
  const worse = Math.max(elapsedMs, FAILURE_FACTOR * known, FAILURE_MS);
  load.peakMs = Math.min(worse, MAX_PEAK_MS);
  load.peakAt = now;
}

/**
 * An attempt was cancelled after `elapsedMs` because another endpoint had answered. It would have
 * taken longer, so it may make this endpoint look slower, never faster. That is how the loser of a
 * hedged read keeps its high latency.
 */
export function overtaken(load: Load, elapsedMs: number, now: number): void {
  if (elapsedMs > Math.max(load.latencyMs, peakMs(load, now))) ended(load, elapsedMs, now);
  else abandoned(load);
}

/**
 * An attempt ended in a way that says nothing about the endpoint: cancelled, or no connection free.
 */
export function abandoned(load: Load): void {
  load.inFlight = Math.max(0, load.inFlight - 1);
}

/**
 * Forgets the answer times of an endpoint that came back: how slow it was before says nothing any
 * more. Its old peak would keep calls away for half a minute after its recovery; slow start
 * protects it instead.
 */
export function forget(load: Load): void {
  load.latencyMs = 0;
  load.peakMs = 0;
}

/**
 * A probe was answered. If there was no call for a while, because the endpoint looked too slow to
 * get any, this is news: MongoDB's drivers take their round-trip times from such probes alone.
 */
export function probed(load: Load, elapsedMs: number, now: number): void {
  load.roundTripMs = elapsedMs;
  if (now - load.peakAt < SILENT_MS || elapsedMs >= peakMs(load, now)) return;
  load.peakMs = elapsedMs;
  load.peakAt = now;
}

/** The peak answer time as it stands at `now`; 0: unknown. */
export function peakMs(load: Load, now: number): number {
  if (now - load.peakAt > STALE_AFTER_MS) return 0;
  return load.peakMs * remaining(load.peakAt, now, PEAK_TAU_MS);
}
