/**
 * The report that a process sends to the store about its endpoints.
 *
 * It holds first-hand knowledge only. If processes passed on what they had heard, the store would
 * count one finding many times.
 *
 * A report says how things stand, not what is new since the last one. Otherwise a process that
 * calls less often than it reports would not count as a user of the endpoint, and the processes of
 * one region could look like the majority.
 *
 * @module
 */

import { failureOf, isLoginError, lastErrorOf, ownFailures } from "../health/unavailable-reason.ts";
import { type EndpointReport, type Report, SHARED_STATE_FORMAT } from "../model/shared-state.ts";
import { callReportOf } from "./shared-calls.ts";
import { lagReportOf } from "./shared-lag.ts";
import { isSteady, reporterOf } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingEndpoint } from "./state.ts";
import { answeredAt } from "../topology/last-answer.ts";
import { aloneSince } from "../topology/rules/sole-primary.ts";
import { hasMissedWrites } from "../topology/rules/passed-over.ts";
import { proposedDecisions } from "./decisions.ts";
import { withAge } from "./rules/snapshot.ts";
import type { Member } from "../model/topology.ts";
import { isInDoubt } from "../topology/rules/lineage.ts";
import { isBarred } from "../model/role-event.ts";
import { isManaged } from "../topology/presumed-primary.ts";
import { databasesToShare } from "../topology/uncompared-database.ts";
import { isProber } from "./monitor-lease.ts";
import { sentFailures } from "./rules/failure-record.ts";
import type { FailureRun } from "../model/failure-run.ts";
import type { HealthEndpoint } from "../health/state.ts";

/**
 * A process whose last answer is younger than this counts as a user of the endpoint: as long as the
 * store counts users.
 */
const RECENT_ANSWER_MS = 60_000;
/** Two probe intervals by default. */
const SILENT_MS = 2_000;

/** Builds the next report. */
export function buildReport(client: SharingClient, sharedState: SharedState, now: number): Report {
  const reporter = reporterOf(client, sharedState);
  const decisions = proposedDecisions(client, sharedState);
  const databases = databasesToShare(client);
  const proposal = {
    after: sharedState.decisionNumber,
    assignment: sharedState.cached?.assignment?.number ?? 0,
  };
  return {
    v: SHARED_STATE_FORMAT,
    reporter,
    seq: sharedState.counts.syncs,
    sinceMs: sharedState.isCounted ? Math.max(1, now - sharedState.answeredAt) : 0,
    ...(!isSteady(sharedState) && { occasional: true }),
    ...(client.runtime.coordinates === true
      ? { prober: true }
      : isProber(client) && { looks: true }),
    ...(decisions.size > 0 && { proposal }),
    endpoints: [...client.endpoints.values()].map((endpoint) => {
      const decision = decisions.get(endpoint.id);
      const database = databases.get(endpoint.id);
      const aloneForMs = now - aloneSince(client.topology, endpoint.member);
      return {
        ...endpointReportOf(client, sharedState, endpoint, now),
        ...(decision && { decision: withAge(decision, now) }),
        ...(database && { database }),
        ...(aloneForMs >= 0 && { aloneForMs }),
        ...(hasMissedWrites(client.topology, endpoint.member) && { lacksWrites: true }),
      };
    }),
  };
}

function endpointReportOf(
  client: SharingClient,
  sharedState: SharedState,
  endpoint: SharingEndpoint,
  now: number,
): EndpointReport {
  const { member, shared } = endpoint;
  const lag = lagReportOf(sharedState, endpoint, now);
  // A replica that is down becomes outdated by a promotion, without a report of its own.
  const decidedAt = client.topology.decision?.at ?? -Infinity;
  const failure = failureOf(endpoint);
  const failures = failuresToReport(client, endpoint);
  return {
    id: endpoint.id,
    ...findingOf(endpoint, now),
    ...silenceOf(endpoint, now),
    ...(failure && { failure }),
    ...(failures && { failures: sentFailures(failures, now) }),
    ...followedBy(member, decidedAt),
    ...(isBarred(member.role) && !isInDoubt(client.topology, member) && member.said &&
      // A bar records another database, except at a service, where no decisions are recorded.
      (!member.isOtherDatabase || isManaged(client, endpoint)) &&
      { outdatedAgoMs: now - Math.max(member.said.at, decidedAt) }),
    ...confirmedRoleOf(client, endpoint, now),
    ...callReportOf(client, sharedState, endpoint, now),
    ...(lag && { lag }),
    ...(shared.trial && { trial: shared.trial }),
    ...(mayCheck(client, sharedState, endpoint) && { checks: true }),
  };
}

