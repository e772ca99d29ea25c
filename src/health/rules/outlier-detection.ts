/**
 * Outlier detection (Envoy's outlier_detection, gRPC A50): an endpoint that does worse than its
 * peers is ejected for a while. A pure reducer over one group of peers, stepped every sweep.
 *
 * It finds what a circuit breaker does not see: an endpoint that answers, but several times slower
 * than usual, or that fails one call in three. Such an endpoint is judged
 *
 * - **against its own usual answer time**, so that a distant replica, which is always slow, is no
 *   outlier; and
 * - **against its peers**, so that a trouble common to all (a slow network, a bad statement) ejects
 *   none. The measure is their median, not mean and deviation: groups here have two to five
 *   members, and one outlier would move both.
 * - **twice in a row.** One bad second is a checkpoint, a vacuum or a garbage collection; the
 *   second judgement costs one sweep more and spares those. A sweep with too few calls in between
 *   counts neither way.
 *
 * Ejections grow in length as Envoy's do, from 5 s instead of 30 s: an endpoint returns with a slow
 * start (`slow-start.ts`), so an early return costs little.
 *
 * @module
 */

import { nthDraw } from "../../time/backoff.ts";

/** When an endpoint is an outlier, and how long it stays away. */
export interface OutlierOptions {
  /**
   * Slow, part one: answers take this many times as long as usual, and this many times the peers'
   * ratio. @default {3}
   */
  readonly slownessRatio: number;
  /**
   * Slow, part two: answers take at least this much longer than the peers'. @default {20}: less
   * hurts no caller
   */
  readonly minSlowerMs: number;
  /**
   * Failing: the share of failed calls is this much higher than the peers', 0 to 1. @default {0.3}
   */
  readonly failureRatio: number;
  /** Calls within a sweep that are enough for a judgement. @default {5} */
  readonly minimumCalls: number;
  /** The first ejection's length; the nth is n times as long. @default {5000}; Envoy 30000 */
  readonly baseEjectionMs: number;
  /** The longest ejection. @default {300000}, as Envoy */
  readonly maxEjectionMs: number;
}

/** A second bad sweep later than this after the first counts as a first one again. */
const CONFIRM_WITHIN_MS = 10_000;
/** After this time in good health, one ejection is forgotten. It is longer than a slow start. */
const FORGET_AFTER_MS = 30_000;

/**
 * Ejections end up to a fifth earlier, by a random draw: many processes must not return to the
 * endpoint at once (our choice).
 */
const JITTER_RATIO = 0.2;

/** The record of one endpoint. */
export interface OutlierRecord {
  /** The end of its ejection; absent: it is not ejected. */
  readonly ejectedUntil?: number;
  /** The number of ejections not forgotten yet. */
  readonly ejections: number;
  /** When a sweep first found it bad; absent: the last judgement was good. */
  readonly suspectAt?: number;
  /** Since when it has been well; each ejection forgotten for that moves it forward. */
  readonly wellSince: number;
}

/**
 * A group's records by endpoint, as plain JSON. Endpoints without any ejection or suspicion are
 * left out.
 */
export type Outliers = Readonly<Record<string, OutlierRecord>>;

/** No endpoint has a record. */
export const noOutliers: Outliers = {};

/** What one endpoint did since the last sweep. There is one for every peer, even without a call. */
export interface Observation {
  readonly id: string;
  readonly calls: number;
  /** The number of calls that failed through the endpoint's own fault. */
  readonly failures: number;
  /** As in `time/pace.ts`. */
  readonly slowness: number;
  readonly latencyMs: number;
}

/** The input of a sweep. */
export interface SweepInput {
  readonly observations: readonly Observation[];
  /** How many may be ejected at once; never all, whatever this says. */
  readonly allowedEjections: number;
  /** A uniform draw from [0, 1), for the jitter. */
  readonly random: number;
}

/** A new ejection. */
export interface Ejection {
  readonly id: string;
  /** The reason, in words. */
  readonly because: string;
  readonly forMs: number;
}

/** The result of a sweep. */
export interface SweepResult {
  readonly state: Outliers;
  readonly ejected: readonly Ejection[];
  /** Endpoints whose ejection is over, or was cut short because too many were out. */
  readonly returned: readonly string[];
}

/** Whether an endpoint is ejected at present. */
export function isEjected(state: Outliers, id: string, now: number): boolean {
  const until = standingOf(state, id)?.ejectedUntil;
  return until !== undefined && now < until;
}

