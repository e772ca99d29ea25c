/**
 * A probe (health check) of one endpoint: does it answer, and which role does it have? All callers
 * that want to know at the same moment share one probe, so an endpoint in trouble is not asked by
 * every call.
 *
 * The checks are connectivity and query; a full probe adds transaction and performance
 * (`deep-health-check.ts`). The first check that fails is reported.
 *
 * @module
 */

import { joinOrRepeat } from "../../async/critical-sections.ts";
import { wait } from "../../async/wait.ts";
import { areRivals } from "../../topology/rules/members.ts";
import { takesTurn } from "../hosts.ts";
import { classifyFailure } from "../../outcomes/classify-failure.ts";
import type { Check } from "../../model/event.ts";
import { isBarred } from "../../model/role-event.ts";
import type { RoleReport } from "../../model/role-report.ts";
import type { Timer } from "../../ports/runtime.ts";
import { afterAwake } from "../../time/awake.ts";
import {
  type EarlierAnswer,
  mayHaveNoCaller,
  NEEDS_CALLER,
  NO_NEWS,
  probeConnection,
  type ProbeDepth,
  type ProbeRun,
} from "./probe-connection.ts";
import { shareProbe } from "./cross-request-probe.ts";
import { POLL_MS } from "../../time/poll-pause.ts";
import {
  applyRoleReport,
  applySilence,
  isRepeatedPrimaryClaim,
} from "../../topology/split-brain.ts";
import {
  deferClaim,
  endRoundIfHeard,
  isEarlyClaim,
  isUnasked,
} from "../../topology/first-round.ts";
import { neededForComparison } from "../../topology/doubted-database.ts";
import { earlierCandidate } from "../../topology/presumed-primary.ts";
import { rivalsOf } from "../../topology/rules/confirmation.ts";
import { reportEndpointFailure } from "../record-attempt.ts";
import { reportOtherDatabases, updateRejoinStatus } from "../rejoining.ts";
import { updateHealth } from "../health-state.ts";
import { isRemoved } from "./is-monitored.ts";
import type { HealthClient, HealthEndpoint, HealthScope, ProbeResult } from "../state.ts";
import { undecidedBy } from "../../topology/rules/primary-claims.ts";
import { mayHaveMoved } from "../../topology/rules/system-identifier.ts";
import { undecidedPrimary } from "../../topology/same-server.ts";
import { describeNow } from "../server-description.ts";
import { SILENCE_MS } from "../../topology/rules/silence-limits.ts";
import { compareLag, probeForComparison } from "./comparisons.ts";
import { REFUSAL_VALID_MS } from "../rules/probe-schedule.ts";
import { noteRoleChecked, noteRoleReported, noteStage } from "../../topology/role-check.ts";
import { answeredCallAt } from "../../topology/last-answer.ts";

/**
 * Probes the endpoint, or joins the probe under way, whatever its depth. With an earlier answer
 * nothing is asked. Never rejects.
 */
export function probe(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  how: ProbeDepth | EarlierAnswer = "quick",
): Promise<ProbeResult> {
  const { probes } = scope.pending;
  const underway = probes.get(endpoint);
  if (underway) {
    const joined = joinOrRepeat(scope.heartbeat, underway, () => {
      const current = probes.get(endpoint);
      if (current && current !== underway) return current;
      probes.delete(endpoint);
      endpoint.sharedProbe.since = undefined;
      return probe(scope, endpoint);
    });
    if (endpoint.connector.mayNeedCaller !== true || mayHaveNoCaller(scope)) return joined;
    return joined.then((found) => found === NEEDS_CALLER ? probe(scope, endpoint, how) : found);
  }
  if (scope.client.suspension?.stopsProbes) return Promise.resolve(NO_NEWS);
  const probing = scope.isRequest
    ? shareProbe(scope, endpoint, () => probeAndRelease(scope, endpoint, how))
    : probeAndRelease(scope, endpoint, how);
  const shared = probing.finally(() => {
    probes.delete(endpoint);
    if (how === "full" && endpoint.lagReading) scope.keep(compareLag(scope, endpoint, probe));
    endRoundIfHeard(scope, endpoint, probes);
  });
  probes.set(endpoint, shared);
  return shared;
}

/**
 * Returns the probe's connection to the pool only after the result is applied: a change of role
 * closes the connections opened before it, and this one is the first to serve the new role.
 */
async function probeAndRelease(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  how: ProbeDepth | EarlierAnswer,
): Promise<ProbeResult> {
  const startedAt = typeof how === "string" ? scope.runtime.clock.now() : how.askedAt;
  const run: ProbeRun = { scope, endpoint, how, startedAt };
  try {
    return await probeAndApply(run);
  } finally {
    run.resumeCalls?.();
    run.release?.();
  }
}

