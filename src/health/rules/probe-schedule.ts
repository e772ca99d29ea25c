/**
 * When a health check is due. The cost follows traffic and change: an endpoint in doubt is checked
 * at once, and one whose state stays the same ever more rarely.
 *
 * @module
 */

import { type Circuit, cooldownMs } from "./circuit-breaker.ts";
import type { Health } from "./health-state.ts";

/** The interval without the option `probe.intervalMs`, before it grows (MongoDB's heartbeatFrequencyMS). */
export const USUAL_INTERVAL_MS = 10_000;

/** The least time between two checks of an endpoint that answers (MongoDB's minHeartbeatFrequencyMS). */
export const MIN_INTERVAL_MS = 500;

/** The interval while calls wait for an endpoint: AWS's (failover2). */
export const ROUND_MS = 100;
/** A call may wait for one `buffer.windowMs`, and calls wait through so many of an outage (as in Vitess). */
export const MOST_WINDOWS = 2;
/**
 * The interval for an endpoint in doubt: most are back in a moment (a restart takes a tenth of a
 * second). This is half as often as AWS's driver probes after a failover, because every process does it.
 */
export const FAST_INTERVAL_MS: number = 2 * ROUND_MS;

/** After this time a suspect endpoint is no longer checked that often: it answers, but cannot be worked with. */
const FAST_FOR_MS = 2_000;

/** A state is checked again after this share of its age, so its end is noticed at most that much too late. */
const AGE_SHARE = 0.1;

/**
 * An alarm is a billed request and a write to storage, and waiting calls probe by themselves. So a coordinator's pause at
 * an endpoint that is down is half of the outage, up to this: the pace of those calls (`failover/rules/subrequests.ts`).
 */
const ALARM_INTERVAL_MS = 2_000;

/** The longest pause of a client that is in use, in intervals: a minute by default (our choice). */
const MAX_INTERVALS = 6;

/** A check whose request was cut off never ends. After this time it counts as over (our choice). */
const LOST_MS = 15_000;
/** For so long a search for the primary goes at the pace of the rounds, as AWS's does. */
const FAST_SEARCH_MS = 30_000;
/** A search that no call waits for then goes on at MongoDB's pace for unknown servers, for ten minutes (our choice). */
export const SLOW_ROUND_MS = 1_000;
const MAX_SEARCH_MS = 600_000;
/** After so long without news of a refusal of writes, the next one counts as a new one (our choice). */
export const REFUSAL_VALID_MS = 60_000;
/** An interval varies by up to this share to either side, so that many processes do not check in step. */
export const JITTER_RATIO = 0.1;
/** How long the first check waits for the first call's connection, apart from a login that has succeeded (our choice). */
export const FIRST_CALL_MS = 1_000;

/** The checks of one endpoint so far. */
export interface ProbeHistory {
  /** The start of the scheduled check under way, and the end of the last one. */
  runningSince: number | undefined;
  endedAt: number;
  /** When the endpoint last came into doubt. */
  doubtedAt: number;
  /** When a check was asked for that has not begun yet; `Infinity`: none was. */
  requestedAt: number;
  /** A check has run for an operator, who cannot wait for further ones. */
  wasForOperator: boolean;
  /** Other processes report something else than this one found, so it checks by itself until it has an answer. */
  isContradicted: boolean;
  /** When the endpoint last answered any check with a role report, and when one last found it full. */
  answeredAt: number;
  foundFullAt: number;
  /** How many calls the endpoint had answered when the last check began. */
  answeredBefore: number;
  /** How many of the client's reads have allowed replicas: so far, and when the last check began. */
  replicaReads: number;
  replicaReadsBefore: number;
  /** The factor of the next interval, so that many processes do not check in step. */
  jitter: number;
}

/** What the schedule depends on. */
export interface ProbeFacts extends Readonly<ProbeHistory> {
  /** `all`: a timer or an alarm drives the checks. `doubts`: only calls do. `requests`: another process checks, or none. */
  readonly duty: "all" | "doubts" | "requests";
  readonly intervalMs: number;
  readonly health: Health;
  readonly healthSince: number;
  readonly circuit: Circuit;
  readonly isRoleSure: boolean;
  /** For a replica that may not follow the primary: for how long it is overdue. `Infinity`: it is not expected to follow. */
  readonly rejoinLateMs: number | undefined;
  /** Whether alerts, statistics or a failover depend on checks at each interval. */
  readonly isWatched: boolean;
  /** Whether each check takes a Durable Object's alarm. */
  readonly isAlarmDriven: boolean;
  /** Whether the check would take a login, although no choice and no reader depends on it. */
  readonly isNeedless: boolean;
  /** When the client last made a call. */
  readonly calledAt: number;
  /** When a call last showed what a check would show. Calls do not show a replica's lag and timeline. */
  readonly provenAt: number;
  /** Since when no call is expected, and no other endpoint depends on the result. */
  readonly abandonedAt: number;
}

