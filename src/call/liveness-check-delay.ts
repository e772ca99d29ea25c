/**
 * Liveness check: how long a statement may go without an answer before its endpoint is probed. With one fixed delay, a
 * frozen server would hold up every reader for that long; a text that always took a millisecond is checked after 100.
 *
 * @module
 */

import { ENOUGH } from "../time/pace.ts";
import type { Lease } from "../pool/lease.ts";
import type { CallClient, Operation } from "./state.ts";
import type { HealthEndpoint } from "../health/state.ts";

/** A statement is checked when it takes this many times as long as its text usually does … */
const FACTOR = 20;
/** … but not before this: pauses of a garbage collector or a checkpoint take as long. */
const LEAST_MS = 100;

/** The longest time between two checks where a lost connection can be recognised (our choice). */
const MOST_MS = 5_000;

/** The time until the first check of this statement: shorter if its text is known to be fast. */
export function livenessCheckDelayMs(client: CallClient, { plan: { pace } }: Operation): number {
  const { doubtAfterMs: most } = client.settings.probe;
  if (pace.samples < ENOUGH) return most;
  // A whole number: V8 allocates memory for each other one that is stored in an object.
  return Math.min(most, Math.max(LEAST_MS, Math.ceil(FACTOR * pace.usual)));
}

/** The time until the next check, after one that came `lastMs` after the one before. */
export function nextLivenessCheckMs(lastMs: number, lease: Lease | undefined): number {
  const nextMs = 2 * lastMs;
  if (lease?.connection.backend === undefined) return nextMs;
  return Math.min(nextMs, Math.max(MOST_MS, lastMs));
}

/**
 * Whether the endpoint answered another call within the delay of a check: then it is alive, and needs no probe. Without
 * this, every slow statement of a busy server would cause probes.
 */
export function answeredRecently(
  client: CallClient,
  endpoint: HealthEndpoint,
  operation: Operation,
  now: number,
): boolean {
  return now - endpoint.answeredAt < livenessCheckDelayMs(client, operation);
}

/**
 * For how long the result of one check holds for all statements of a pool: a third of the time in which none began or was
 * answered, as behind a lock. With all connections in use each check costs a login.
 */
export function sharedCheckMs(endpoint: HealthEndpoint, { scope }: Operation, now: number): number {
  const { leases, permits } = scope.poolOf(endpoint);
  if (permits.inUse < permits.allowed) return 0;
  let movedAt = endpoint.answeredAt;
  for (const { heldAt } of leases) movedAt = Math.max(movedAt, heldAt);
  return Math.min((now - movedAt) / 3, 0.8 * MOST_MS);
}
