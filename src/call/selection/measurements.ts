/**
 * `nearest`, `maxLagMs` and some balancing strategies choose by measurements, which a new client does not have. Its
 * read checks the candidates at once, with their logins, and then runs on one of those connections. Reads with other
 * options measure nothing.
 *
 * @module
 */

import { COMPARISON_MS } from "../../health/replication-lag.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import { type Criteria, isDue, isMeasured, renewalMs } from "../../routing/rules/measurements.ts";
import { isFresh, possibleTiers } from "../../routing/rules/route.ts";
import { patienceMs } from "../rules/silence.ts";
import type { CallClient, MissingFacts, Operation } from "../state.ts";
import { endpointsOf } from "../../topology/find-endpoints.ts";
import { suspect } from "../../health/health-state.ts";
import { noteWanted } from "../../health/record-attempt.ts";
import { describeServer, RANK } from "../../health/server-description.ts";
import { SILENCE_MS, SILENCE_POLL_MS } from "../../topology/rules/silence-limits.ts";
import type { WaitEnd } from "../../async/wait.ts";
import { requestMeasurement } from "../../health/probes/requests.ts";

/** Begins the measurements that are due. `undefined`: the read need not wait for them. */
export function missingMeasurements(
  client: CallClient,
  operation: Operation,
): MissingFacts | undefined {
  const { mode, maxLagMs } = operation.preference;
  if (mode === "primary" || operation.work !== "read") return undefined;
  const { settings, endpoints } = client;
  const { needs } = settings.balance;
  if (maxLagMs === undefined && mode !== "nearest" && needs.length === 0) return undefined;
  if (operation.pinnedConnection?.lease) return undefined;
  const criteria: Criteria = {
    maxLagMs,
    distance: mode === "nearest" || needs.includes("distance"),
    score: needs.includes("score"),
    lag: needs.includes("lag"),
    intervalMs: settings.probe.intervalMs,
  };
  operation.lagsAsOf = operation.now;
  let isAnyDue = false;
  for (const endpoint of endpoints.values()) {
    const { sleep, role } = describeServer(client, endpoint, operation.now);
    // A limit on the lag needs the primary's position, even if that keeps it awake.
    if (sleep && maxLagMs !== undefined && role !== "replica") noteWanted(endpoint, operation.now);
    isAnyDue ||= isDue(endpoint, criteria, operation.now, !!sleep);
  }
  return isAnyDue ? measureTiers(operation, criteria) : undefined;
}

