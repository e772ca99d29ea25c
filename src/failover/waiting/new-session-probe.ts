/**
 * A probe on a new session, for when open sessions are out of date: a session keeps the `default_transaction_read_only` of
 * its beginning, and stays with the server to which the address led then.
 *
 * @module
 */

import type { RoleReport } from "../../model/role-report.ts";
import type { Connection } from "../../ports/connector.ts";
import { connectPatienceMs } from "../../health/probes/connect-time.ts";
import { probe, probeRivals, wasConfirmedSince } from "../../health/probes/probe.ts";
import { applyRoleReport } from "../../topology/split-brain.ts";
import { isRemoved } from "../../health/probes/is-monitored.ts";
import { type Bound, boundOf, withTimeout } from "../../async/wait.ts";
import type { FailoverClient, FailoverScope, WriteRefusals } from "../state.ts";
import type { HealthEndpoint, ProbeResult } from "../../health/state.ts";
import {
  FAST_INTERVAL_MS,
  loginDueInMs,
  MIN_INTERVAL_MS,
} from "../../health/rules/probe-schedule.ts";
import { type BorrowedConnection, borrowNew } from "../../health/probes/borrowed-connection.ts";
import { NO_NEWS } from "../../health/probes/probe-connection.ts";
import { describeNow } from "../../health/server-description.ts";

/** After so long without a refusal the next one has another cause (our choice). */
const FORGOTTEN_MS = 60_000;

/** Notes that a session refused a write, or will refuse one. */
export function noteWriteRefusal(
  { waitQueue, runtime }: FailoverClient,
  endpoint: HealthEndpoint,
): WriteRefusals {
  const now = runtime.clock.now();
  const known = waitQueue.refusals.get(endpoint);
  if (known !== undefined && now - known.metAt < FORGOTTEN_MS) {
    known.metAt = now;
    return known;
  }
  const met = { since: now, metAt: now, askedAt: -Infinity, takesWrites: false, isOpen: false };
  waitQueue.refusals.set(endpoint, met);
  return met;
}

/** As `probe`, but on a new session first, if there is a reason and the last one is long enough ago. Never rejects. */
export function probeOnNewSession(
  scope: FailoverScope,
  endpoint: HealthEndpoint,
): Promise<ProbeResult> {
  return needsNewSession(scope.client, endpoint)
    ? askThenLook(scope, endpoint)
    : probe(scope, endpoint);
}

/** Opens one connection beyond the pool's limit at a time. Other callers' probes join this one meanwhile. */
async function askThenLook(scope: FailoverScope, endpoint: HealthEndpoint): Promise<ProbeResult> {
  const { probes } = scope.pending;
  for (let under = probes.get(endpoint); under !== undefined; under = probes.get(endpoint)) {
    await under;
  }
  const asking = askNewSession(scope, endpoint).finally(() => probes.delete(endpoint));
  probes.set(endpoint, asking);
  await asking;
  return await probe(scope, endpoint);
}

/**
 * Asks on a new session beside a probe that has had no answer since the last round. A load balancer holds a connect for
 * seconds while it retries the old primary (HAProxy's `retries`), and sends a later one to the new primary at once.
 * `undefined`: nothing is asked.
 */
export function overtakeProbe(
  scope: FailoverScope,
  endpoint: HealthEndpoint,
): Promise<ProbeResult> | undefined {
  const { overtaking } = scope.client.waitQueue;
  const slow = scope.pending.probes.get(endpoint);
  const isSlow = slow !== undefined && slow === overtaking.lastSeen;
  overtaking.lastSeen = slow;
  // A request has few connections, and a database that wakes up is slow for all of them.
  const isOfUse = !scope.isRequest && describeNow(scope.client, endpoint).sleep === undefined;
  if (!isSlow || !isOfUse || overtaking.isUnderWay) return undefined;
  overtaking.isUnderWay = true;
  return askNewSession(scope, endpoint).finally(() => overtaking.isUnderWay = false);
}

