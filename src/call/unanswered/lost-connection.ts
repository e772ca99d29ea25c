/**
 * Detects a half-open TCP connection: a firewall, a NAT or a load balancer has forgotten it, and the statement on it hangs
 * although the endpoint answers others. Only the server knows whether it is still working on a statement, so it is asked
 * over another connection (`pg_stat_get_activity`). It gives the same answer while TCP resends lost packets, so only a
 * call that can start again is given up for it.
 *
 * @module
 */

import { sizeOf } from "../operation.ts";
import type { Failure } from "../../model/failure.ts";
import type { Lease } from "../../pool/lease.ts";
import type { Pool } from "../../pool/pool.ts";
import { askOverAny } from "../../health/probes/ask-over-any-connection.ts";
import { noResponse } from "../../pool/pool-failure.ts";
import { wait } from "../../async/wait.ts";
import type { HealthEndpoint } from "../../health/state.ts";
import type { CallScope, IdleQuestion, Operation } from "../state.ts";
import type { Backend } from "../../ports/connector.ts";
import type { RunningAttempt } from "../running-attempt.ts";
import { SILENCE_POLL_MS } from "../../topology/rules/silence-limits.ts";
import { answeredCallAt } from "../../topology/last-answer.ts";

/** The server has to report the connection as idle twice, this far apart, with nothing received in between (our choice). */
const APART_MS = 500;
/** How long an answer of the server is used for other statements as well (our choice). */
const FRESH_MS = APART_MS / 2;
/** TCP sends this much at once (RFC 6928). A larger statement may be on its way for any time. */
const MAX_BYTES = 14_600;

/** If all connections are in use, the question needs a new one. An endpoint that answers others gets this many … */
const MOST_OPENED = 2;
/** … within this time: it may be overloaded, and a connect costs it more than most statements (our choice). */
const OPENED_SPAN_MS = 10_000;
/** An endpoint without any answer for this long is not busy but unreachable: the limit above does not apply. */
const QUIET_MS = 1_000;

/** The longest time between two checks where a lost connection can be recognised (our choice). */
export const MAX_CHECK_PAUSE_MS = 5_000;

/**
 * For how long the result of one check holds for all statements of a pool: a third of the time in which none began or was
 * answered, as behind a lock. With all connections in use each check costs a login.
 */
export function sharedCheckMs(endpoint: HealthEndpoint, { scope }: Operation, now: number): number {
  const { leases, permits } = scope.poolOf(endpoint);
  if (permits.inUse < permits.allowed) return 0;
  let movedAt = answeredCallAt(endpoint);
  for (const { heldAt } of leases) movedAt = Math.max(movedAt, heldAt);
  return Math.min((now - movedAt) / 3, 0.8 * MAX_CHECK_PAUSE_MS);
}

/** Whether the connection seems lost. Closes the idle ones then. */
export async function findLost(attempt: RunningAttempt, lease: Lease): Promise<boolean> {
  const { endpoint, operation, operation: { scope } } = attempt;
  const doubtedAt = scope.runtime.clock.now();
  // An older answer is enough to see that the server works on the statement, but not that it does not.
  const since = doubtedAt - Math.max(FRESH_MS, sharedCheckMs(endpoint, operation, doubtedAt));
  if (!(await seemsLost(attempt, lease, since, APART_MS))) return false;
  if (!(await seemsLost(attempt, lease, doubtedAt + APART_MS - FRESH_MS))) return false;
  closeIdleSince(scope.poolOf(endpoint), doubtedAt);
  return true;
}

export function connectionDropped(endpoint: HealthEndpoint): Failure {
  return noResponse(
    `The connection to endpoint "${endpoint.id}" was dropped silently: the endpoint answers, but is not running the statement`,
  );
}

/** Whether the server has reported the connection as idle after `since`, and nothing arrives for a while after that. */
export async function seemsLost(
  attempt: RunningAttempt,
  { connection: { backend } }: Lease,
  since: number,
  waitMs: number = SILENCE_POLL_MS + (attempt.endpoint.pool.counts.connectMs ?? 0),
): Promise<boolean> {
  const { endpoint, operation, operation: { scope, transfer } } = attempt;
  const isUpload = transfer?.kind === "copy" && transfer.progress.isUpload;
  if (!backend || isUpload || sizeOf(operation) > MAX_BYTES) return false;
  const { received } = backend;
  if (!(await isIdle(scope, endpoint, backend, since))) return false;
  await wait(scope, operation.signal, waitMs);
  return !attempt.isSettled && backend.received === received;
}

/** Whether the server reports the connection as idle, by a recent answer. */
async function isIdle(
  scope: CallScope,
  endpoint: HealthEndpoint,
  backend: Backend,
  notBefore: number,
): Promise<boolean> {
  const { idleQueries } = scope.pending;
  const last = idleQueries.get(endpoint);
  if (!last || last.askedAt < notBefore || !last.about.has(backend)) {
    // One question at a time. Statements that come meanwhile share the next one.
    await last?.idle;
    if (scope.over) return false;
    if (idleQueries.get(endpoint) === last) {
      idleQueries.set(endpoint, askEndpoint(scope, endpoint, last));
    }
  }
  return (await idleQueries.get(endpoint)?.idle)?.has(backend) === true;
}

function askEndpoint(
  scope: CallScope,
  endpoint: HealthEndpoint,
  last: IdleQuestion | undefined,
): IdleQuestion {
  const askedAt = scope.runtime.clock.now();
  const isCounted = last !== undefined && askedAt - last.opened.since < OPENED_SPAN_MS;
  const opened = isCounted ? last.opened : { since: askedAt, count: 0 };
  const mayOpen = (): boolean => {
    if (askedAt - answeredCallAt(endpoint) >= QUIET_MS) return true;
    opened.count++;
    return opened.count <= MOST_OPENED;
  };
  const about = new Set<Backend>();
  for (const { state, connection: { backend } } of scope.poolOf(endpoint).leases) {
    if (state === "inUse" && backend) about.add(backend);
  }
  const idle = askOverAny(
    scope,
    endpoint,
    async ({ backend }) => new Set(await backend?.idleAmong([...about])),
    mayOpen,
  );
  return { askedAt, opened, about, idle: idle.catch(() => new Set<Backend>()) };
}

/** Closes connections that have been idle since `limit`: they may be lost in the same way, and the next call would hang. */
function closeIdleSince(pool: Pool, limit: number): void {
  const kept: Lease[] = [];
  for (let lease = pool.takeIdle("probe"); lease !== undefined; lease = pool.takeIdle("probe")) {
    if (lease.idleSince <= limit) pool.destroy(lease, "failed validation");
    else kept.push(lease);
  }
  for (const lease of kept.reverse()) pool.putBack(lease, pool.clock.now());
}
