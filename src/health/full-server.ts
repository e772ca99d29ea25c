/**
 * Handles a server that has no connections left: this process closes some of its own, so that each
 * process gets a share.
 *
 * A refused login reports it. A pool at its limit does not log in, so while callers wait there it
 * tries from time to time.
 *
 * @module
 */

import { lowerLimit } from "./adaptive-concurrency.ts";
import type { HealthClient, HealthEndpoint } from "./state.ts";
import { backoffMs } from "../time/backoff.ts";
import { requestCheck } from "./probes/requests.ts";
import { takeFullReport } from "../pool/pool-counts.ts";

/**
 * The time between two tries at a full server: within seconds each process is to have a share
 * (our choice).
 */
const TRY_MS = 2_000;
/** While there is room, each try comes twice as late as the one before, up to this (our choice). */
const MOST_TRY_MS = 60_000;
/**
 * For this long after a refusal, idle connections above the limit are closed; later they may stay
 * idle (our choice).
 */
const CROWDED_MS = 10_000;

/**
 * Checks an endpoint's connections whenever a window of its limit closes: without calls there is
 * nothing to share.
 */
export function watchFullServer(client: HealthClient, endpoint: HealthEndpoint): void {
  // Where I/O belongs to a request, no connection outlives it.
  if (!client.runtime.persistentIO || endpoint.connector.transport !== "socket") return;
  let tryAt = 0;
  let tries = 0;
  let crowdedUntil = 0;
  endpoint.serviceTimes.onWindow = (now) => {
    const { pool } = endpoint;
    if (takeFullReport(pool.counts)) {
      tries = 0;
      crowdedUntil = now + CROWDED_MS;
      if (pool.size > 1) lowerLimit(client, endpoint, pool.size);
    }
    if (now < crowdedUntil) closeSpare(endpoint);
    const { waiting, allowed } = pool.permits;
    if (waiting === 0 || pool.size < Math.max(2, allowed) || now < tryAt) return;
    const backoff = { firstMs: TRY_MS, maxMs: MOST_TRY_MS, jitterRatio: 0.1 };
    tries++;
    tryAt = now + backoffMs(tries, pool.offset, backoff);
    // With all connections in use, a probe opens one of its own.
    client.scope.keep(requestCheck(client.scope, endpoint));
  };
}

function closeSpare({ pool }: HealthEndpoint): void {
  while (pool.size > pool.permits.allowed) {
    const lease = pool.lend();
    if (!lease) return;
    pool.left(lease, "idle");
  }
}