/** One sweep over a group of peers. An endpoint that is not observed any more is forgotten. */
export function sweep(
  state: Outliers,
  sighting: SweepInput,
  now: number,
  options: OutlierOptions,
): SweepResult {
  const { observations } = sighting;
  const ceiling = Math.min(Math.floor(sighting.allowedEjections), observations.length - 1);
  const most = Math.max(0, ceiling);
  const returned = returning(state, observations, most, now);
  const out = (id: string): boolean => isEjected(state, id, now) && !returned.includes(id);
  let room = most - observations.filter(({ id }) => out(id)).length;

  const judged = observations.filter(({ id, calls }) => calls >= options.minimumCalls && !out(id));
  const findings = judged.map((one) => findingOf(one, judged, options));
  findings.sort((a, b) => b.severity - a.severity);

  const ejected: Ejection[] = [];
  const standings = new Map<string, OutlierRecord>();
  for (const { id } of observations) {
    const before = standingOf(state, id) ?? { ejections: 0, wellSince: now };
    standings.set(id, out(id) ? before : aged(before, now));
  }
  for (const { id, because } of findings) {
    const standing = standings.get(id);
    if (!standing) continue;
    const { suspectAt, ejections } = standing;
    if (because === undefined) {
      if (suspectAt !== undefined) standings.set(id, { ejections, wellSince: now });
    } else if (suspectAt === undefined) {
      standings.set(id, { ejections, suspectAt: now, wellSince: now });
    } else if (room > 0) {
      room -= 1;
      const draw = nthDraw(sighting.random, ejected.length);
      const forMs = ejectionMs(ejections + 1, draw, options);
      standings.set(id, { ejections: ejections + 1, ejectedUntil: now + forMs, wellSince: now });
      ejected.push({ id, because, forMs });
    } else {
      // Too many are out: the endpoint stays suspect, and is ejected as soon as there is room.
      standings.set(id, { ...standing, suspectAt: now });
    }
  }
  const kept = [...standings].filter(([, standing]) => !isClean(standing));
  return { state: Object.fromEntries(kept), ejected, returned };
}

/**
 * The endpoints whose ejection is over. If too many are still out (because a peer was removed),
 * also those that would return first.
 */
function returning(
  state: Outliers,
  observations: readonly Observation[],
  most: number,
  now: number,
): string[] {
  const out = observations.map(({ id }) => ({ id, until: standingOf(state, id)?.ejectedUntil }))
    .filter((one): one is { id: string; until: number } => one.until !== undefined)
    .sort((a, b) => a.until - b.until);
  return out.filter(({ until }, index) => until <= now || index < out.length - most)
    .map(({ id }) => id);
}

/**
 * Forgets what is old: a suspicion that no second sweep confirmed, and one ejection for each
 * `forgetAfterMs` in good health (gRPC A50 and Envoy: one per sweep of 10 s).
 */
function aged(standing: OutlierRecord, now: number): OutlierRecord {
  const { ejections, suspectAt, wellSince } = standing;
  if (standing.ejectedUntil !== undefined) return { ejections, wellSince: now };
  if (suspectAt !== undefined) {
    return now - suspectAt > CONFIRM_WITHIN_MS ? { ejections, wellSince } : standing;
  }
  const spans = Math.floor((now - wellSince) / FORGET_AFTER_MS);
  if (spans < 1) return standing;
  return {
    ejections: Math.max(0, ejections - spans),
    wellSince: wellSince + spans * FORGET_AFTER_MS,
  };
}

interface Finding {
  readonly id: string;
  /** What is wrong with the endpoint, in words; `undefined`: nothing. */
  readonly because?: string;
  /** The worst endpoint is ejected first: failing ones before slow ones. */
  readonly severity: number;
}

function findingOf(
  one: Observation,
  judged: readonly Observation[],
  options: OutlierOptions,
): Finding {
  const { id, slowness, latencyMs } = one;
  const peers = judged.filter((other) => other !== one);
  // Without peers there is nothing to compare with, so it is no outlier.
  if (peers.length === 0) return { id, severity: 0 };
  const ratio = failureRatioOf(one);
  const usualRatio = median(peers.map(failureRatioOf));
  if (ratio >= usualRatio + options.failureRatio) {
    const because = `${percent(ratio)} of its calls fail, ${percent(usualRatio)} of its peers'`;
    return { id, because, severity: 1e9 * (1 + ratio - usualRatio) };
  }
  const usualSlowness = median(peers.map((peer) => peer.slowness));
  const isSlow = slowness >= options.slownessRatio &&
    slowness >= options.slownessRatio * usualSlowness &&
    latencyMs >= median(peers.map((peer) => peer.latencyMs)) + options.minSlowerMs;
  if (!isSlow) return { id, severity: 0 };
  const because = `its answers take ${slowness.toFixed(1)} times as long as usual, ` +
    `its peers' ${usualSlowness.toFixed(1)} times`;
  return { id, because, severity: slowness };
}

function failureRatioOf({ calls, failures }: Observation): number {
  return failures / calls;
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? 0) + (sorted[Math.ceil(middle)] ?? 0)) / 2;
}

function percent(ratio: number): string {
  return `${Math.round(100 * ratio)} %`;
}

function ejectionMs(nth: number, random: number, options: OutlierOptions): number {
  const longest = Math.min(options.baseEjectionMs * nth, options.maxEjectionMs);
  return longest * (1 - JITTER_RATIO * random);
}

/** Reads own properties only: an endpoint may have the name `constructor`. */
function standingOf(state: Outliers, id: string): OutlierRecord | undefined {
  return Object.hasOwn(state, id) ? state[id] : undefined;
}

function isClean({ ejections, ejectedUntil, suspectAt }: OutlierRecord): boolean {
  return ejections === 0 && ejectedUntil === undefined && suspectAt === undefined;
}