export function noProbes(): ProbeHistory {
  return {
    endedAt: -Infinity,
    doubtedAt: -Infinity,
    requestedAt: Infinity,
    wasForOperator: false,
    isContradicted: false,
    answeredAt: -Infinity,
    foundFullAt: -Infinity,
    answeredBefore: 0,
    replicaReads: 0,
    replicaReadsBefore: 0,
    jitter: 1,
    runningSince: undefined,
  };
}

/** The pause after which a state of that age is checked again. */
export function pauseByAge(ageMs: number, leastMs: number, mostMs: number): number {
  return Math.min(mostMs, Math.max(leastMs, AGE_SHARE * ageMs));
}

/**
 * The pause between two logins of a client that the endpoint has never answered. An outage may bring a thousand new
 * clients, as the platform starts one for each request that the others hold. A short restart still ends a wait soon.
 */
export function unansweredPauseMs(clientAgeMs: number): number {
  return Math.min(SLOW_ROUND_MS, clientAgeMs / 2);
}

/** When the endpoint's next check is due; `Infinity`: none is, unless the facts change. */
export function probeDueAt(facts: ProbeFacts): number {
  const { duty, runningSince, endedAt, doubtedAt, requestedAt, health } = facts;
  if (runningSince !== undefined) return runningSince + LOST_MS;
  if (duty === "requests") return requestedAt;
  const from = Math.max(endedAt, doubtedAt);
  if (duty === "doubts") {
    const isInDoubt = health.state === "suspect" || facts.rejoinLateMs !== undefined;
    return Math.min(requestedAt, isInDoubt ? endedAt + pauseInDoubt(facts, from) : Infinity);
  }
  // The first check is due at once: declared roles are sometimes wrong.
  if (endedAt === -Infinity) return endedAt;
  if (facts.isNeedless && health.state === "alive" && facts.circuit.phase === "closed") {
    return requestedAt;
  }
  const dueAt = Math.min(routineAt(facts), from + pauseInDoubt(facts, from));
  return Math.min(requestedAt, Math.max(dueAt, 2 * endedAt - facts.abandonedAt));
}

function routineAt(facts: ProbeFacts): number {
  const { endedAt, calledAt, provenAt, health, healthSince } = facts;
  const usualMs = facts.intervalMs * facts.jitter;
  if (facts.isWatched) return endedAt + usualMs;
  const longestMs = MAX_INTERVALS * usualMs;
  const latest = endedAt + pauseByAge(endedAt - healthSince, usualMs, longestMs);
  if (health.state !== "alive" || calledAt <= endedAt) return latest;
  return Math.min(latest, Math.max(endedAt, provenAt) + usualMs);
}

/** The pause that begins at `from`, as MongoDB and HAProxy shorten it; `Infinity`: nothing is in doubt. */
function pauseInDoubt(facts: ProbeFacts, from: number): number {
  const { health, circuit, jitter, rejoinLateMs } = facts;
  const ageMs = from - facts.healthSince;
  const unsureMs = Math.max(MIN_INTERVAL_MS, facts.intervalMs * jitter / 2);
  if (health.state === "suspect") return ageMs < FAST_FOR_MS ? FAST_INTERVAL_MS : unsureMs;
  if (health.state === "down") {
    const downMs = health.successes > 0 ? 0 : ageMs * jitter;
    const leastMs = facts.isAlarmDriven && health.successes === 0
      ? Math.min(ALARM_INTERVAL_MS, Math.max(MIN_INTERVAL_MS, downMs / 2))
      : FAST_INTERVAL_MS;
    return pauseByAge(downMs, leastMs, Infinity);
  }
  if (circuit.phase === "open" && circuit.openings === 1) return FAST_INTERVAL_MS;
  if (circuit.phase !== "closed") {
    return Math.max(MIN_INTERVAL_MS, Math.min(unsureMs, cooldownMs(circuit, from)));
  }
  // A platform repoints its replicas seconds after the promotion (Patroni: in its next `loop_wait`).
  if (rejoinLateMs !== undefined) return pauseByAge(rejoinLateMs / 2, FAST_INTERVAL_MS, unsureMs);
  return facts.isRoleSure ? Infinity : unsureMs;
}

/** The pause between two checks of the endpoints that are missed; `undefined`: the usual checks are enough. */
export function outagePauseMs(isWaitedFor: boolean, soughtMs: number): number | undefined {
  if (isWaitedFor || soughtMs < FAST_SEARCH_MS) return ROUND_MS;
  return soughtMs < MAX_SEARCH_MS ? SLOW_ROUND_MS : undefined;
}

/** The time until a check may log in again, because open sessions are out of date `since` then. */
export function loginDueInMs(
  { askedAt, since }: { readonly askedAt: number; readonly since: number },
  now: number,
  mostMs: number = SLOW_ROUND_MS,
): number {
  return Math.max(0, askedAt + pauseByAge(now - since, FAST_INTERVAL_MS, mostMs) - now);
}
