/**
 * Asks an endpoint a question over any connection that is free.
 *
 * @module
 */

import type { Connection } from "../ports/connector.ts";
import { connectPatienceMs } from "./connect-time.ts";
import { openConnection } from "../pool/open-connection.ts";
import { noResponse } from "../pool/pool-failure.ts";
import { withTimeout } from "../async/wait.ts";
import { MIN_INTERVAL_MS } from "./rules/probe-schedule.ts";
import type { HealthEndpoint, HealthScope } from "./state.ts";

/**
 * Asks over the connection used last, which is the likeliest to work, and else over a new one if
 * `mayOpen` allows it.
 */
export async function askOverAny<T>(
  scope: HealthScope,
  endpoint: HealthEndpoint,
  question: (connection: Connection) => Promise<T>,
  mayOpen: () => boolean,
): Promise<T> {
  const { client } = scope;
  const { clock } = client.runtime;
  const bound = { clock, limitMs: client.settings.probe.timeoutMs, cancels: scope.cancels };
  const ask = (connection: Connection, limitMs: number): Promise<T> =>
    withTimeout(
      question(connection),
      { ...bound, limitMs },
      () => noResponse("The endpoint did not answer in time"),
    );
  const pool = scope.poolOf(endpoint);
  const lease = pool.takeIdle();
  if (lease !== undefined) {
    try {
      const answer = await ask(lease.connection, bound.limitMs / 2);
      pool.putBack(lease, clock.now());
      return answer;
    } catch {
      pool.destroy(lease, "failed a probe");
    }
  }
  const isFull = clock.now() - pool.counts.probeRefusedAt < MIN_INTERVAL_MS;
  // A request has few connections, and keeps those that it may still open for its probes.
  if (scope.connectionBudget !== undefined || isFull || !mayOpen()) {
    throw noResponse("No connection is free for a health check");
  }
  const askedAt = clock.now();
  const limitMs = connectPatienceMs(client, endpoint, bound.limitMs);
  const { counts } = pool;
  const connection = await openConnection(endpoint.connector, { ...bound, limitMs, counts });
  try {
    const answer = await ask(connection, bound.limitMs);
    pool.adopt(connection, askedAt);
    return answer;
  } catch (thrown) {
    connection.destroy();
    throw thrown;
  }
}
