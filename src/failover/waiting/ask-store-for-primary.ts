/**
 * Primary discovery through the shared store. A store that probes the endpoints itself, as a Durable Object does, also fails
 * over, and knows the new primary first. A waiting isolate asks the store instead of the replicas: each probe of a replica
 * would be a new connection to a server that is being promoted.
 *
 * @module
 */

import { isSyncing } from "../../sharing/shared-state.ts";
import type { SharedState } from "../../sharing/state.ts";
import type { FailoverClient } from "../state.ts";
import { SILENCE_MS } from "../../topology/rules/silence-limits.ts";
import { ROUND_MS } from "../../health/rules/probe-schedule.ts";

/** Between two requests to the store, where there are few isolates: a quarter of a search round's pause (our choice). */
const PAUSE_MS = ROUND_MS / 4;
/** Most failovers are over by then. If not, the store may have no connection to the database. */
const LASTS_MS = 2_000;

/** The store to ask for the new primary; `undefined`: the endpoints are to be probed instead. */
export function storeToAsk(client: FailoverClient, now: number): SharedState | undefined {
  const { sharedState, waitQueue, requestWatchdog, settings: { recovery } } = client;
  // With background timers the client syncs regularly, and probes have idle connections.
  if (!requestWatchdog || recovery.failover !== "automatic") return undefined;
  if (sharedState?.cached?.probes !== true || sharedState.circuit.phase !== "closed") {
    return undefined;
  }
  // Not `searchingSince`: each call that begins to wait sets that anew.
  const since = waitQueue.buffer.phase === "idle" ? now : waitQueue.buffer.since;
  const isInTime = now - since < LASTS_MS &&
    now - Math.max(since, sharedState.answeredAt) < SILENCE_MS.store;
  // A large fleet would overload the store: there each isolate probes the endpoints, as without a store.
  return isInTime && sharedState.cached.spreadMs <= ROUND_MS ? sharedState : undefined;
}

/** Whether the next request to the store is due. */
export function isToBeAsked(
  client: FailoverClient,
  sharedState: SharedState,
  now: number,
): boolean {
  const pauseMs = Math.max(PAUSE_MS, sharedState.cached?.spreadMs ?? 0);
  return now - sharedState.syncedAt >= pauseMs && !isSyncing(client, sharedState, now);
}
