/**
 * A write behind a proxy that answers the login itself, and connects to its server only for a statement (Hyperdrive). Only
 * the proxy's error proves that the write has reached no server, so the write is not given up before that can come. Where
 * the deadline comes sooner, or the server has failed lately, a query checks the server first.
 *
 * @module
 */

import { describeNow } from "../health/server-description.ts";
import { changed } from "../model/failure.ts";
import { asFailure } from "../pool/pool-failure.ts";
import { RAW, sendText } from "../pool/send.ts";
import type { Connection } from "../ports/connector.ts";
import type { RunningAttempt } from "./running-attempt.ts";

/** Hyperdrive ends a connect after 15 s (developers.cloudflare.com/hyperdrive/platform/limits). The rest is a margin. */
const CONNECT_ERROR_MS = 18_000;

/** Whether the call's own statement has left the client. */
export function isSent({ lease, serverCheck, timer }: RunningAttempt): boolean {
  if (lease === undefined || serverCheck === "running") return false;
  const { sentToProxy, requests } = lease.connection;
  return sentToProxy !== "description" && (timer.hasStatementEnded || requests?.isUnsent !== true);
}

/** Whether the proxy may still report that the statement has reached no server. */
export function mayProveUnsent({ lease, pool, timer }: RunningAttempt): boolean {
  return lease !== undefined && mayLackServer(lease.connection) &&
    timer.ranMs(pool.clock.now()) < CONNECT_ERROR_MS;
}

/** Whether a query has to find a server before the write is sent. */
export function needsServerCheck(attempt: RunningAttempt, connection: Connection): boolean {
  if (!mayLackServer(connection) || attempt.serverCheck !== undefined) return false;
  const { endpoint, pool, operation: { scope, attempts, deadlineAt, statement } } = attempt;
  const { intent } = statement.classification;
  if (intent === "transaction") return false;
  const { isSuspect, phase } = describeNow(scope.client, endpoint);
  if (attempts > 1 || isSuspect || phase !== "closed") return true;
  // Once for each connection, as a login to the server would be.
  return intent !== "read" && connection.sentToProxy === "nothing" &&
    deadlineAt - pool.clock.now() < CONNECT_ERROR_MS;
}

/** Rejects as a failed login does. The volatile function keeps the query out of Hyperdrive's cache. */
export async function checkServer(connection: Connection): Promise<void> {
  try {
    await sendText(connection, "select random()", RAW);
  } catch (thrown) {
    const failure = asFailure(thrown);
    throw failure.phase === "connecting" ? failure : changed(failure, { phase: "connecting" });
  }
}

function mayLackServer(connection: Connection): boolean {
  return connection.sentToProxy !== undefined && connection.inTransaction !== true;
}
