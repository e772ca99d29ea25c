/**
 * Sends a probe's questions: over an idle connection, and if that is dead over a new one.
 *
 * Each question may take `probe.timeoutMs`, or three times the endpoint's usual answer time if that is longer. Time
 * in which this process itself was busy does not count.
 *
 * @module
 */

import { outsideRender } from "../../async/background.ts";
import { probed } from "../rules/load.ts";
import { isAboutServer, mayLackCaller } from "../../outcomes/about-server.ts";
import { isOtherRequestIo } from "../../outcomes/other-request-io.ts";
import { classifyFailure } from "../../outcomes/classify-failure.ts";
import { redact } from "../../outcomes/redact.ts";
import { CREDENTIALS_FAILED, Failure, NO_CALLER } from "../../model/failure.ts";
import type { OutcomeKind } from "../../model/outcome.ts";
import type { LoginReport } from "../../ports/connector.ts";
import type { RoleReport } from "../../model/role-report.ts";
import { connectPatienceMs, measureConnect, noteConnect } from "./connect-time.ts";
import { POLL_MS } from "../../time/poll-pause.ts";
import { runDeepHealthCheck } from "./deep-health-check.ts";
import { isAnyUsable, type Lease, noteHealthCheck } from "../../pool/lease.ts";
import { nextFree } from "../../pool/next-free.ts";
import { noResponse } from "../../pool/pool-failure.ts";
import { recordFailedRequest } from "../../pool/reached.ts";
import { isRemoved } from "./is-monitored.ts";
import { type Bound, boundOf, pollWhile } from "../../async/wait.ts";
import { detailsOfFailure } from "../../outcomes/error-details.ts";
import { followLogin, noteStage } from "../../topology/role-check.ts";
import { recordError } from "../unavailable-reason.ts";
import type { HealthClient, HealthEndpoint, HealthScope, ProbeResult } from "../state.ts";
import { type BorrowedConnection, borrowIdle, borrowNew } from "./borrowed-connection.ts";
import { withCheckTimeout } from "./check-timeout.ts";
import { borrowFirst } from "./first-login.ts";
import { SLOWER } from "../../topology/rules/silence-limits.ts";
import { answeredCallAt } from "../../topology/last-answer.ts";
import { USUAL_INTERVAL_MS } from "../rules/probe-schedule.ts";

/** A slow endpoint gets longer for a probe, but at most this many times the timeout. */
const MOST_TIMEOUTS = 10;
/**
 * How long a probe waits at least for a connection in use when no new one can be opened: most are
 * back in milliseconds (our choice).
 */
const FREE_MS = 250;

/** How thorough a probe is: does the endpoint answer (`quick`), or also how well (`full`). */
export type ProbeDepth = "quick" | "full";

/** The answer to a probe's question that came with the login of a caller's connection. */
export interface EarlierAnswer extends LoginReport {
  /** When that connect began. */
  readonly askedAt: number;
}

/** One probe under way. */
export interface ProbeRun {
  readonly scope: HealthScope;
  readonly endpoint: HealthEndpoint;
  readonly how: ProbeDepth | EarlierAnswer;
  readonly startedAt: number;
  /** Returns its connection, to be called after the result was applied (`probe.ts`). */
  release?: () => void;
  /** Ends its part in `connectionsReturned` of the scope. */
  resumeCalls?: () => void;
}

/**
 * Asks, within the probe's timeout for each check and the time that connecting takes. Never
 * rejects.
 */
export function probeConnection(run: ProbeRun): Promise<ProbeResult> {
  return isForCall(run) ? ask(run) : outsideRender(run.scope.runtime, () => ask(run));
}

/** Whether a call may wait for the answer. */
function isUrgent({ endpoint, how }: ProbeRun): boolean {
  return !endpoint.member.said || endpoint.roleCheck.isWanted === true ||
    (how === "full" && endpoint.measurementAskedAt !== undefined);
}

/** Whether it is for a lone endpoint's first report, which is compared with no other unless a store has one. */
function takesRecentReport({ scope: { client }, endpoint, how }: ProbeRun): boolean {
  return how === "quick" && !endpoint.member.said && client.endpoints.size === 1 &&
    !client.hooks.sharedMonitoring;
}

