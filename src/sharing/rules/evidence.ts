/**
 * Quorum: whether the reports are enough to take an endpoint out of use in every process (law 7).
 *
 * - **Several independent reporters** are needed, and at least `quorumRatio` of those that use the
 *   endpoint. A region that alone cannot reach an endpoint must not take it away from the others,
 *   and neither may one process that reports wrong findings.
 * - **A single process is enough if there is only one.** It has to report the endpoint down twice,
 *   or the monitor has to agree.
 * - **A monitor (`prober`) is one observer** like another. Alone, it takes an endpoint out only if
 *   no process uses it, or if none has had an answer for as long as all processes take to report.
 *
 * A small fleet is counted: a process that finds an endpoint down reports at once, so all of them
 * have reported within `hearingMs`.
 *
 * A large fleet spreads its reports evenly over a longer time (`spreadMs`), so the count is
 * extrapolated. In a given time the store receives the same share of the reports from those that
 * find the endpoint down as from the others: the number of the last `hearingMs` is scaled up to the
 * whole. The last and not the first `hearingMs` count, because at any time some process finds
 * something down, long before all do.
 *
 * Two reporters are enough if no process has had an answer for 15 s, and one with the monitor after 5 s. The store
 * keeps `MAX_ACCUSERS_IN_ALL` reports: with hundreds of processes and three or more endpoints down, the last is
 * detected later.
 *
 * @module
 */

import type { EndpointReport, Report } from "../../model/shared-state.ts";
import type { ClusterRules } from "../../model/cluster-rules.ts";
import { othersPresent, reporterCountAt, spreadMs } from "./fleet.ts";
import {
  type Accuser,
  type Fleet,
  MAX_ACCUSERS,
  MAX_ACCUSERS_IN_ALL,
  type SharedEndpoint,
} from "./state.ts";

/** Two reports closer together than this are one finding. */
const AGAIN_MS = 500;

/** Fewer users than this are none. */
const NOBODY = 0.5;

/**
 * If the monitor agrees, a third of the time without an answer is enough (our choice): two
 * observers say so, and none contradicts.
 */
const WITH_PROBER = 1 / 3;
/** Within this many rounds of reports every process has reported, in spite of jitter. */
const ROUNDS = 1.5;

interface Situation {
  readonly fleet: Fleet;
  readonly now: number;
  readonly rules: ClusterRules;
}

/** Adds a reporter that finds the endpoint down. The latest is last. */
export function addAccuser(
  accusers: readonly Accuser[],
  { reporter, prober = false, looks = false }: Report,
  now: number,
): readonly Accuser[] {
  const before = accusers.find((one) => one.reporter === reporter);
  const firstAt = before?.firstAt ?? now;
  const others = accusers.filter((one) => one !== before);
  const own: Accuser = { reporter, firstAt, lastAt: now, prober, ...(looks ? { looks } : {}) };
  return [...others, own].slice(-MAX_ACCUSERS);
}

/** Cuts the lists of accusers, so that all together stay within their limit. */
export function withinBounds(endpoints: readonly SharedEndpoint[]): readonly SharedEndpoint[] {
  const kept = endpoints.reduce((sum, one) => sum + one.accusers.length, 0);
  if (kept <= MAX_ACCUSERS_IN_ALL) return endpoints;
  const accused = endpoints.filter((one) => one.accusers.length > 0).length;
  const share = Math.floor(MAX_ACCUSERS_IN_ALL / accused);
  return endpoints.map((one) => {
    return one.accusers.length <= share ? one : { ...one, accusers: one.accusers.slice(-share) };
  });
}

/** Removes a reporter that has had an answer from the endpoint since. */
export function removeAccuser(
  accusers: readonly Accuser[],
  { reporter }: Report,
  { agoMs = 0 }: EndpointReport,
  now: number,
): readonly Accuser[] {
  const own = accusers.find((one) => one.reporter === reporter);
  if (own === undefined || now - agoMs < own.firstAt) return accusers;
  return accusers.filter((one) => one !== own);
}

/** Removes reporters whose last accusation is too old. Returns the same list if there are none. */
export function recentAccusers(
  accusers: readonly Accuser[],
  now: number,
  validMs: number,
): readonly Accuser[] {
  return accusers.every((one) => now - one.lastAt <= validMs)
    ? accusers
    : accusers.filter((one) => now - one.lastAt <= validMs);
}

/** How long an accusation counts: in a large fleet a process does not get to repeat it soon. */
export function evidenceValidMs(fleet: Fleet, now: number, rules: ClusterRules): number {
  return Math.max(rules.evidenceMs, 3 * spreadMs(fleet, now, rules));
}