function needsNewSession(
  client: FailoverClient,
  endpoint: HealthEndpoint,
): boolean {
  const { waitQueue, runtime, endpoints } = client;
  const now = runtime.clock.now();
  const { lostPrimary } = waitQueue;
  if (lostPrimary?.endpoint === endpoint && loginDueInMs(lostPrimary, now, MIN_INTERVAL_MS) === 0) {
    lostPrimary.askedAt = now;
    return true;
  }
  // Open sessions do not show that a lone replica's address, or a rival of the primary, takes writes by now.
  const { role, said, absence } = endpoint.member;
  const mayBeOld = absence === undefined &&
    (endpoints.size === 1
      ? role === "replica" && lostPrimary === undefined
      : role !== "primary" && said?.report.isReadOnly === true);
  const refusals = mayBeOld ? noteWriteRefusal(client, endpoint) : waitQueue.refusals.get(endpoint);
  if (refusals === undefined) return false;
  // The address may move on while the read-only server stays up (blue/green).
  const mayMove = (mayBeOld || describeNow(client, endpoint).refusesWritesMs !== undefined) &&
    loginDueInMs(refusals, now, MIN_INTERVAL_MS) === 0;
  if (!refusals.isOpen && !mayMove) return false;
  refusals.isOpen = false;
  refusals.askedAt = now;
  return true;
}

/** A failure is no news: the probe that follows finds out whether the endpoint is alive. */
async function askNewSession(scope: FailoverScope, endpoint: HealthEndpoint): Promise<ProbeResult> {
  const { client } = scope;
  if (scope.over || isRemoved(client, endpoint)) return NO_NEWS;
  if (client.suspension?.stopsProbes === true) return NO_NEWS;
  const { clock } = client.runtime;
  if (scope.isRequest) {
    // A request has few connections: the probe that follows opens a new one.
    scope.poolOf(endpoint).clear("retired");
    return NO_NEWS;
  }
  const refusals = client.waitQueue.refusals.get(endpoint);
  const askedAt = clock.now();
  // Short, as callers wait: an endpoint without a free connection may still answer on open ones.
  const bound = boundOf(scope, connectPatienceMs(client, endpoint, FAST_INTERVAL_MS));
  let opened: BorrowedConnection | undefined;
  try {
    opened = await borrowNew(scope, endpoint, bound);
    const { connection } = opened;
    const report = await withTimeout(connection.inspect(), bound);
    if (refusals !== undefined) refusals.takesWrites = await takesWrites(connection, report, bound);
    if (scope.over || isRemoved(client, endpoint)) throw new Error("closed");
    // A failover may have confirmed the role since, and this answer is older.
    if (!wasConfirmedSince(endpoint, askedAt)) {
      applyRoleReport(client, endpoint, report);
      probeRivals(scope, endpoint);
    }
    if (refusals?.takesWrites === true) replaceReaders(client, endpoint, refusals);
    opened.giveBack(askedAt);
    return { alive: true, report };
  } catch {
    opened?.destroy();
    return NO_NEWS;
  }
}

/** Replaces read-only sessions where new sessions take writes. */
function replaceReaders(
  { runtime }: FailoverClient,
  { pool }: HealthEndpoint,
  refusals: WriteRefusals,
): void {
  refusals.since = runtime.clock.now();
  const isAnyLeft = [...pool.leases].some(({ generation, connection }) =>
    generation === pool.generation && mayOnlyRead(connection)
  );
  if (isAnyLeft) pool.clear("only reads");
}

/** Whether a session may be read-only. The login reports that, except through a pooler or from an old server. */
function mayOnlyRead({ onlyReads, toldRole }: Connection): boolean {
  return onlyReads !== false || toldRole === undefined;
}

async function takesWrites(
  connection: Connection,
  { role, refusesWrites }: RoleReport,
  bound: Bound,
): Promise<boolean> {
  if (role !== "primary" || refusesWrites === true || connection.onlyReads === true) return false;
  if (!mayOnlyRead(connection) || connection.rehearse === undefined) return true;
  return (await withTimeout(connection.rehearse(), bound)).writable;
}
