/**
 * The health monitor: runs the checks that are due (`rules/probe-schedule.ts`). A timer drives it
 * where one runs between requests; so do `tick()` and the end of a call.
 *
 * @module
 */

import { backgroundTimer } from "../../async/background.ts";
import { wait } from "../../async/wait.ts";
import { isBarred } from "../../model/role-event.ts";
import { isInDoubt } from "../../topology/rules/lineage.ts";
import { isManaged, selectsReplica } from "../../topology/presumed-primary.ts";
import { isInUse } from "../hosts.ts";
import {
  checksSuspects,
  isMonitored,
  lastCalledAt,
  probesByClock,
  reportsAtLogin,
} from "./is-monitored.ts";
import { probe } from "./probe.ts";
import {
  reportAnswered,
  reportEndpointFailure,
  reportOvertaken,
  reportProbeSuccess,
  takeTrial,
} from "../record-attempt.ts";
import { rejoinLateMs } from "../rejoining.ts";
import { admits, at } from "../rules/circuit-breaker.ts";
import {
  FAST_INTERVAL_MS,
  FIRST_CALL_MS,
  JITTER_RATIO,
  MIN_INTERVAL_MS,
  probeDueAt,
  type ProbeFacts,
  unansweredPauseMs,
  USUAL_INTERVAL_MS,
} from "../rules/probe-schedule.ts";
import { forgetOutdatedLag } from "../replication-lag.ts";
import { checksFollowCalls, lagCheckDueAt } from "../checks-after-calls.ts";
import { isBackAtOnce } from "../stall.ts";
import type { HealthClient, HealthEndpoint, HealthScope, Monitor } from "../state.ts";
import { noteHealthCheck } from "../../pool/lease.ts";
import { isReached } from "../../pool/reached.ts";
import { answeredAt, answeredCallAt } from "../../topology/last-answer.ts";

/** Listens to the events that bring a check forward. */
export function watchDoubts(client: HealthClient): void {
  const doubt = ({ endpoint: id, to }: { endpoint: string; to: string }): void => {
    if (to !== "open" && to !== "outdated" && to !== "suspect") return;
    const history = client.endpoints.get(id)?.probes;
    // Only the first doubt counts: failures that come and go would put the check off for ever.
    if (history && history.doubtedAt <= history.endedAt) {
      history.doubtedAt = client.runtime.clock.now();
    }
    planProbes(client);
  };
  client.bus.on("circuit", doubt);
  client.bus.on("role", doubt);
  client.bus.on("health", doubt);
  client.bus.on("probe", ({ endpoint: id }) => {
    const endpoint = client.endpoints.get(id);
    if (!endpoint || !client.monitor.awaitingCaller.delete(endpoint)) return;
    // The checks that bring it back need the connection that a call has just opened.
    const isInDoubt = endpoint.health.state !== "alive" || endpoint.circuit.phase !== "closed";
    if (isInDoubt && endpoint.pool.keeps && !endpoint.lastError) requestProbe(client, endpoint);
  });
}

/** Starts the checks at intervals, if the platform allows work between requests. */
export function startMonitor(client: HealthClient): void {
  if (!probesByClock(client) || hasStarted(client.monitor)) return;
  client.monitor.notBefore = client.runtime.clock.now() +
    (client.hooks.sharedMonitoring?.waitMs() ?? 0);
  planProbes(client);
}

function hasStarted({ notBefore }: Monitor): boolean {
  return notBefore > -Infinity;
}

/**
 * After this time without a tick, calls serve as trials of an endpoint that is down: two runs of a
 * cron that fires each minute.
 */
export const TICK_VALID_MS = 120_000;

/** A scheduler has called `tick()`, and is expected to do so again. */
export function noteTick(client: HealthClient): void {
  client.tickedUntil = client.runtime.clock.now() + TICK_VALID_MS;
}

/** Asks for a check because of what another process has seen. */
export function requestProbe(client: HealthClient, endpoint: HealthEndpoint): void {
  endpoint.probes.requestedAt = client.runtime.clock.now();
  planProbes(client);
}