async function probeAndApply(run: ProbeRun): Promise<ProbeResult> {
  const { scope, scope: { client }, endpoint, startedAt } = run;
  const { round } = endpoint.circuit;
  const doubt = reportSlowPrimary(scope, endpoint);
  noteStage(client, endpoint, "asking");
  const asked = await probeConnection(run);
  doubt?.cancel();
  if (asked === NEEDS_CALLER || scope.over || isRemoved(client, endpoint)) return asked;
  const found = correctedByCalls(endpoint, asked, startedAt);
  const failed = failedCheck(found);
  client.bus.emit({
    type: "probe",
    endpoint: endpoint.id,
    ok: failed === undefined,
    elapsedMs: client.runtime.clock.now() - startedAt,
    ...(failed === undefined ? {} : { failed }),
  });
  noteReadOnlyPrimary(client, endpoint, found);
  if (!found.wasNotAsked && !found.report) {
    // A probe that took longer was frozen with its process.
    const latest = startedAt + client.settings.pool.connectTimeoutMs;
    noteRoleChecked(endpoint, Math.min(client.runtime.clock.now(), latest));
  }
  if (!found.alive) {
    applySilence(client, endpoint);
    const { kind } = classifyFailure(found.failure, endpoint.connector.dialect);
    reportEndpointFailure(client, endpoint, kind, { round, by: "probe" });
    return found;
  }
  // "Too many connections" is an answer, but no recovery: the server lives and has no room for
  // calls.
  endpoint.probes.isContradicted = false;
  const { report } = found;
  if (!report) return found;
  endpoint.probes.answeredAt = client.runtime.clock.now();
  updateHealth(client, endpoint, { type: "answered", by: "probe" });
  // The store may know that it is an old primary.
  const shared = report.role === "primary"
    ? client.hooks.awaitSharedState?.(scope, "join")
    : undefined;
  if (shared) await shared;
  while (report.role === "primary" && contestsBeforeRecord(scope, endpoint)) {
    noteStage(client, endpoint, "answered");
    if (await wait(scope, undefined, POLL_MS) !== "late") break;
  }
  const earlier = report.role === "primary" ? earlierCandidate(client, endpoint) : undefined;
  if (earlier) await probe(scope, earlier);
  const { probes } = scope.pending;
  const apply = (): boolean => {
    holdAdmittedCalls(run);
    return applyReport(scope, endpoint, report, startedAt);
  };
  const isUnverified = describeNow(client, endpoint).reasons.includes("unverified");
  const isApplied = isEarlyClaim(client, endpoint, report, isUnverified)
    ? await applyAfterRivals(scope, endpoint, report, apply)
    : apply();
  // A claim that ended with its request was not decided, and confirms no other primary.
  if (scope.over) return found;
  noteRoleReported(endpoint, startedAt);
  if (isApplied) {
    endRoundIfHeard(scope, endpoint, probes);
    probeRivals(scope, endpoint);
    updateRejoinStatus(client, endpoint, report);
    reportOtherDatabases(client);
    const comparing = probeForComparison(scope, endpoint, probe);
    if (comparing) {
      // No call waits for the answers of other servers.
      run.resumeCalls?.();
      await comparing;
    }
  }
  return found;
}

/** Lets the calls that the probe's report admits wait for its connection. Requests share no promise, and poll instead. */
function holdAdmittedCalls(run: ProbeRun): void {
  const { pending, isRequest } = run.scope;
  if (isRequest) return;
  // Calls that were admitted earlier go on first.
  const earlier = pending.connectionsReturned;
  pending.connectionsReturned = new Promise((resolve) => {
    run.resumeCalls = () => resolve(earlier);
  });
}

/** Whether another server counts as the primary, and the store has yet to say what was decided between them. */
function contestsBeforeRecord({ client }: HealthScope, { member }: HealthEndpoint): boolean {
  return client.hooks.sharedMonitoring?.isLoading() === true &&
    client.topology.members.some((m) => m.role === "primary" && !m.absence && areRivals(m, member));
}