/** Makes the measurements for one selection. */
function measureTiers(operation: Operation, wanted: Criteria): MissingFacts | undefined {
  const { scope, preference, deadlineAt, now: since } = operation;
  const asked = new Set<HealthEndpoint>();
  const awaited = new Map<HealthEndpoint, Promise<unknown>>();
  /** When the read first had an endpoint, while that one's equals were still being measured. */
  let servableAt: number | undefined;
  return missingFor(step());

  function missingFor(waitMs: number): MissingFacts | undefined {
    // The first step of a login shortens the patience.
    const limitMs = Math.min(waitMs, SILENCE_MS.peer.connecting, deadlineAt - operation.now);
    const request = (): Promise<unknown> => Promise.race(awaited.values());
    return waitMs >= 1 ? { lacks: "measurements", limitMs, request, review } : undefined;
  }

  function review(end: WaitEnd): MissingFacts | undefined {
    if (end === "aborted" || end === "closed" || operation.now >= deadlineAt) return undefined;
    const missing = missingFor(step());
    // The read will not go there, and the client may end before the check does: the next one is to know.
    for (const endpoint of missing ? [] : awaited.keys()) {
      if (silentAt(endpoint, true) - operation.now < 1) suspect(scope.client, endpoint);
    }
    return missing;
  }

  /** Measures tier after tier, until one can serve the read. Returns how long to wait for answers. */
  function step(): number {
    const { now } = operation;
    const tiers = candidates(scope.client, operation);
    // A silent endpoint must not use up a short timeout.
    const latest = (since + deadlineAt) / 2;
    for (const tier of tiers) {
      const criteria = tier.length > 1
        ? wanted
        : { ...wanted, distance: false, score: false, lag: false };
      const canServe = tier.some((one) =>
        !awaited.has(one) && isMeasured(one, criteria, since) &&
        isFresh(one.member, preference)
      );
      for (const one of tier) measureIfDue(one, criteria, canServe);
      const pending = tier.filter((one) => awaited.has(one));
      const ends = pending.map((one) => canServe ? peerLateAt(one) : silentAt(one, false));
      const waitMs = Math.min(latest, Math.max(...ends)) - now;
      if (canServe || waitMs >= 1) return waitMs;
    }
    return awaited.size > 0 && preference.maxLagMs !== undefined ? Infinity : 0;
  }

  function measureIfDue(endpoint: HealthEndpoint, criteria: Criteria, hasPeer: boolean): void {
    const { now } = operation;
    const { sleep } = describeServer(scope.client, endpoint, now);
    if (asked.has(endpoint) || !isDue(endpoint, criteria, since, !!sleep)) return;
    const { measurementAskedAt: last = -Infinity } = endpoint;
    // If a first read took whichever is known first, new clients would all take the same one.
    const isAwaited = !isMeasured(endpoint, criteria, since) &&
      (!hasPeer || last === -Infinity);
    if (!isAwaited && now - last < renewalMs(criteria.intervalMs)) return;
    asked.add(endpoint);
    const measuring = requestMeasurement(scope, endpoint, { ...criteria, isAwaited }, now).then(
      () => awaited.delete(endpoint),
    );
    scope.keep(measuring);
    if (isAwaited) awaited.set(endpoint, measuring);
  }

  /** Until when an endpoint is waited for although an equal one can serve. */
  function peerLateAt({ roleCheck }: HealthEndpoint): number {
    servableAt ??= operation.now;
    // The system of a frozen server still accepts the socket: its silence begins after that.
    const start = Math.max(since, Math.min(roleCheck.stageAt, since + SILENCE_POLL_MS));
    const lateAt = Math.max(start + SILENCE_MS.peer.connecting, servableAt + SILENCE_POLL_MS);
    return wanted.distance ? Math.min(lateAt, servableAt + preference.latencyWindowMs) : lateAt;
  }

  /** When the endpoint counts as silent, by the rule for a read's own connect. */
  function silentAt(endpoint: HealthEndpoint, hasPeer: boolean): number {
    const { lagReading, roleCheck, connector, pool } = endpoint;
    // It has answered, and the primary is being asked.
    const comparedAt = (lagReading?.at ?? -Infinity) + COMPARISON_MS;
    return Math.max(since, roleCheck.stageAt, comparedAt) + patienceMs({
      on: "connecting",
      hasPeer,
      isReported: false,
      isWholeConnect: roleCheck.stage === "loggingIn" || connector.transport === "http",
      usualMs: pool.counts.connectMs ?? (servableAt ?? since) - since,
      isAsleep: describeServer(scope.client, endpoint, since).sleep === "mayBeAsleep",
    });
  }
}

/** The endpoints that may serve the read once they are measured, best first. Those in trouble come last. */
function candidates(client: CallClient, { preference, tried, now }: Operation): HealthEndpoint[][] {
  const tiers = possibleTiers(client.topology.members, preference).map((tier) =>
    endpointsOf(client, tier)
      .filter((one) => {
        const { phase, rank } = describeServer(client, one, now);
        return phase === "closed" || rank < RANK.down;
      })
  );
  const isWell = (one: HealthEndpoint): boolean =>
    describeServer(client, one, now).rank < RANK.suspect && !tried.includes(one.id) &&
    now - (one.measurementFailedAt ?? -Infinity) >= renewalMs(client.settings.probe.intervalMs);
  return [...tiers.map((tier) => tier.filter(isWell)), tiers.flat().filter((one) => !isWell(one))];
}
