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

import type { ClusterRules } from "../../model/cluster-rules.ts";
import { othersPresent, reporterCountAt, spreadMs } from "./fleet.ts";
import { type Fleet, MAX_ACCUSERS_IN_ALL, type SharedEndpoint } from "./state.ts";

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

/** Cuts the lists of accusers, so that all together stay within their limit. */
export function withinBounds(endpoints: readonly SharedEndpoint[]): readonly SharedEndpoint[] {
  if (endpoints.reduce((sum, one) => sum + one.accusers.length, 0) <= MAX_ACCUSERS_IN_ALL) {
    return endpoints;
  }
  const accused = endpoints.filter((one) => one.accusers.length > 0).length;
  const share = Math.floor(MAX_ACCUSERS_IN_ALL / accused);
  return endpoints.map((one) => ({ ...one, accusers: one.accusers.slice(-share) }));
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
  const { accusers, users, answeredAt = -Infinity } = endpoint;
  if (endpoint.suspicion?.isConfirmed) {
    return "a second process confirmed a failure, and none has had an answer since";
  }
  if (accusers.length > 1 && accusers.some((one) => !one.prober)) {
    return findByQuorum(endpoint, fleet, now, rules);
  }
  // There is one observer: a process, or monitors, however many there were one after the other.
  const accuser = accusers.find((one) => one.lastAt - one.firstAt >= AGAIN_MS);
  if (!accuser || answeredAt > accuser.firstAt) return undefined;
  if (!accuser.prober) {
    if (othersPresent(fleet, accusers, now, rules) === 0) {
      return "the only process found it down twice";
    }
    if (!accuser.looks) return undefined;
  }
  if (reporterCountAt(users, now) < NOBODY) {
    return "no process uses it, and the shared health check failed twice";
  }
  return accuser.lastAt - accuser.firstAt >= roundMs(fleet, now, rules)
    ? "no process has had an answer since the shared health check failed"
    : undefined;
}

function findByQuorum(
  { accusers, users, answeredAt = -Infinity }: SharedEndpoint,
  fleet: Fleet,
  now: number,
  rules: ClusterRules,
): string | undefined {
  const isolates = accusers.filter((one) => !one.prober);
  const prober = accusers.length > isolates.length ? 1 : 0;
  const firstAt = Math.min(...accusers.map((one) => one.firstAt));
  // Above 1 the fleet is large, and the count is extrapolated.
  const scale = spreadMs(fleet, now, rules) / rules.hearingMs;
  if (scale > 1 && now - firstAt < rules.hearingMs) return undefined;
  const lately = isolates.filter((one) => now - one.lastAt < rules.hearingMs).length;
  const accusing = Math.max(isolates.length, lately * scale);
  // The users are counted as of the last accusation: the others have no reason to report meanwhile,
  // and their count decays.
  const lastAt = Math.max(...isolates.map((one) => one.lastAt));
  // Rounded: between two syncs the count of two users falls below 2, and one of them would be the
  // majority.
  const using = Math.max(Math.round(reporterCountAt(users, lastAt)), accusing);
  if (accusing + prober > rules.quorumRatio * (using + prober)) {
    return `${Math.round(accusing)} of about ${
      Math.round(using)
    } processes that use it find it down` +
      (prober ? ", and so does the shared health check" : "");
  }
  // Where isolates live for a call or two, most of them have not met the failure yet, so those that
  // have are never the majority. But no process has had an answer either.
  const silentMs = roundMs(fleet, now, rules) * (prober ? WITH_PROBER : 1);
  return now - firstAt >= silentMs && answeredAt <= firstAt
    ? `no process has had an answer since ${isolates.length} found it down`
    : undefined;
}

/** By then every process that gets answers has reported one. */
export function roundMs(fleet: Fleet, now: number, rules: ClusterRules): number {
  return ROUNDS * Math.max(rules.quietSyncMs, spreadMs(fleet, now, rules));
}
