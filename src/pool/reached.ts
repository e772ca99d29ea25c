/**
 * Whether an endpoint was reached although it gave no connection: it accepted the socket and did
 * not answer, as a database does that has to wake up, or it reported that it is full. Then a call
 * that has time waits, even the first one.
 *
 * @module
 */

import { classifyFailure } from "../outcomes/classify-failure.ts";
import { Failure } from "../model/failure.ts";
import type { Connector } from "../ports/connector.ts";
import type { PoolCounts } from "./pool-counts.ts";

interface ReachedEndpoint {
  readonly connector: Connector;
  readonly pool: { readonly counts: PoolCounts };
  readonly lastError: {
    readonly kind: string;
    readonly fields?: { networkCode?: string | undefined };
  } | undefined;
}

/** Records from a failed connect whether the server was reached. */
export function recordFailedConnect(
  counts: PoolCounts,
  { dialect }: Connector,
  failure: unknown,
): void {
  // A connect that was cancelled proves nothing.
  if (!(failure instanceof Failure) || failure.code === "ABORT_ERR") return;
  const { isThere = false, kind } = classifyFailure(failure, dialect);
  counts.wasReached = isThere && kind !== "misconfigured";
  counts.hasFullReport ||= isThere && kind === "overloaded";
}

/** Over HTTP a connect sends nothing, and a request fails in its place. */
export function recordFailedRequest(
  { pool, connector }: ReachedEndpoint,
  failure: Failure | undefined,
): void {
  if (connector.transport === "http" && failure?.phase === "connecting") {
    recordFailedConnect(pool.counts, connector, failure);
  }
}

/** Whether a database that scales to zero was reached, and does not serve yet. */
export function isWaking(endpoint: ReachedEndpoint): boolean {
  return endpoint.connector.scalesToZero === true && endpoint.lastError !== undefined &&
    isReached(endpoint);
}

/**
 * Whether the last failed connect reached the endpoint, or the endpoint left a question without an
 * answer.
 */
export function isReached(endpoint: ReachedEndpoint): boolean {
  return endpoint.pool.counts.wasReached || hasUnansweredCheck(endpoint);
}

/** Whether the endpoint's last error is a question that was sent and got no answer. */
export function hasUnansweredCheck({ lastError }: ReachedEndpoint): boolean {
  return lastError?.fields?.networkCode === "SILENT";
}
