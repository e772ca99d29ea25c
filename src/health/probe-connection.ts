/**
 * Sends a probe's questions: over an idle connection, and if that is dead over a new one.
 *
 * Each question may take `probe.timeoutMs`, or three times the endpoint's usual answer time if that is longer. Time
 * in which this process itself was busy does not count.
 *
 * @module
 */

import { probed } from "./rules/load.ts";
import { isAboutServer } from "../outcomes/about-server.ts";
import { isOtherRequestIo } from "../outcomes/other-request-io.ts";
import { classifyFailure } from "../outcomes/classify-failure.ts";
import { redact } from "../outcomes/redact.ts";
import { CREDENTIALS_FAILED, Failure, NO_CALLER } from "../model/failure.ts";
import type { Connection, LoginReport } from "../ports/connector.ts";
import type { RoleReport } from "../model/role-report.ts";
import { connectPatienceMs, measureConnect, noteConnect } from "./connect-time.ts";
import { runDeepHealthCheck } from "./deep-health-check.ts";
import { isAnyUsable, type Lease } from "../pool/lease.ts";
import { nextFree } from "../pool/next-free.ts";
import { openConnection } from "../pool/open-connection.ts";
import { noResponse } from "../pool/pool-failure.ts";
import { recordFailedRequest } from "../pool/reached.ts";
import { isRemoved } from "./is-monitored.ts";
import { type Bound, withTimeout } from "../async/wait.ts";
import { saidBy } from "../outcomes/error-details.ts";
import { followLogin, noteStage } from "../topology/first-round.ts";
import { recordError } from "./unavailable-reason.ts";
import type { HealthClient, HealthEndpoint, HealthScope, ProbeResult } from "./state.ts";

/** An endpoint that takes seconds to answer calls gets this many times as long for a probe … */
const SLOWER = 3;
/** … but at most this many times the timeout. */
const MOST_TIMEOUTS = 10;
/**
 * How long a probe waits at least for a connection in use when no new one can be opened: most are
 * back in milliseconds (our choice).
 */
const FREE_MS = 250;

/** How thorough a probe is: does the endpoint answer (`quick`), or also how well (`full`). */
export type ProbeDepth = "quick" | "full";

/**
 * Receives the function that returns the connection to the pool, to be called after the result was
 * applied (`probe.ts`).
 */
export type OnDone = (giveBack: () => void) => void;

/** The answer to a probe's question that came with the login of a caller's connection. */
export interface EarlierAnswer extends LoginReport {
  /** When that connect began. */
  readonly askedAt: number;
}

interface ProbeContext {
  readonly depth: ProbeDepth;
  readonly bound: Bound;
  readonly onDone: OnDone;
  /** Of a connection that was opened just now. */
  readonly atLogin?: LoginReport | undefined;
}

/**
 * Asks, within the probe's timeout for each check and the time that connecting takes. Never
 * rejects.
 */
export async function probeConnection(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  how: ProbeDepth | EarlierAnswer,
  onDone: OnDone,
): Promise<ProbeResult> {
  const { client } = scope;
  const limitMs = checkLimitMs(client, endpoint);
  if (scope.over) return notAsked(endpoint);
  if (typeof how !== "string") {
    return { alive: true, report: noteReport(client, endpoint, how), failed: undefined };
  }
  const startedAt = client.runtime.clock.now();
  const bound = { clock: client.runtime.clock, limitMs, cancels: scope.cancels };
  const context = { depth: how, bound, onDone };
  try {
    const lease = scope.poolOf(endpoint).takeIdle();
    if (lease === undefined) return await askOverNew(scope, endpoint, context);
    // A firewall drops idle connections, and a healthy endpoint closes them: half of the time is
    // left for a new one.
    const half = { ...context, bound: { ...bound, limitMs: limitMs / 2 } };
    const result = await askIdle(scope, endpoint, lease, half);
    if (result !== undefined || scope.over || isRemoved(client, endpoint)) {
      return result ?? notAsked(endpoint);
    }
    return await askOverNew(scope, endpoint, half);
  } catch (thrown) {
    const failure = thrown instanceof Failure ? thrown : noAnswer(endpoint.id, limitMs);
    if (isOtherRequestIo(failure) || isOwnLimit(failure, endpoint)) return NO_NEWS;
    endpoint.lacksCredentials = failure.code === NO_CALLER;
    if (endpoint.lacksCredentials) return withoutCredentials(endpoint, failure);
    const open = await askInUse(scope, endpoint, { ...context, startedAt }, failure);
    if (open !== undefined) return open;
    const { kind } = classifyFailure(failure, endpoint.connector.dialect);
    // A failure does not count if close() caused it, or if the endpoint has answered a call
    // meanwhile.
    const isNews = !scope.over && endpoint.answeredAt <= startedAt;
    if (isNews) {
      recordFailedRequest(endpoint, failure);
      const said = saidBy(failure);
      recordError(endpoint, { kind, message: redact(failure), said });
    }
    const answered = failure.origin === "server" && kind !== "unavailable" &&
      kind !== "disconnected";
    if (isNews && !answered) noteStall(scope, endpoint, failure, startedAt);
    return answered
      ? { alive: true, report: undefined, failed: undefined }
      : { alive: false, failure };
  }
}