/**
 * As `requestProbe`, for an endpoint of which other processes report another role. This process then checks it itself,
 * even if another one does the health checks for all.
 */
export function requestOwnProbe(client: HealthClient, endpoint: HealthEndpoint): void {
  endpoint.probes.isContradicted = true;
  requestProbe(client, endpoint);
}

/** Asks for a check at that time, at the latest. */
export function requestProbeBy(
  client: HealthClient,
  { probes }: HealthEndpoint,
  dueAt: number,
): void {
  probes.requestedAt = Math.min(probes.requestedAt, dueAt);
  planProbes(client);
}

/** A check begins for an operator. The next `runDueProbes` joins it, and moves the circuit by it. */
export function noteOperatorCheck({ runtime }: HealthClient, { probes }: HealthEndpoint): void {
  probes.requestedAt = runtime.clock.now();
  probes.wasForOperator = true;
}

/** Returns the endpoints for which a check was asked for, and leaves these checks to the caller. */
export function takeRequestedProbes({ endpoints }: HealthClient): HealthEndpoint[] {
  const requested = [...endpoints.values()].filter(({ probes }) => probes.requestedAt < Infinity);
  for (const { probes } of requested) probes.requestedAt = Infinity;
  return requested;
}

/** As `requestProbe`, unless the endpoint has just had a check, or the client makes none by itself. */
export function probeSoon(client: HealthClient, endpoint: HealthEndpoint): void {
  const checkedAt = Math.max(endpoint.probes.answeredAt, endpoint.probes.endedAt);
  const isRecent = client.runtime.clock.now() - checkedAt < MIN_INTERVAL_MS;
  if (isMonitored(client, endpoint) && !isRecent) requestProbe(client, endpoint);
}

/** Sets the timer, if there is one, and returns when the next check is due. */
export function planProbes(client: HealthClient): number {
  const { monitor, runtime: { clock, background }, settings } = client;
  const now = clock.now();
  const all = [...client.endpoints.values()];
  for (const endpoint of all) forgetOutdatedLag(client, endpoint, now);
  const next = Math.min(...all.map((one) => dueAt(client, one, now)));
  // Calls, and the age of what other processes found, change the schedule without an event.
  monitor.reviewAt = Math.min(next, now + MIN_INTERVAL_MS);
  monitor.awaitingConnection = all.filter((one) => firstCheckAt(client, one) > now);
  const reviewMs = hasStarted(monitor) ? (1 + JITTER_RATIO) * settings.probe.intervalMs : Infinity;
  const wakeAt = Math.max(now, Math.min(next, now + reviewMs));
  if (background && !client.closed && wakeAt < monitor.wakeAt) {
    monitor.timer?.cancel();
    monitor.wakeAt = wakeAt;
    monitor.timer = backgroundTimer(client.runtime, wakeAt - now, () => {
      monitor.wakeAt = Infinity;
      void runDueProbes(client.scope, Math.max(wakeAt, clock.now()));
    });
  }
  return wakeAt;
}

/** A call has ended: the checks that are due begin, and outlast it. Nearly always one comparison. */
export function probeAfterCall(scope: HealthScope, now: number): void {
  const { client } = scope;
  // A timer that is due plans again when it fires.
  if (now >= client.monitor.wakeAt) return;
  if (now < client.monitor.reviewAt && !isFirstCheckFree(client, now)) return;
  if (planProbes(client) > client.runtime.clock.now() || client.runtime.background) return;
  scope.detach(probeUntilSure);
}

/** Whether a first check has ceased to wait for a connection that is in use. */
function isFirstCheckFree(client: HealthClient, now: number): boolean {
  for (const endpoint of client.monitor.awaitingConnection) {
    if (firstCheckAt(client, endpoint) <= now) return true;
  }
  return false;
}