/** Whether it may need its caller's credentials. The client's own scope is that of the background tasks. */
function isForCall(run: ProbeRun): boolean {
  return isUrgent(run) && run.scope !== run.scope.client.scope;
}

/** Whether the probes of this scope may run outside every request, as those of the client's timers do. */
export function mayHaveNoCaller(scope: HealthScope): boolean {
  return scope.runtime.background && scope === scope.client.scope;
}

async function ask(run: ProbeRun): Promise<ProbeResult> {
  const { scope, endpoint, how } = run;
  const { client } = scope;
  const limitMs = checkLimitMs(client, endpoint);
  if (scope.over) return notAsked(endpoint);
  if (typeof how !== "string") {
    return { alive: true, report: noteReport(client, endpoint, how) };
  }
  const bound = boundOf(scope, limitMs);
  try {
    const lease = scope.poolOf(endpoint).takeIdle("probe");
    if (!lease) return await askOverNew(run, bound);
    // A firewall drops idle connections, and a healthy endpoint closes them: half of the time is
    // left for a new one.
    const half = { ...bound, limitMs: limitMs / 2 };
    const result = await askIdle(run, half, lease);
    if (result || scope.over || isRemoved(client, endpoint)) {
      return result ?? notAsked(endpoint);
    }
    return await askOverNew(run, half);
  } catch (thrown) {
    const failure = thrown instanceof Failure ? thrown : noAnswer(endpoint.id, limitMs);
    const { kind, scope: blamed } = classifyFailure(failure, endpoint.connector.dialect);
    // The endpoint was not asked because this process, or this request, has no connection left.
    const isOwnLimit = kind === "exhausted" && blamed === "client";
    if (isOtherRequestIo(failure) || isOwnLimit) return NO_NEWS;
    // The question may never have left the request, behind its slow statements.
    const queued = failure.code === "SILENT" ? awaitFetchQueue(run) : undefined;
    if (queued && await queued) return await probeConnection(run);
    endpoint.lacksCredentials = failure.code === NO_CALLER;
    if (endpoint.lacksCredentials) return withoutCredentials(run, failure);
    const open = await askInUse(run, bound, failure, kind === "overloaded");
    if (open) return open;
    if (!mayHaveNoCaller(scope) || !mayLackCaller(failure, endpoint.connector)) {
      return recordFailedProbe(run, failure, kind);
    }
    const pauseMs = client.settings.probe.intervalMs || USUAL_INTERVAL_MS;
    client.monitor.awaitingCaller.set(endpoint, bound.clock.now() + pauseMs);
    return NEEDS_CALLER;
  }
}

/** Waits while a probe's fetch would be queued, and resolves to whether that has ended. `undefined`: it would not be. */
function awaitFetchQueue({ scope, startedAt }: ProbeRun): Promise<boolean> | undefined {
  const isQueued = (): boolean => scope.queuesFetches === true;
  if (!isQueued()) return undefined;
  // New calls of a Durable Object can keep the queue full for ever.
  const limitAt = startedAt + scope.client.settings.execution.timeout.queryMs;
  return pollWhile(scope, POLL_MS, () => isQueued() && scope.runtime.clock.now() < limitAt)
    .then((isOpen) => isOpen && !isQueued());
}

/** Records the failure. An endpoint that has refused the probe with an error of its own is alive. */
function recordFailedProbe(run: ProbeRun, failure: Failure, kind: OutcomeKind): ProbeResult {
  const { scope, endpoint, startedAt } = run;
  // A failure does not count if close() caused it, or if the endpoint has answered a call
  // meanwhile.
  const isNews = !scope.over && answeredCallAt(endpoint) <= startedAt;
  if (isNews) {
    recordFailedRequest(endpoint, failure);
    const fields = detailsOfFailure(failure);
    recordError(endpoint, { kind, message: redact(failure), fields }, scope.runtime.clock.now());
  }
  const answered = failure.origin === "server" && kind !== "unavailable" &&
    kind !== "disconnected";
  if (isNews && !answered) noteStall(run, failure);
  return answered ? { alive: true } : { alive: false, failure };
}

