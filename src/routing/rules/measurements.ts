/**
 * What has to be measured before a read's endpoint is chosen, and how long a measurement is valid. Pure;
 * `call/selection/measurements.ts` measures.
 *
 * @module
 */

import { peakMs } from "../../health/rules/load.ts";
import type { Member } from "../../model/topology.ts";

/** Stands in for `probe.intervalMs` where that is 0 (our choice). */
const WITHOUT_CHECKS_MS = 1_000;

/** Stands in for it where another process has measured (our choice). */
const STORED_MS = 2_000;
/** The distance of an endpoint that gets no calls is measured again after this time (our choice). */
const DISTANCE_VALID_MS = 60_000;
/** A slower answer of a database that scales to zero may have included its start. */
const WAKING_MS = 300;
/** A read renews a measurement in the background once this share of the interval is left. */
const RENEW_RATIO = 0.2;

/** An endpoint, as far as these rules need it. */
export interface Measured {
  readonly member: Member;
  readonly measuredAt: number | undefined;
  readonly lagAt: number;
  readonly probes: { readonly answeredAt: number };
}

/** What only a health check finds out about a candidate: its `load.lagMs`, `load.score` and `load.roundTripMs`. */
export type Measurement = "lag" | "score" | "distance";

/** What a read's selection depends on. */
export interface Criteria extends Readonly<Record<Measurement, boolean>> {
  readonly maxLagMs: number | undefined;
  /** `probe.intervalMs`. */
  readonly intervalMs: number;
}

/**
 * Until when the last lag figure counts. Lag grows by at most a second a second, so until then the data is at most
 * `maxLagMs` and one interval old.
 */
export function lagValidUntil(
  { member, lagAt, measuredAt }: Measured,
  maxLagMs: number,
  intervalMs: number,
): number {
  if (member.role === "primary") return Infinity;
  const { lagMs } = member.load;
  if (lagMs === undefined) return -Infinity;
  // A client that has only the store's figure can measure with its login.
  const graceMs = Math.min(
    intervalMs || WITHOUT_CHECKS_MS,
    measuredAt === undefined && lagMs <= maxLagMs ? STORED_MS : Infinity,
  );
  return lagAt + graceMs + Math.max(0, maxLagMs - lagMs);
}

/** Whether the lag is known at that time, or the endpoint has just answered that it cannot tell. */
export function isLagChecked(
  endpoint: Measured,
  maxLagMs: number,
  intervalMs: number,
  at: number,
): boolean {
  return at <= lagValidUntil(endpoint, maxLagMs, intervalMs) ||
    at <= (endpoint.measuredAt ?? -Infinity) + (intervalMs || WITHOUT_CHECKS_MS);
}

/** Whether the strategy reads what only a full health check of this endpoint finds. A primary has no lag. */
function needsVitals({ member }: Measured, { score, lag }: Criteria): boolean {
  return score || (lag && member.role !== "primary");
}

/** Whether a selection can rest on what is known. */
export function isMeasured(endpoint: Measured, criteria: Criteria, at: number): boolean {
  const { maxLagMs, distance, intervalMs } = criteria;
  const { latencyMs, roundTripMs = Infinity, lagMs } = endpoint.member.load;
  if (distance && latencyMs === 0 && roundTripMs === Infinity) return false;
  if (needsVitals(endpoint, criteria) && endpoint.measuredAt === undefined && lagMs === undefined) {
    return false;
  }
  return maxLagMs === undefined || isLagChecked(endpoint, maxLagMs, intervalMs, at);
}

/** Whether a measurement is missing, or soon will be. */
export function isDue(
  endpoint: Measured,
  criteria: Criteria,
  now: number,
  sleeps: boolean,
): boolean {
  const { member: { load }, measuredAt = -Infinity, lagAt, probes } = endpoint;
  const { distance, intervalMs } = criteria;
  if (!isMeasured(endpoint, criteria, now + renewalMs(intervalMs))) return true;
  if (
    needsVitals(endpoint, criteria) &&
    now - Math.max(measuredAt, lagAt) > (intervalMs || DISTANCE_VALID_MS)
  ) {
    return true;
  }
  if (sleeps && (load.roundTripMs ?? 0) < WAKING_MS) return false;
  return distance && now - probes.answeredAt > DISTANCE_VALID_MS && peakMs(load, now) === 0;
}

/** How early a measurement is renewed, and the least time between two attempts at it. */
export function renewalMs(intervalMs: number): number {
  return RENEW_RATIO * (intervalMs || WITHOUT_CHECKS_MS);
}