/** A server that has stopped refuses connections, and has closed the open ones. Any other failure may be a stall. */
function noteStall(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  { code }: Failure,
  since: number,
): void {
  const isLate = code === "CONNECT_TIMEOUT";
  const isStall = isLate || code === "SILENT" || isAnyUsable(scope.poolOf(endpoint).leases);
  endpoint.stalledSince = isStall ? endpoint.stalledSince ?? since : undefined;
  // A request would be kept alive for it, and logs in anyway while the endpoint gets calls.
  const isWanted = scope.connectionBudget === undefined || endpoint.health.state === "down";
  if (isWanted && (isLate || code === CREDENTIALS_FAILED)) {
    scope.keep(measureConnect(scope, endpoint));
  }
}

/** The endpoint has answered with a refusal that only concerns this probe. It keeps the role that it has. */
function withoutCredentials(endpoint: HealthEndpoint, failure: Failure): ProbeResult {
  const { role, said } = endpoint.member;
  const report = said?.report ?? (role === "primary" || role === "replica" ? { role } : undefined);
  if (report !== undefined) endpoint.lastError = undefined;
  else {recordError(endpoint, {
      kind: "misconfigured",
      message: redact(failure),
      said: { networkCode: CREDENTIALS_FAILED },
    });}
  return { alive: true, report, failed: undefined };
}

/**
 * How long one check may take, without the connect (`connect-time.ts`). A sleeping database has to
 * wake up first. An endpoint known to be slow is not dead: a fixed limit would take it out for
 * good, although it serves.
 */
function checkLimitMs({ settings }: HealthClient, { member, connector }: HealthEndpoint): number {
  const { timeoutMs } = settings.probe;
  const slowMs = Math.min(SLOWER * member.load.latencyMs, MOST_TIMEOUTS * timeoutMs);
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
  scope: HealthScope,
  endpoint: HealthEndpoint,
  lease: Lease,
  context: ProbeContext,
): Promise<ProbeResult | undefined> {
  try {
    const askedAt = context.bound.clock.now();
    const result = await runChecks(scope.client, endpoint, lease.connection, context);
    // The next write may need it again.
    if (endpoint.roleCheck.isWanted === true) lease.heardAt = askedAt;
    const { role } = endpoint.member;
    context.onDone(() => {
      const pool = scope.poolOf(endpoint);
      // The connection reported the endpoint's new role itself, so it does not belong to the time
      // before.
      const isNew = endpoint.member.role !== role && result.alive &&
        result.report?.role === endpoint.member.role;
      if (isNew && knowsPresentRole(endpoint, lease.connection)) pool.renew(lease);
      pool.putBack(lease, context.bound.clock.now());
    });
    return result;
  } catch {
    scope.poolOf(endpoint).destroy(lease, "failed a probe");
    return undefined;
  }
}

/**
 * Asks over the next connection that a caller returns, because no new one can be opened: the open
 * ones may be as good as before. `undefined`: none of them speaks for the endpoint.
 */
async function askInUse(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  context: ProbeContext & { readonly startedAt: number },
  failure: Failure,
): Promise<ProbeResult | undefined> {
  const pool = scope.poolOf(endpoint);
  const isRefused = failure.phase === "connecting" && !isRemoved(scope.client, endpoint) &&
    !scope.over;
  if (!isRefused || !isAnyUsable(pool.leases)) return undefined;
  // A request has few connections, and its own calls wait for them.
  if (scope.connectionBudget === undefined) {
    const usualMs = SLOWER * endpoint.member.load.latencyMs;
    // While the connect was without an answer, the open connections had time to answer.
    const elapsedMs = context.bound.clock.now() - context.startedAt;
    const limitMs = Math.min(context.bound.limitMs, Math.max(FREE_MS, usualMs)) - elapsedMs;
    const isFull = classifyFailure(failure, endpoint.connector.dialect).kind === "overloaded";
    const lease = limitMs > 0
      ? await nextFree(pool, { ...context.bound, limitMs }, isFull)
      : undefined;
    if (isFull) pool.counts.probeRefusedAt = context.bound.clock.now();
    const result = lease && await askIdle(scope, endpoint, lease, context);
    if (result !== undefined) return result;
  }
  const isOpen = isAnyUsable(pool.leases) && !isAboutServer(failure, endpoint.connector.dialect);
  return isOpen ? NO_NEWS : undefined;
}

