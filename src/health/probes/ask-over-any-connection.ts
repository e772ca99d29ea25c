/**
 * Asks an endpoint a question over any connection that is free.
 *
 * @module
 */

import type { Connection } from "../../ports/connector.ts";
import { noResponse } from "../../pool/pool-failure.ts";
import { boundOf, withTimeout } from "../../async/wait.ts";
import { MIN_INTERVAL_MS } from "../rules/probe-schedule.ts";
import type { HealthEndpoint, HealthScope } from "../state.ts";
import { type BorrowedConnection, borrowIdle, borrowNew } from "./borrowed-connection.ts";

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
  const bound = boundOf(scope, client.settings.probe.timeoutMs);
  const late = (): Error => noResponse("The endpoint did not answer in time");
  const ask = async (over: BorrowedConnection, limitMs: number, askedAt: number): Promise<T> => {
    try {
      const answer = await withTimeout(question(over.connection), { ...bound, limitMs }, late);
      over.giveBack(askedAt);
      return answer;
    } catch (thrown) {
      over.destroy();
      throw thrown;
    }
  };
  const idle = borrowIdle(scope, endpoint, scope.poolOf(endpoint).takeIdle("probe"));
  try {
    if (idle) return await ask(idle, bound.limitMs / 2, clock.now());
  } catch {
    // Only that connection may be dead.
  }
  const isFull = clock.now() - endpoint.probes.foundFullAt < MIN_INTERVAL_MS;
  // Each connect is one of a request's limited subrequests.
  if (scope.isRequest || isFull || !mayOpen()) {
    throw noResponse("No connection is free for a health check");
  }
  const askedAt = clock.now();
  return await ask(await borrowNew(scope, endpoint, bound), bound.limitMs, askedAt);
}