/** A server that has stopped refuses connections, and has closed the open ones. Any other failure may be a stall. */
function noteStall({ scope, endpoint, startedAt }: ProbeRun, { code }: Failure): void {
  const isLate = code === "CONNECT_TIMEOUT";
  const isStall = isLate || code === "SILENT" || isAnyUsable(scope.poolOf(endpoint).leases);
  endpoint.stalledSince = isStall ? endpoint.stalledSince ?? startedAt : undefined;
  // A request would be kept alive for it, and logs in anyway while the endpoint gets calls.
  const isWanted = !scope.isRequest || endpoint.health.state === "down";
  if (isWanted && (isLate || code === CREDENTIALS_FAILED)) {
    scope.keep(measureConnect(scope, endpoint));
  }
}

/** The endpoint has answered with a refusal that only concerns this probe. It keeps the role that it has. */
function withoutCredentials({ scope, endpoint }: ProbeRun, failure: Failure): ProbeResult {
  const { role, said: lastReport } = endpoint.member;
  const report = lastReport?.report ??
    (role === "primary" || role === "replica" ? { role } : undefined);
  if (report) endpoint.lastError = undefined;
  else {
    recordError(endpoint, {
      kind: "misconfigured",
      message: redact(failure),
      fields: { networkCode: CREDENTIALS_FAILED },
    }, scope.runtime.clock.now());
  }
  return { alive: true, report };
}

/**
 * How long one check may take, without the connect (`connect-time.ts`). A sleeping database has to
 * wake up first. An endpoint known to be slow is not dead: a fixed limit would take it out for
 * good, although it serves.
 */
function checkLimitMs({ settings }: HealthClient, { member, connector }: HealthEndpoint): number {
  const { timeoutMs } = settings.probe;
  const slowMs = Math.min(SLOWER.probe * member.load.latencyMs, MOST_TIMEOUTS * timeoutMs);
  const wakingMs = connector.scalesToZero === true ? settings.pool.connectTimeoutMs : 0;
  return Math.max(timeoutMs, slowMs, wakingMs);
}

/**
 * How long a probe may take without an answer: the time for its question, or before that for its
 * connect.
 */
export function silenceMs(client: HealthClient, endpoint: HealthEndpoint): number {
  return connectPatienceMs(client, endpoint, checkLimitMs(client, endpoint));
}

/** Asks over an idle connection; `undefined`: the connection is dead. */
async function askIdle(
  run: ProbeRun,
  bound: Bound,
  lease?: Lease,
): Promise<ProbeResult | undefined> {
  const idle = borrowIdle(run.scope, run.endpoint, lease);
  if (!idle) return undefined;
  return await askOver(run, bound, idle, bound.clock.now()).catch(() => undefined);
}

/**
 * Asks over the next connection that a caller returns, because no new one can be opened: the open
 * ones may be as good as before. `undefined`: none of them speaks for the endpoint.
 */
async function askInUse(
  run: ProbeRun,
  bound: Bound,
  failure: Failure,
  isFull: boolean,
): Promise<ProbeResult | undefined> {
  const { scope, endpoint, startedAt } = run;
  const pool = scope.poolOf(endpoint);
  const isRefused = failure.phase === "connecting" && !isRemoved(scope.client, endpoint) &&
    !scope.over;
  if (!isRefused || !isAnyUsable(pool.leases)) return undefined;
  // A request has few connections, and its own calls wait for them.
  if (!scope.isRequest) {
    const usualMs = SLOWER.probe * endpoint.member.load.latencyMs;
    // While the connect was without an answer, the open connections had time to answer.
    const elapsedMs = bound.clock.now() - startedAt;
    const limitMs = Math.min(bound.limitMs, Math.max(FREE_MS, usualMs)) - elapsedMs;
    const lease = limitMs > 0 ? await nextFree(pool, { ...bound, limitMs }, isFull) : undefined;
    if (isFull) endpoint.probes.foundFullAt = bound.clock.now();
    const result = lease ? await askIdle(run, bound, lease) : undefined;
    if (result) return result;
  }
  const isOpen = isAnyUsable(pool.leases) && !isAboutServer(failure, endpoint.connector.dialect);
  return isOpen ? NO_NEWS : undefined;
}