/** Why the endpoint is down by all evidence, in a few words; `undefined`: it is not. */
export function findDown(
  endpoint: SharedEndpoint,
  fleet: Fleet,
  now: number,
  rules: ClusterRules,
): string | undefined {
  if (endpoint.suspicion?.isConfirmed === true) {
    return "a second process confirmed a failure, and none has had an answer since";
  }
  const probers = endpoint.accusers.filter((one) => one.prober);
  const isolates = endpoint.accusers.filter((one) => !one.prober);
  const [first] = isolates;
  if (first === undefined) return findByProber(endpoint, probers, { fleet, now, rules });
  if (isolates.length > 1 || probers.length > 0) {
    return findByQuorum(endpoint, isolates, { fleet, now, rules });
  }
  if (hasAnswersSince(endpoint, first) || !isRepeated(first)) return undefined;
  if (othersPresent(fleet, isolates, now, rules) === 0) {
    return "the only process found it down twice";
  }
  return first.looks === true ? findByProber(endpoint, isolates, { fleet, now, rules }) : undefined;
}

/**
 * The case of a monitor alone: however many monitors there were, one after the other, they take out
 * no endpoint that a process uses.
 */
function findByProber(
  endpoint: SharedEndpoint,
  probers: readonly Accuser[],
  { fleet, now, rules }: Situation,
): string | undefined {
  const said = probers.find(isRepeated);
  if (said === undefined || hasAnswersSince(endpoint, said)) return undefined;
  if (reporterCountAt(endpoint.users, now) < NOBODY) {
    return "no process uses it, and the shared health check failed twice";
  }
  return said.lastAt - said.firstAt >= roundMs(fleet, now, rules)
    ? "no process has had an answer since the shared health check failed"
    : undefined;
}

/**
 * The case of an endpoint without any answer. Where isolates live for a call or two, most of them
 * have not met the failure yet, so those that have are never the majority. But no process has had
 * an answer either.
 */
function findUnanswered(
  endpoint: SharedEndpoint,
  isolates: readonly Accuser[],
  { fleet, now, rules }: Situation,
): string | undefined {
  const firstAt = firstAccusedAt(endpoint.accusers);
  const agrees = endpoint.accusers.length > isolates.length;
  const silentMs = roundMs(fleet, now, rules) * (agrees ? WITH_PROBER : 1);
  if (now - firstAt < silentMs) return undefined;
  if ((endpoint.answeredAt ?? -Infinity) > firstAt) return undefined;
  return `no process has had an answer since ${isolates.length} found it down`;
}

/** By then every process that gets answers has reported one. */
export function roundMs(fleet: Fleet, now: number, rules: ClusterRules): number {
  return ROUNDS * Math.max(rules.quietSyncMs, spreadMs(fleet, now, rules));
}

function hasAnswersSince(
  { answeredAt = -Infinity }: SharedEndpoint,
  { firstAt }: Accuser,
): boolean {
  return answeredAt > firstAt;
}

function findByQuorum(
  endpoint: SharedEndpoint,
  isolates: readonly Accuser[],
  { fleet, now, rules }: Situation,
): string | undefined {
  const { accusers, users } = endpoint;
  const { hearingMs, quorumRatio } = rules;
  const spread = spreadMs(fleet, now, rules);
  const isLarge = spread > hearingMs;
  if (isLarge && now - firstAccusedAt(accusers) < hearingMs) return undefined;
  const lately = isolates.filter((one) => now - one.lastAt < hearingMs).length;
  const reckoned = isLarge ? lately * (spread / hearingMs) : 0;
  const accusing = Math.max(isolates.length, reckoned);
  // The users are counted as of the last accusation: the others have no reason to report meanwhile,
  // and their count decays.
  const lastAt = Math.max(...isolates.map((one) => one.lastAt));
  // Rounded: between two syncs the count of two users falls below 2, and one of them would be the
  // majority.
  const using = Math.max(Math.round(reporterCountAt(users, lastAt)), accusing);
  const prober = accusers.length > isolates.length ? 1 : 0;
  if (accusing + prober <= quorumRatio * (using + prober)) {
    return findUnanswered(endpoint, isolates, { fleet, now, rules });
  }
  const share = `${Math.round(accusing)} of about ${
    Math.round(using)
  } processes that use it find it down`;
  return prober > 0 ? `${share}, and so does the shared health check` : share;
}

function firstAccusedAt(accusers: readonly Accuser[]): number {
  return accusers.reduce((soonest, one) => Math.min(soonest, one.firstAt), Infinity);
}

/** When the result of `findDown` may change without another report. */
export function nextDecisionAt(
  { accusers }: SharedEndpoint,
  { hearingMs }: ClusterRules,
): number {
  return firstAccusedAt(accusers) + hearingMs;
}

function isRepeated({ firstAt, lastAt }: Accuser): boolean {
  return lastAt - firstAt >= AGAIN_MS;
}
