/**
 * Broadcast of a command: the store passes on what no process can learn from the databases, such as
 * an operator's isolation of an endpoint or a change of the primary.
 *
 * @module
 */

import type { Command, Snapshot } from "../model/shared-state.ts";
import type { StrongStore } from "../ports/store.ts";
import { isStrong } from "./shared-state.ts";
import type { SharedState, SharingClient } from "./state.ts";
import { ask, receiveSnapshot } from "./sync.ts";

/**
 * The shared state where the store has strong consistency: only such a store reaches every process
 * with a command.
 */
export interface StrongShare extends SharedState {
  readonly store: Omit<StrongStore, "claim">;
}

/** `undefined`: there is no store, or one that cannot broadcast. */
export function strongShareOf({ sharedState }: SharingClient): StrongShare | undefined {
  return sharedState && isStrong(sharedState.store) ? sharedState as StrongShare : undefined;
}

/**
 * Sends the command to every process by the store, and applies the answer here at once. Rejects
 * with the store's own error.
 */
export async function broadcast(
  client: SharingClient,
  share: StrongShare,
  command: Command,
  limitMs?: number,
): Promise<Snapshot> {
  const snapshot = await ask(client, (terms) => share.store.command(command, terms), limitMs);
  receiveSnapshot(client, share, snapshot);
  return snapshot;
}

/**
 * As `broadcast`, but never rejects: an event reports the loss of the store, and this process goes
 * on.
 */
export async function publish(client: SharingClient, command: Command): Promise<void> {
  const share = strongShareOf(client);
  if (!share) return;
  try {
    await broadcast(client, share, command);
  } catch {
    // The roles that this process knows go with its next report.
    share.dueAt = Math.min(share.dueAt, client.runtime.clock.now());
  }
}
