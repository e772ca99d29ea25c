/**
 * Why holdfast itself ends an attempt: no connection came in time, the deadline passed, the endpoint fell silent, the
 * endpoint changed its role meanwhile.
 *
 * @module
 */

import { isCold, queued } from "../pool/rules/permits.ts";
import { POOL_CLOSED, QUEUE_FULL, usageOf } from "../pool/pool-failure.ts";
import { atAddress } from "../outcomes/address.ts";
import { redact } from "../outcomes/redact.ts";
import { disconnected, LocalFailure, unsent } from "./local-failure.ts";
import { countedAttempts, remainingMs } from "./operation.ts";
import type { AttemptError, RunningAttempt } from "./running-attempt.ts";
import { closedUnderway } from "./prepare-operation.ts";
import { elsewhere, whyNoLonger } from "../routing/select-endpoint.ts";
import type { Lease } from "../pool/lease.ts";
import { Failure } from "../model/failure.ts";
import { SLOTS_TAKEN } from "../ports/connect-slots.ts";
import type { Connection } from "../ports/connector.ts";
import { sendText } from "../pool/send.ts";
import { reportAfterProbe } from "./attribute-failure.ts";
import { isSent } from "./deferred-login.ts";
import { describeNow } from "../health/server-description.ts";
import type { CallClient } from "./state.ts";

/**
 * No connection came within `pool.acquireTimeoutMs`: all are in use (`exhausted`), or the endpoint has not accepted a
 * single one yet (`unavailable`).
 */
export function acquireTimeout(
  { endpoint, pool, operation: { scope } }: RunningAttempt,
): LocalFailure {
  const { acquireTimeoutMs, isAcquireTimeoutGiven } = scope.client.settings.pool;
  const { permits, counts: { refusal } } = pool;
  const usage = usageOf(permits);
  if (!isCold(permits)) {
    const why = refusal ? `, and no new one can be opened: ${redact(refusal)}` : "";
    const message = `No connection to endpoint "${endpoint.id}"${
      refusal ? atAddress(endpoint) : ""
    } came free within ${acquireTimeoutMs} ms (${usage})${why}`;
    return Object.assign(unsent("exhausted", message, refusal), { isMove: !isAcquireTimeoutGiven });
  }
  // Connecting may only be slow: the circuit breaker counts it if a probe gets no answer either.
  reportAfterProbe(scope, endpoint);
  const message = `Endpoint "${endpoint.id}"${
    atAddress(endpoint)
  } had given no connection after ${acquireTimeoutMs} ms (${usage})`;
  const failure = unsent("unavailable", message);
  return isAcquireTimeoutGiven ? failure : asMove(failure, scope.client);
}

/** Exempts an unsent call from the default retry budget, which a burst at a failing server empties. */
function asMove(failure: LocalFailure, { settings }: CallClient): LocalFailure {
  return Object.assign(failure, { isMove: !settings.hasOwnRetryBudget });
}

/**
 * Whether a call waits for another `pool.acquireTimeoutMs`, as it would with the bare driver: the queue moves fast enough
 * for its deadline, or the call has no other endpoint to go to.
 *
 * @param served how many callers got a connection from the queue in the last such time
 */
export function keepsWaiting(
  { endpoint, operation, pool }: RunningAttempt,
  served: number,
  now: number,
): boolean {
  const { scope, tried } = operation;
  const { client } = scope;
  const { pool: { isAcquireTimeoutGiven, acquireTimeoutMs }, execution } = client.settings;
  if (isAcquireTimeoutGiven) return false;
  const { permits, counts: { refusal } } = pool;
  if (served * remainingMs(operation, now) > queued(permits) * acquireTimeoutMs) return true;
  // A login that got no answer refuses nothing, and a full pool needs none.
  const isRefused = refusal !== undefined && refusal.origin !== "network" &&
    pool.size < permits.most;
  if (served === 0 && (isCold(permits) || isRefused)) return false;
  return countedAttempts(operation) >= execution.retry.maxAttempts ||
    !elsewhere(client, { ...operation, now, tried: [...tried, endpoint.id] });
}