/** No later call may come to decide about a suspect endpoint. */
async function probeUntilSure(scope: HealthScope): Promise<void> {
  const { endpoints, settings: { probe: { fall, rise } } } = scope.client;
  for (let left = fall + rise; left > 0; left--) {
    await runDueProbes(scope);
    if (![...endpoints.values()].some(({ health }) => health.state === "suspect")) return;
    if (await wait(scope, undefined, FAST_INTERVAL_MS + 1) === "closed") return;
  }
}

/** Runs the checks that are due. Never rejects. */
export async function runDueProbes(
  scope: HealthScope,
  now: number = scope.client.runtime.clock.now(),
): Promise<void> {
  const { client } = scope;
  if (client.closed || client.suspension?.stopsProbes) return;
  const running: Promise<void>[] = [];
  for (const endpoint of client.endpoints.values()) {
    if (dueAt(client, endpoint, now) <= now) running.push(runProbe(scope, endpoint));
  }
  planProbes(client);
  await Promise.all(running);
}

/** An endpoint's first check uses the connection that is being opened or used, instead of a second login. */
function firstCheckAt(client: HealthClient, endpoint: HealthEndpoint): number {
  const { endpoints, usage, runtime } = client, { probes, pool } = endpoint;
  const waits = runtime.background && probes.endedAt === -Infinity &&
    probes.runningSince === undefined && pool.keeps && pool.size > 0 &&
    (!pool.hasIdle || endpoint.wantedAt > answeredCallAt(endpoint) && client.running > 0) &&
    (endpoints.size === 1 || reportsAtLogin(client, endpoint));
  return waits ? (usage?.startedAt ?? 0) + FIRST_CALL_MS + (pool.counts.connectMs ?? 0) : -Infinity;
}

/**
 * No check begins before this time at an endpoint that has never answered. One that is full has its own pauses, and the
 * checks of a silent one take their time anyway.
 */
export function unansweredCheckAt({ usage }: HealthClient, endpoint: HealthEndpoint): number {
  const { checkedAt } = endpoint.roleCheck;
  if (
    !usage || checkedAt === -Infinity || answeredAt(endpoint) > -Infinity || isReached(endpoint)
  ) {
    return -Infinity;
  }
  return checkedAt + unansweredPauseMs(checkedAt - usage.startedAt);
}

/** After a check that needed a call's credentials, no timer logs in before this time. */
export function checkWithoutCallerAt({ monitor }: HealthClient, endpoint: HealthEndpoint): number {
  const retryAt = monitor.awaitingCaller.get(endpoint);
  return retryAt === undefined || endpoint.pool.hasIdle ? -Infinity : retryAt;
}

function dueAt(client: HealthClient, endpoint: HealthEndpoint, now: number): number {
  if (endpoint.member.draining) return Infinity;
  if (isRoleCheckDue(client, endpoint, now)) return -Infinity;
  const scheduled = scheduledAt(client, endpoint, now);
  if (!checksFollowCalls(client, endpoint)) return scheduled;
  return Math.min(scheduled, lagCheckDueAt(client, endpoint, now));
}

