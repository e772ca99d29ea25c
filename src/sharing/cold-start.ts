/**
 * Cold start: the first calls of a new process or isolate wait a moment for the shared state. A
 * call to an endpoint that others know to be down would cost far more.
 *
 * The wait ends `sharing.coldWaitMs` after the first call. So a slow store delays calls once in the
 * life of an isolate, and a store that fails delays none.
 *
 * In Workers a new isolate that awaits a promise of another request may wait for ever. So a call
 * polls the data under a timer of its own.
 *
 * @module
 */

import { syncWithCall } from "./sync-schedule.ts";
import { isFresh } from "./shared-state.ts";
import type { SharedState, SharingClient, SharingOperation } from "./state.ts";
import { wait } from "../async/wait.ts";

/** The polling interval. No call awaits the promise of another request, which may never settle. */
const POLL_MS = 2;

/**
 * Whether calls still wait for the shared state. Nearly always two comparisons. A client that had no call for a while is cold too: its state may be outdated, also by a failover.
 */
export function isColdStart({ sharedState }: SharingClient, now: number): boolean {
  if (sharedState === undefined) return false;
  const { cached, circuit } = sharedState;
  if (cached !== undefined && isFresh(sharedState, now)) return false;
  // Calls do not wait for a store that has failed.
  if (circuit.phase !== "closed" || circuit.failures > 0) return false;
  return sharedState.coldFor !== lastSnapshotAt(sharedState) || now < sharedState.coldUntil;
}

/** Waits until the shared state has arrived, or the time is over. */
export async function awaitSharedState(
  client: SharingClient,
  operation: SharingOperation,
): Promise<void> {
  const { sharedState } = client;
  const { clock } = client.runtime;
  if (sharedState === undefined) return;
  if (sharedState.coldFor !== lastSnapshotAt(sharedState)) {
    sharedState.coldFor = lastSnapshotAt(sharedState);
    sharedState.coldUntil = operation.now + client.settings.sharing.coldWaitMs;
    sharedState.dueAt = Math.min(sharedState.dueAt, operation.now);
  }
  syncWithCall(operation.scope, operation.now);
  while (isColdStart(client, clock.now()) && clock.now() < operation.deadlineAt) {
    if ((await wait(operation.scope, operation.signal, POLL_MS)) !== "late") break;
  }
  operation.now = clock.now();
}

/** When the last snapshot arrived. */
function lastSnapshotAt({ cached }: SharedState): number {
  return cached?.takenAt ?? -Infinity;
}
