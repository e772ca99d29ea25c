/**
 * How long the last connect to an endpoint took, and how long a probe may therefore spend on one.
 *
 * @module
 */

import { connectLimitMs, openConnection } from "../../pool/open-connection.ts";
import type { HealthClient, HealthEndpoint, HealthScope } from "../state.ts";
import { recordConnect } from "../../pool/pool-counts.ts";

/** An endpoint that stays silent is measured once in this many connect timeouts (our choice). */
const MEASURE_EVERY = 4;

/** Records a successful connect. Time in which this process was busy itself says nothing about the endpoint. */
export function noteConnect(
  { runtime, deadlineTimers }: HealthClient,
  endpoint: HealthEndpoint,
  begunAt: number,
): void {
  const now = runtime.clock.now();
  recordConnect(endpoint.pool.counts, now - begunAt - deadlineTimers.blockedMs(begunAt, now));
  endpoint.measuresConnectAt = -Infinity;
}

/**
 * A probe's connect has run out of time. Logins may only have become slower, so one gets as long as a call's would. No probe
 * waits for it. Never rejects.
 */
export async function measureConnect(scope: HealthScope, endpoint: HealthEndpoint): Promise<void> {
  const { client, cancels, runtime: { clock } } = scope;
  const limitMs = client.settings.pool.connectTimeoutMs;
  const pool = scope.poolOf(endpoint);
  const askedAt = clock.now();
  if (askedAt < endpoint.measuresConnectAt || pool.permits.connecting > 0) return;
  if (connectPatienceMs(client, endpoint, 0) >= limitMs) return;
  endpoint.measuresConnectAt = askedAt + MEASURE_EVERY * limitMs;
  try {
    if (scope.over || pool.isClosed) return;
    const bound = { clock, limitMs, cancels, slots: pool.slots };
    const connection = await openConnection(endpoint.connector, bound);
    if (pool.isClosed) return connection.destroy();
    // After an answer to a later login, this one is no news, and may lead to a former primary.
    if (endpoint.measuresConnectAt < askedAt) return pool.closer.close(connection);
    noteConnect(client, endpoint, askedAt);
    pool.adopt(connection, askedAt);
  } catch {
    // The probes report what is wrong.
  }
}

/** How long a probe may take to connect: name, socket, TLS and login. At least `leastMs`. */
export function connectPatienceMs(
  { settings }: HealthClient,
  { pool }: HealthEndpoint,
  leastMs: number,
): number {
  return connectLimitMs(pool.counts, leastMs, settings.pool.connectTimeoutMs);
}