function scheduledAt(client: HealthClient, endpoint: HealthEndpoint, now: number): number {
  const { usage, endpoints, settings, monitor } = client;
  const { member, health, healthSince, circuit, probes, pool } = endpoint;
  const duty = dutyFor(client, endpoint, now);
  const isDispensable = usage?.isReplaced() === true || endpoints.size === 1;
  const isWatched = isHealthWatched(client);
  const isOfUse = isWatched || endpoints.size > 1 || usage?.mayBeRead() === true ||
    now < client.tickedUntil || isBarred(member.role);
  // Over HTTP there is no idle connection: a check follows a call.
  const isFree = pool.keeps ? pool.hasIdle : endpoint.wantedAt > probes.endedAt;
  const notBefore = Math.max(
    monitor.notBefore,
    firstCheckAt(client, endpoint),
    checkWithoutCallerAt(client, endpoint),
    client.runtime.background ? unansweredCheckAt(client, endpoint) : -Infinity,
  );
  return Math.max(
    Math.min(notBefore, probes.requestedAt),
    probeDueAt({
      ...probes,
      duty,
      intervalMs: settings.probe.intervalMs || USUAL_INTERVAL_MS,
      health,
      // Calls fail until a check finds the end of the stall, so checks become rare only without calls.
      healthSince: isBackAtOnce(client, endpoint)
        ? Math.max(healthSince, endpoint.wantedAt)
        : healthSince,
      circuit,
      isRoleSure: member.role === "primary" || member.role === "replica",
      rejoinLateMs: duty === "all"
        ? rejoinLateMs(endpoint, now)
        : standbyLateMs(client, endpoint, now),
      isWatched,
      isAlarmDriven: client.runtime.coordinates === true,
      isNeedless: !isOfUse && !isFree,
      calledAt: lastCalledAt(client),
      provenAt: member.role === "primary" ? answeredCallAt(endpoint) : -Infinity,
      abandonedAt: (isDispensable ? usage?.unusedSince() : undefined) ?? Infinity,
    }),
  );
}

function isHealthWatched({ settings, usage }: HealthClient): boolean {
  return settings.probe.isIntervalGiven || usage?.isWatched() === true;
}

/**
 * A managed endpoint gets one check if it stays in use and no call has shown its role: it may be declared wrongly, or
 * belong to another database.
 */
function isRoleCheckDue(client: HealthClient, endpoint: HealthEndpoint, now: number): boolean {
  const { usage, settings: { probe: { intervalMs } } } = client;
  const { member, probes, wantedAt, answered } = endpoint;
  if (
    member.confirmedAt !== undefined || !isManaged(client, endpoint) || selectsReplica(endpoint)
  ) return false;
  const isFirst = probes.endedAt === -Infinity && probes.runningSince === undefined;
  if (!isFirst || answered === 0 || now - wantedAt >= intervalMs) return false;
  // Statistics are to show a role that is known.
  if (endpoint.presumption !== undefined && isHealthWatched(client)) return true;
  const mayBeSwapped = member.role === "primary" &&
    [...client.endpoints.values()].some((one) => one !== endpoint && !selectsReplica(one));
  return answered > 1 &&
    wantedAt - (usage?.startedAt ?? now) >= (mayBeSwapped ? MIN_INTERVAL_MS : intervalMs);
}

/** Without checks at intervals, nothing else would show whether a standby follows the primary. A former primary is left alone. */
function standbyLateMs(
  { topology }: HealthClient,
  endpoint: HealthEndpoint,
  now: number,
): number | undefined {
  if (isInDoubt(topology, endpoint.member)) return Infinity;
  return endpoint.member.said?.report.receivedPosition === undefined
    ? undefined
    : rejoinLateMs(endpoint, now);
}

function dutyFor(client: HealthClient, endpoint: HealthEndpoint, now: number): ProbeFacts["duty"] {
  const { health, circuit, connector } = endpoint;
  if (client.hooks.sharedMonitoring?.isMonitoredElsewhere(endpoint) === true) return "requests";
  if (health.state === "suspect" && !checksSuspects(client)) return "requests";
  if (!hasStarted(client.monitor) || !probesByClock(client)) {
    // Without a store the result is of use only to later requests, and the first of them has it checked.
    const isNew = health.state === "suspect" && now - endpoint.healthSince < FAST_INTERVAL_MS;
    return isNew && !client.hooks.sharedMonitoring ? "requests" : "doubts";
  }
  const isWell = health.state === "alive" && circuit.phase === "closed";
  if (connector.scalesToZero === true) return dutyIfScalesToZero(client, endpoint, isWell, now);
  return isWell && isLeftToCalls(client, endpoint, now) ? "doubts" : "all";
}

/** Each check of a managed endpoint is a billed request, and shows no more than the next call. */
function isLeftToCalls(client: HealthClient, endpoint: HealthEndpoint, now: number): boolean {
  return isManaged(client, endpoint) && !isBarred(endpoint.member.role) &&
    !isHealthWatched(client) && now >= client.tickedUntil;
}