/** The pool gives no connection: its queue is full, it is closed, or a connect has failed. */
export function refusedByPool(
  { endpoint, operation, pool }: RunningAttempt,
  failure: Failure,
): AttemptError {
  const { scope } = operation;
  if (failure.code === POOL_CLOSED) {
    return scope.over ? closedUnderway(operation) : unsent("unavailable", failure.message);
  }
  if (failure.code !== QUEUE_FULL) return failure;
  const usage = usageOf(pool.permits);
  return unsent(
    "exhausted",
    `The queue for a connection to endpoint "${endpoint.id}" is full (${usage})`,
  );
}

/** The caller's signal fired. */
export function aborted(wasSent: boolean): LocalFailure {
  const executed = wasSent ? "unknown" : "no";
  return new LocalFailure(
    { kind: "aborted", scope: "client", executed },
    "The caller's signal fired",
  );
}

/** The deadline has passed. */
export function deadlinePassed(attempt: RunningAttempt, now: number): LocalFailure {
  const { endpoint, operation, pool, lease, timer } = attempt;
  operation.serviceMs = lease ? timer.ranMs(now) : 0;
  if (!lease) return unsent("timeout", usageOf(pool.permits));
  const { requests } = lease.connection;
  if (requests?.slotAt === Infinity && !isSent(attempt)) return unsent("timeout", SLOTS_TAKEN);
  // A short deadline says nothing about the endpoint: the circuit counts it only if a probe fails as well.
  reportAfterProbe(operation.scope, endpoint);
  if (!isSent(attempt)) {
    const awaited = requests
      ? "login or lookup that precedes the statement"
      : "query that precedes the write";
    return unsent("timeout", `no answer to the ${awaited}`);
  }
  const message = `No answer within ${Math.round(operation.timeoutMs)} ms`;
  return new LocalFailure({ kind: "timeout", scope: "client", executed: "unknown" }, message);
}

/**
 * The attempt is given up because of a silence (`rules/silence.ts`). A server that has answered before may only pause, so
 * the retry budget keeps its queue from moving to the others all at once.
 */
export function endpointSilent(attempt: RunningAttempt): LocalFailure {
  const executed = isSent(attempt) ? "unknown" : "no";
  const message = "The server fell silent";
  const failure = new LocalFailure({ kind: "disconnected", scope: "endpoint", executed }, message);
  const isMove = executed === "no" && attempt.endpoint.answered === 0;
  return isMove ? asMove(failure, attempt.operation.scope.client) : failure;
}

/**
 * Checks the endpoint again after the wait for a connection: it may have changed its role, or be too slow for what is left
 * of the deadline. Then the connection goes back to the pool or is closed. `undefined`: the call may run.
 */
export function whyNotUsable(attempt: RunningAttempt, lease: Lease): LocalFailure | undefined {
  const { endpoint, operation, pool } = attempt;
  const { client } = operation.scope;
  const kind = whyNoLonger(client, endpoint, operation, lease.connection.toldRole);
  if (kind === undefined) {
    if (!pool.takeBackIfLate(lease, operation)) return undefined;
    return unsent(
      "exhausted",
      `More calls arrived than endpoint "${endpoint.id}" could run in time`,
    );
  }
  if (kind === "unavailable") pool.release(lease, true, client.runtime.clock.now());
  else pool.destroy(lease, "told another role");
  return noLongerServes(attempt, kind);
}

/** The endpoint's state or role has changed while the call waited for a connection. */
export function noLongerServes(
  { endpoint, operation }: RunningAttempt,
  kind: "unavailable" | "readOnly",
): LocalFailure {
  const { reasons, role } = describeNow(operation.scope.client, endpoint);
  const message = `Endpoint "${endpoint.id}" (${reasons[0] ?? role}) can no longer serve this call`;
  return asMove(unsent(kind, message), operation.scope.client);
}

/**
 * A pinned connection that ended between two statements, for example by the server's limit for idle transactions. The
 * connection knows the reason, and rejects the next statement with it.
 */
export function connectionEnded(connection: Connection): Promise<LocalFailure> {
  const ended = (outcome: unknown): LocalFailure => {
    const told = outcome instanceof Failure ? outcome : undefined;
    const why = told ? `: ${redact(told)}` : "";
    return disconnected("no", `The connection had ended${why}`, told);
  };
  return sendText(connection, "").then(ended, ended);
}