/** Probes the endpoints whose answers decide about this one's claim to be the primary, or about its database. */
export function probeRivals(scope: HealthScope, endpoint: HealthEndpoint): void {
  const { client } = scope;
  if (client.endpoints.size === 1) return;
  const named = (ids: readonly string[]) => ids.flatMap((id) => client.endpoints.get(id) ?? []);
  const undecided = () => undecidedBy(client.topology, endpoint.id);
  const awaited = undecidedPrimary(client, endpoint);
  const moved = mayHaveMoved(client.topology, endpoint.member);
  for (const other of named(awaited ? [awaited.id, ...moved] : moved)) {
    scope.keep(probe(scope, other));
  }
  for (const other of neededForComparison(client, endpoint, endpoint.member.database?.name)) {
    if (other.circuit.phase === "closed") scope.keep(probe(scope, other));
  }
  for (const other of named(undecided())) {
    const probing = probe(scope, other).then(() => {
      // A replica that answers without a role report must not delay a new primary.
      const isSilent = other.member.role !== "primary" && undecided().includes(other.id);
      if (!scope.over && isSilent) applySilence(client, other);
    });
    scope.keep(probing);
  }
}

/** Applies the report unless it is out of date or repeats a claim. Returns whether it did. */
function applyReport(
  { client, over }: HealthScope,
  endpoint: HealthEndpoint,
  report: RoleReport,
  askedAt: number,
): boolean {
  if (over || isRemoved(client, endpoint) || !takesTurn(client, endpoint, report)) return false;
  // A handshake that said "replica" meanwhile has not reported the timeline.
  const { role, said: lastReport } = endpoint.member;
  const isFirst = !lastReport && role === "replica" && report.role === role;
  const isNews = (isFirst || !wasConfirmedSince(endpoint, askedAt)) &&
    !isRepeatedPrimaryClaim(client, endpoint, report);
  if (isNews) applyRoleReport(client, endpoint, report);
  return isNews;
}

/**
 * Notes since when a primary refuses writes. An answer without a role report says nothing about it,
 * and a refusal seen a minute ago may have ended since.
 */
function noteReadOnlyPrimary(
  client: HealthClient,
  endpoint: HealthEndpoint,
  found: ProbeResult,
): void {
  if (found.alive && !found.report) return;
  const now = client.runtime.clock.now();
  const isKnown = now - endpoint.probes.answeredAt < REFUSAL_VALID_MS;
  const since = isKnown ? endpoint.refusesWritesSince : undefined;
  const { report } = found;
  // A database's own read-only mode is only worth a wait if it may be a cutover.
  const isRefusing = report?.refusesWrites === true || (report?.readOnlyMs !== undefined &&
    client.topology.members.some(({ role, claim }) => isBarred(role) && claim !== undefined));
  endpoint.refusesWritesSince = isRefusing ? since ?? now : undefined;
}

/**
 * Asks the other endpoints before a first claim is believed. It may be that of an old primary, of a
 * restored backup or of another cluster.
 */
function applyAfterRivals(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  report: RoleReport,
  apply: () => boolean,
): Promise<boolean> {
  const all = [...scope.client.endpoints.values()];
  const rivals = rivalsOf(endpoint, all);
  noteStage(scope.client, endpoint, "answered");
  for (const other of all.filter(isUnasked)) {
    if (rivals.includes(other) || other.member.role === "primary") scope.keep(probe(scope, other));
  }
  return deferClaim(scope, endpoint, scope.pending.probes, { report, apply });
}

/**
 * Reports a primary that is slow to answer: a probe may take a second, and a process that may have
 * to replace the primary starts to examine it sooner.
 */
function reportSlowPrimary(scope: HealthScope, endpoint: HealthEndpoint): Timer | undefined {
  const { hooks, runtime: { clock } } = scope.client;
  if (!hooks.onSlowPrimary || endpoint.member.role !== "primary") return undefined;
  return afterAwake(clock, SILENCE_MS.failover, () => hooks.onSlowPrimary?.(endpoint, scope));
}

/**
 * Whether the endpoint's role was confirmed after the question was asked: a failover does not wait
 * for a probe.
 */
export function wasConfirmedSince({ member }: HealthEndpoint, askedAt: number): boolean {
  return member.confirmedAt !== undefined && member.confirmedAt > askedAt;
}

/**
 * An endpoint that has answered a call since the probe began is alive, even if the probe failed. A
 * database so busy that it answers in seconds must stay in service, or its load takes out the
 * others.
 */
function correctedByCalls(
  endpoint: HealthEndpoint,
  found: ProbeResult,
  askedAt: number,
): ProbeResult {
  if (found.alive || answeredCallAt(endpoint) <= askedAt) return found;
  return { alive: true, failed: failedCheck(found) };
}

function failedCheck(found: ProbeResult): Check | undefined {
  if (found.alive) return found.failed;
  return found.failure.phase === "connecting" ? "connectivity" : "query";
}