/** A database that scales to zero is checked at intervals only if it is in doubt while calls want it. */
function dutyIfScalesToZero(
  client: HealthClient,
  { wantedAt }: HealthEndpoint,
  isWell: boolean,
  now: number,
): ProbeFacts["duty"] {
  const { intervalMs } = client.settings.probe;
  if (!isWell) return now - wantedAt <= intervalMs ? "all" : "requests";
  return now - lastCalledAt(client) <= intervalMs ? "doubts" : "requests";
}

async function runProbe(scope: HealthScope, endpoint: HealthEndpoint): Promise<void> {
  const { client } = scope;
  const { clock, random } = client.runtime;
  const { probes } = endpoint;
  const startedAt = clock.now();
  probes.runningSince = startedAt;
  probes.requestedAt = Infinity;
  probes.answeredBefore = endpoint.answered;
  probes.replicaReadsBefore = probes.replicaReads;
  await probeAndReport(scope, endpoint);
  probes.runningSince = undefined;
  probes.endedAt = clock.now();
  probes.jitter = 1 + JITTER_RATIO * (2 * random() - 1);
  settlePool(client, endpoint, startedAt);
  planProbes(client);
}

async function probeAndReport(scope: HealthScope, endpoint: HealthEndpoint): Promise<void> {
  const { client } = scope;
  const { clock } = client.runtime;
  const now = clock.now();
  const onTrial = at(endpoint.circuit, now).phase === "halfOpen" &&
    admits(endpoint.circuit, now, client.settings.circuit);
  if (onTrial) takeTrial(client, endpoint);
  const found = await probe(scope, endpoint, "full");
  const answers = found.report !== undefined;
  if (!onTrial) return answers ? reportAnswered(client, endpoint) : undefined;
  if (answers) reportProbeSuccess(client, endpoint);
  // "Too many connections" speaks neither for the endpoint nor against it.
  else if (found.alive) reportOvertaken(client, endpoint, endpoint.circuit.round);
  // The probe may have begun before the trial was taken, and have counted for an earlier round.
  else if (endpoint.circuit.phase === "halfOpen") {
    const { round } = endpoint.circuit;
    reportEndpointFailure(client, endpoint, "unavailable", { round, by: "probe" });
  }
}

/** Whether there has been no call for `pool.idleTimeoutMs`. A reserved connection may be held for good, and is no call. */
export function isQuiet({ endpoints, running, runtime, settings, usage }: HealthClient): boolean {
  let usedAt = usage?.startedAt ?? -Infinity;
  let calls = running;
  for (const endpoint of endpoints.values()) {
    usedAt = Math.max(usedAt, endpoint.wantedAt, answeredCallAt(endpoint));
    calls -= endpoint.pool.permits.reserved;
  }
  return calls <= 0 && runtime.clock.now() - usedAt >= settings.pool.idleTimeoutMs;
}

/** After a check: closes the connections that no call needs, and spares the checked one its validation. */
function settlePool(client: HealthClient, endpoint: HealthEndpoint, askedAt: number): void {
  const { pool, health } = endpoint;
  const { background, clock } = client.runtime;
  if (client.usage?.unusedSince() !== undefined) {
    pool.warm(false);
    return pool.clear("idle");
  }
  // The next check of an endpoint in doubt follows in a moment.
  if (health.state !== "alive") return;
  if (isQuiet(client)) pool.shrink();
  if (!background || !isMonitored(client, endpoint)) return;
  pool.warm(isInUse(client, endpoint) && !client.monitor.awaitingCaller.has(endpoint));
  const lease = pool.takeIdle("probe");
  if (!lease) return;
  // The process may have been frozen before it read the answer.
  noteHealthCheck(lease, pool.limits.mayFreeze ? askedAt : clock.now());
  pool.putBack(lease, clock.now());
}