/** Its failures, if calls would wait for it. While the primary serves them, the record would only cost writes. */
export function failuresToReport(
  { endpoints, settings }: SharingClient,
  endpoint: HealthEndpoint,
): FailureRun | undefined {
  const failures = ownFailures(endpoint);
  if (!failures || settings.readPreference.mode === "secondary") return failures;
  const hasPrimary = [...endpoints.values()].some((one) =>
    one.member.role === "primary" && !ownFailures(one) && !one.shared.failures
  );
  return hasPrimary ? undefined : failures;
}

/** The endpoint's role, if this process has heard it from the server itself. */
function confirmedRoleOf(
  { topology }: SharingClient,
  { member, shared, mayBeOutdated }: SharingEndpoint,
  now: number,
): Pick<EndpointReport, "role"> {
  const { role, generation, confirmedAt } = member;
  // Only the primary's report shows whether a replica follows it. To presume that refutes no other process.
  const isJudged = !mayBeOutdated || (!isInDoubt(topology, member) &&
    topology.members.some((one) => one.role === "primary" && one.said !== undefined));
  const knowsRole = isJudged && confirmedAt !== undefined && confirmedAt !== shared.roleAt &&
    (role === "primary" || (role === "replica" && !member.claim));
  if (!knowsRole) return {};
  return {
    role: { role, ...(generation !== undefined && { generation }), agoMs: now - confirmedAt },
  };
}

/** The timeline that positions have shown (`topology/rules/lineage.ts`), unless they may be of another server at the address. */
function followedBy(
  { role, said: lastReport, trend, timeline = 0 }: Member,
  decidedAt: number,
): Pick<EndpointReport, "follows"> {
  const { server, timeline: reported, replayedTimeline = Infinity } = lastReport?.report ?? {};
  if (role !== "replica" || server === undefined || (reported ?? replayedTimeline) >= timeline) {
    return {};
  }
  const isOneServer = trend?.isBalanced === false && (trend.restartedAt ?? -Infinity) < decidedAt;
  return isOneServer ? { follows: { server, timeline } } : {};
}

function findingOf(endpoint: SharingEndpoint, now: number): Pick<EndpointReport, "saw" | "agoMs"> {
  if (isFoundDown(endpoint)) {
    return { saw: "down", agoMs: Math.max(0, now - endpoint.shared.failedAt) };
  }
  const agoMs = now - answeredAt(endpoint);
  return agoMs > RECENT_ANSWER_MS ? {} : { saw: "up", agoMs };
}

/** Since when the endpoint has not answered. A slow probe counts only for a moment: its request may have been cut off. */
function silenceOf(
  endpoint: SharingEndpoint,
  now: number,
): Pick<EndpointReport, "silent" | "silentForMs"> {
  const { health, shared: { slowProbeAt, failingSince } } = endpoint;
  const since = health.failures > 0 && now - failingSince < RECENT_ANSWER_MS
    ? failingSince
    : now - slowProbeAt < SILENT_MS
    ? slowProbeAt
    : undefined;
  return since === undefined || answeredAt(endpoint) > since || isLoginError(lastErrorOf(endpoint))
    ? {}
    : { silent: true, silentForMs: now - since };
}

/** Whether this process would run a trial now. A trial alone must not wake a database that scales to zero. */
function mayCheck(
  { closed, suspension, runtime, monitor }: SharingClient,
  { calledAt, cached }: SharedState,
  endpoint: SharingEndpoint,
): boolean {
  const { connector, lastError } = endpoint;
  if (closed || suspension?.stopsProbes || isLoginError(lastError)) return false;
  if (monitor.awaitingCaller.has(endpoint)) return false;
  if (connector.scalesToZero !== true) return true;
  // The coordinator gets no calls, but it knows how many processes there are.
  if (runtime.coordinates === true) return (cached?.fleet ?? 0) > 0;
  return runtime.clock.now() - calledAt <= RECENT_ANSWER_MS;
}

/** Whether this process itself found the endpoint down. A refused login only concerns this process. */
export function isFoundDown(endpoint: SharingEndpoint): boolean {
  const { circuit, shared } = endpoint;
  if (isLoginError(lastErrorOf(endpoint))) return false;
  if (circuit.phase === "open") return !circuit.wasOpenedElsewhere;
  return circuit.phase === "halfOpen" && !shared.adopted;
}