async function askOverNew(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  context: ProbeContext,
): Promise<ProbeResult> {
  const { connectionBudget } = scope;
  if (connectionBudget === undefined) return await openAndAsk(scope, endpoint, context);
  // That the request's own connections are all taken says nothing about the endpoint.
  const limitMs = connectPatienceMs(scope.client, endpoint, context.bound.limitMs);
  if (!(await connectionBudget.take(scope, limitMs))) return NO_NEWS;
  let isReturned = false;
  const onDone: OnDone = (giveBack) => {
    isReturned = true;
    context.onDone(() => {
      giveBack();
      connectionBudget.release();
    });
  };
  try {
    return await openAndAsk(scope, endpoint, { ...context, onDone });
  } finally {
    if (!isReturned) connectionBudget.release();
  }
}

async function openAndAsk(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  context: ProbeContext,
): Promise<ProbeResult> {
  const { bound } = context;
  const startedAt = bound.clock.now();
  const keep = scope.connectionBudget && ((work: Promise<unknown>) => scope.keep(work));
  const limitMs = connectPatienceMs(scope.client, endpoint, bound.limitMs);
  const { counts } = endpoint.pool;
  // The login's own time would count as the endpoint's latency: later only where a call may wait for the answer.
  const isUrgent = endpoint.member.said === undefined || endpoint.roleCheck.isWanted === true ||
    (context.depth === "full" && endpoint.measurementAskedAt !== undefined);
  const asksRole = isUrgent && (context.depth === "full" ? "full" : true);
  const onProgress = followLogin(scope.client, endpoint);
  // The client's own scope is that of the background tasks.
  const isForCall = isUrgent && scope !== scope.client.scope;
  const connectBound = { ...bound, limitMs, counts, asksRole, isForCall, onProgress } as const;
  const connection = await openConnection(endpoint.connector, connectBound, keep);
  noteConnect(scope.client, endpoint, startedAt);
  noteStage(scope.client, endpoint, "answering");
  try {
    const atLogin = connection.loginReport;
    const result = await runChecks(scope.client, endpoint, connection, { ...context, atLogin });
    const { role } = endpoint.member;
    context.onDone(() => {
      const pool = scope.poolOf(endpoint);
      if (endpoint.member.role === role || knowsPresentRole(endpoint, connection)) {
        pool.adopt(connection, startedAt);
      } else pool.closer.close(connection);
    });
    return result;
  } catch (thrown) {
    connection.destroy();
    throw thrown;
  }
}

/**
 * Whether the endpoint was not asked because this process, or this request, has no connection left.
 */
function isOwnLimit(failure: Failure, { connector }: HealthEndpoint): boolean {
  const { kind, scope } = classifyFailure(failure, connector.dialect);
  return kind === "exhausted" && scope === "client";
}

/** Whether the session knows the endpoint's new role: one that logged in before may not. */
function knowsPresentRole({ member }: HealthEndpoint, { toldRole }: Connection): boolean {
  return toldRole === undefined || toldRole === member.role;
}

/** The endpoint was not asked, and its state stays as it was. */
export const NO_NEWS: ProbeResult = { alive: true, report: undefined, failed: undefined };

async function runChecks(
  client: HealthClient,
  endpoint: HealthEndpoint,
  connection: Connection,
  { depth, bound, atLogin }: ProbeContext,
): Promise<ProbeResult> {
  const { clock, limitMs } = bound;
  const askedAt = clock.now();
  const told = atLogin?.report ?? await withTimeout(
    connection.inspect(depth === "full"),
    bound,
    () => noAnswer(endpoint.id, limitMs),
  );
  const elapsedMs = atLogin?.elapsedMs ?? clock.now() - askedAt;
  const report = noteReport(client, endpoint, { report: told, elapsedMs });
  // The first calls of a process wait for this report, and would wait for the deep check too.
  const isAwaited = report.role === "primary" && endpoint.member.role === "unknown" &&
    client.running > 0 && told.vitals === undefined;
  const failed = depth === "full" && !isAwaited
    ? await runDeepHealthCheck(endpoint, connection, {
      client,
      known: { ...told, ...report },
      bound,
    })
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
  pool.pipelines.recordProbe(elapsedMs);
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
