/**
 * Adaptive concurrency: measures how fast an endpoint answers beside how fast it usually does, and
 * limits its simultaneous calls by that.
 *
 * @module
 */

import {
  allowed,
  fullLimit,
  learnsUsual,
  type LimitEvent,
  type LimitOptions,
  reasonOf,
  stepLimit,
} from "./rules/concurrency-limit.ts";
import { type Permits, restartPeak } from "../pool/rules/permits.ts";
import { ENOUGH, notePace, slowness } from "../time/pace.ts";
import { rescore } from "./circuit-breaker.ts";
import type { HealthClient, HealthEndpoint, HealthOperation, ServiceTimes } from "./state.ts";

/** The length of one window of the limit; Netflix's concurrency-limits take 1 s at most. */
const WINDOW_MS = 500;
/**
 * Windows without calls are applied later, up to this number: five minutes' worth (our choice). By
 * then the limit is at its maximum.
 */
const MOST_MISSED = 600;
/** An answer within this many times the usual time of its text is not slowed (Gradient2's tolerance). */
const USUAL_FACTOR = 1.5;

/** The counters of an endpoint that has not answered yet. */
export function createServiceTimes(limits: LimitOptions, now: number): ServiceTimes {
  return { limits, learns: true, windowAt: now, calls: 0, usualCalls: 0, onWindow: undefined };
}

/**
 * Records a statement's answer time, divided by the time that its text usually takes. So an hour
 * with more slow reports does not make the server look slow.
 */
export function recordServiceTime(
  client: HealthClient,
  endpoint: HealthEndpoint,
  { plan, serviceMs, now }: HealthOperation,
): void {
  const { pace, sweep, serviceTimes: own } = endpoint;
  const { learns } = own;
  notePace(plan.pace, serviceMs, now, learns);
  // A clock that stands still within a request (Workers) measures no slowness.
  notePace(pace, plan.pace.usual > 0 ? serviceMs / plan.pace.usual : 1, now, learns);
  sweep.calls++;
  sweep.elapsedMs += serviceMs;
  own.calls++;
  if (serviceMs < USUAL_FACTOR * plan.pace.usual) own.usualCalls++;
  closeWindowIfDue(client, endpoint, now);
}

/**
 * Records a statement that had no answer after `serviceMs`, at its deadline: it takes at least that
 * long. Without this, an endpoint that answers no call in time would look as fast as ever.
 *
 * A deadline shorter than the text's usual time proves nothing. The usual time itself does not
 * change: a lower bound is no measurement, and one bad endpoint must not make a text count as slow
 * on all of them.
 *
 * For a read it also counts as a failure in the comparison with other endpoints. A write does not:
 * it may wait for locks, and no other endpoint runs it.
 */
export function recordTimeout(
  client: HealthClient,
  endpoint: HealthEndpoint,
  operation: HealthOperation,
): void {
  const { plan, serviceMs, now, work } = operation;
  const { pace, sweep, serviceTimes: own } = endpoint;
  const { usual, samples } = plan.pace;
  if (serviceMs <= 0 || serviceMs <= usual) return;
  if (samples >= ENOUGH && usual > 0) {
    // The time that the statement still needed is unknown: the usual time is added for it. With the
    // lower bound alone, deadlines of twice the usual time would pass for answers at the tolerance,
    // and no limit would come down.
    notePace(pace, (serviceMs + usual) / usual, now, false);
    own.calls++;
  }
  if (work === "read") {
    sweep.calls++;
    sweep.failures++;
  }
  closeWindowIfDue(client, endpoint, now);
}

/**
 * Closes the window when it is over. This also happens without an answer, or the limit would stay
 * as the last one left it.
 */
export function closeWindowIfDue(
  client: HealthClient,
  endpoint: HealthEndpoint,
  now: number,
): void {
  if (now - endpoint.serviceTimes.windowAt >= WINDOW_MS) closeWindow(client, endpoint, now);
}

/**
 * Lowers the limit because the server reported that it is full; `open`: the number of open
 * connections to start from, if that is below the limit.
 */
export function lowerLimit(client: HealthClient, endpoint: HealthEndpoint, open?: number): void {
  moveLimit(client, endpoint, { type: "refused", open });
}

/** Raises the pool's `max`, and the limit with it. */
export function raiseMax(endpoint: HealthEndpoint, max: number): void {
  const { pool, serviceTimes } = endpoint;
  pool.setMax(max);
  serviceTimes.limits = { ...serviceTimes.limits, max };
  endpoint.limit = fullLimit(serviceTimes.limits);
}

function closeWindow(client: HealthClient, endpoint: HealthEndpoint, now: number): void {
  const { serviceTimes: own, pool, pace } = endpoint;
  const { permits } = pool;
  const missed = Math.floor((now - own.windowAt) / WINDOW_MS) - 1;
  const { peakInUse } = permits;
  moveLimit(client, endpoint, {
    type: "window",
    // Load slows all statements. A lock or a bad plan slows some, and a lower limit would only hold up the others.
    slowness: Math.min(
      slowness(pace, now),
      own.usualCalls > own.calls / 2 ? USUAL_FACTOR : Infinity,
    ),
    calls: own.calls,
    peakInUse,
    wanted: Math.max(peakInUse, wantedNow(permits)),
  }, missed);
  own.windowAt = now;
  own.calls = 0;
  own.usualCalls = 0;
  restartPeak(permits);
  rescore(endpoint, now);
  own.onWindow?.(now);
}

function wantedNow({ inUse, waiting, allowed: most }: Permits): number {
  return Math.max(inUse, Math.min(most, inUse + waiting));
}

/** Applies one event, then the given number of windows without calls. */
function moveLimit(
  client: HealthClient,
  endpoint: HealthEndpoint,
  event: LimitEvent,
  missed = 0,
): void {
  const { limits } = endpoint.serviceTimes;
  const { permits } = endpoint.pool;
  if (client.settings.pool.latencyTolerance === 0) return;
  // Requests have no common queue: a call could not wait for another request's connection.
  if (!client.runtime.persistentIO) return;
  const before = endpoint.limit;
  endpoint.limit = stepLimit(before, event, limits);
  const wanted = wantedNow(permits);
  const quiet: LimitEvent = missed > 0
    ? { type: "window", slowness: 1, calls: 0, peakInUse: permits.inUse, wanted }
    : event;
  for (let n = Math.min(missed, MOST_MISSED); n > 0; n--) {
    endpoint.limit = stepLimit(endpoint.limit, quiet, limits);
  }
  if (endpoint.limit.value === before.value) return;
  endpoint.serviceTimes.learns = learnsUsual(endpoint.limit, limits);
  const [from, to] = [allowed(before, limits), allowed(endpoint.limit, limits)];
  if (from === to) return;
  endpoint.pool.allow(to);
  const because = reasonOf(before, endpoint.limit, to < from ? event : quiet) ?? "";
  client.bus.emit({ type: "pool", endpoint: endpoint.id, from, to, because });
}