async function askOverNew(run: ProbeRun, bound: Bound): Promise<ProbeResult> {
  const { scope, endpoint, how } = run;
  const askedAt = bound.clock.now();
  // The login's own time would count as the endpoint's latency: later only where a call may wait for the answer.
  const asksRole = isUrgent(run) && how === "full" ? "full" : isUrgent(run);
  const onProgress = followLogin(scope.client, endpoint);
  const terms = {
    ...bound,
    asksRole,
    takesRecentReport: takesRecentReport(run),
    isForCall: isForCall(run),
    onProgress,
  } as const;
  const opened = await (endpoint.member.said ? borrowNew : borrowFirst)(scope, endpoint, terms);
  if (!opened.lease) noteConnect(scope.client, endpoint, askedAt);
  noteStage(scope.client, endpoint, "answering");
  return await askOver(run, bound, opened, askedAt);
}

/** Runs the checks. A connection that fails them is cut. */
async function askOver(
  run: ProbeRun,
  bound: Bound,
  borrowed: BorrowedConnection,
  askedAt: number,
): Promise<ProbeResult> {
  const { scope, endpoint } = run;
  const { connection, lease } = borrowed;
  try {
    const result = await runChecks(run, bound, borrowed);
    // The next write may need it again.
    if (lease && endpoint.roleCheck.isWanted) noteHealthCheck(lease, askedAt);
    const before = endpoint.member.role;
    run.release = () => {
      const pool = scope.poolOf(endpoint);
      const { role } = endpoint.member;
      // A session that logged in before a change of role may not know the new one.
      const knowsRole = (connection.toldRole ?? role) === role;
      if (role !== before && !knowsRole && !lease) return pool.closer.close(connection);
      // The connection reported the endpoint's new role itself, so it does not belong to the time
      // before.
      const isNew = role !== before && result.report?.role === role;
      if (isNew && knowsRole && lease) pool.renew(lease);
      borrowed.giveBack(askedAt);
    };
    return result;
  } catch (thrown) {
    borrowed.destroy();
    throw thrown;
  }
}

/** The endpoint was not asked, and its state stays as it was. */
export const NO_NEWS: ProbeResult = { alive: true, wasNotAsked: true };

/** As `NO_NEWS`, because the probe had no credentials. Those of a call may work. */
export const NEEDS_CALLER: ProbeResult = { alive: true, wasNotAsked: true };

async function runChecks(
  run: ProbeRun,
  bound: Bound,
  { connection, lease }: BorrowedConnection,
): Promise<ProbeResult> {
  const { scope: { client }, endpoint, how } = run;
  const atLogin = lease ? undefined : connection.loginReport;
  const { clock, limitMs } = bound;
  const askedAt = clock.now();
  const inspection = atLogin?.report ?? await withCheckTimeout(
    connection,
    connection.inspect(how === "full"),
    bound,
    () => noAnswer(endpoint.id, limitMs),
  );
  const sentAt = Math.max(askedAt, connection.requests?.slotAt ?? askedAt);
  const elapsedMs = atLogin?.elapsedMs ?? clock.now() - sentAt;
  const report = noteReport(client, endpoint, { report: inspection, elapsedMs });
  // The first calls of a process wait for this report, and would wait for the deep check too.
  const isAwaited = report.role === "primary" && endpoint.member.role === "unknown" &&
    client.running > 0 && !inspection.vitals;
  const failed = how === "full" && !isAwaited
    ? await runDeepHealthCheck(run, connection, bound, { ...inspection, ...report })
    : undefined;
  endpoint.lastError = undefined;
  endpoint.lacksCredentials &&= false;
  return { alive: true, report, failed };
}

/** Records the time of an answer. Returns its report, with the declared role in place of an assumed one. */
function noteReport(
  { runtime }: HealthClient,
  { pool, member }: HealthEndpoint,
  answer: LoginReport,
): RoleReport {
  const { writable: _writable, vitals: _vitals, measuringMs = 0, ...report } = answer.report;
  const elapsedMs = Math.max(0, answer.elapsedMs - measuringMs);
  pool.pipelines.delays.recordProbe(elapsedMs);
  probed(member.load, elapsedMs, runtime.clock.now());
  return report.isAssumed === true
    ? { ...report, role: member.endpoint.role ?? report.role }
    : report;
}

function notAsked(endpoint: HealthEndpoint): ProbeResult {
  return { alive: false, failure: noAnswer(endpoint.id, 0) };
}

function noAnswer(id: string, timeoutMs: number): Failure {
  return noResponse(`Endpoint "${id}" did not answer a probe within ${timeoutMs} ms`);
}
