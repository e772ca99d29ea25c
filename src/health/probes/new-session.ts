/**
 * A probe on a new session, for when open sessions are out of date: a session keeps the `default_transaction_read_only` of
 * its beginning, and stays with the server to which the address led then.
 *
 * @module
 */

import { probe, probeRivals, wasConfirmedSince } from "./probe.ts";
import type {
  HealthClient,
  HealthEndpoint,
  HealthScope,
  ProbeResult,
  WriteRefusals,
} from "../state.ts";
import { isRemoved } from "./is-monitored.ts";
import { NO_NEWS } from "./probe-connection.ts";
import { type Bound, boundOf, withTimeout } from "../../async/wait.ts";
import { connectPatienceMs } from "./connect-time.ts";
import { FAST_INTERVAL_MS, REFUSAL_VALID_MS } from "../rules/probe-schedule.ts";
import { type BorrowedConnection, borrowNew } from "./borrowed-connection.ts";
import { applyRoleReport } from "../../topology/split-brain.ts";
import type { Connection } from "../../ports/connector.ts";
import type { RoleReport } from "../../model/role-report.ts";

/** Notes that a session refused a write, or will refuse one. */
export function noteWriteRefusal(
  { runtime }: HealthClient,
  endpoint: HealthEndpoint,
): WriteRefusals {
  const now = runtime.clock.now();
  const known = endpoint.refusals;
  if (known && now - known.metAt < REFUSAL_VALID_MS) {
    known.metAt = now;
    return known;
  }
  const met = {
    since: now,
    metAt: now,
    askedAt: -Infinity,
    takesWrites: false,
    needsNewSession: false,
  };
  endpoint.refusals = met;
  return met;
}

/** A write was refused since the last new session, so the next probe needs another one. */
export function requestNewSession(refusals: WriteRefusals): void {
  refusals.needsNewSession = true;
}

/** A probe on a new session begins. */
export function noteNewSession(refusals: WriteRefusals, now: number): void {
  refusals.needsNewSession = false;
  refusals.askedAt = now;
}

/** Opens one connection beyond the pool's limit at a time. Other callers' probes join this one meanwhile. */
export async function checkAfterNewSession(
  scope: HealthScope,
  endpoint: HealthEndpoint,
): Promise<ProbeResult> {
  const { probes } = scope.pending;
  for (let under = probes.get(endpoint); under !== undefined; under = probes.get(endpoint)) {
    await under;
  }
  const asking = askNewSession(scope, endpoint).finally(() => probes.delete(endpoint));
  probes.set(endpoint, asking);
  await asking;
  return await probe(scope, endpoint);
}

/** A failure is no news: the probe that follows finds out whether the endpoint is alive. */
export async function askNewSession(
  scope: HealthScope,
  endpoint: HealthEndpoint,
): Promise<ProbeResult> {
  const { client } = scope;
  if (scope.over || isRemoved(client, endpoint)) return NO_NEWS;
  if (client.suspension?.stopsProbes) return NO_NEWS;
  const { clock } = client.runtime;
  if (scope.isRequest) {
    // A request has few connections: the probe that follows opens a new one.
    scope.poolOf(endpoint).clear("retired");
    return NO_NEWS;
  }
  const { refusals } = endpoint;
  const askedAt = clock.now();
  // Short, as callers wait: an endpoint without a free connection may still answer on open ones.
  const bound = boundOf(scope, connectPatienceMs(client, endpoint, FAST_INTERVAL_MS));
  let opened: BorrowedConnection | undefined;
  try {
    opened = await borrowNew(scope, endpoint, bound);
    const { connection } = opened;
    const report = await withTimeout(connection.inspect(), bound);
    if (refusals) refusals.takesWrites = await takesWrites(connection, report, bound);
    if (scope.over || isRemoved(client, endpoint)) throw new Error("closed");
    // A failover may have confirmed the role since, and this answer is older.
    if (!wasConfirmedSince(endpoint, askedAt)) {
      applyRoleReport(client, endpoint, report);
      probeRivals(scope, endpoint);
    }
    if (refusals?.takesWrites) replaceReaders(client, endpoint, refusals);
    opened.giveBack(askedAt);
    return { alive: true, report };
  } catch {
    opened?.destroy();
    return NO_NEWS;
  }
}

/** Replaces read-only sessions where new sessions take writes. */
function replaceReaders(
  { runtime }: HealthClient,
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
