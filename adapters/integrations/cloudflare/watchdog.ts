/**
 * The handler of a Worker's cron trigger.
 *
 * @module
 */

import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import type { DurableObjectStore } from "../../stores/durable-object/mod.ts";

/** Whether the store was created by `durableObject()`. */
export function isDurableObject(store: HoldfastOptions["store"]): store is DurableObjectStore {
  return store?.name === "durable-object" && "wake" in store;
}

/**
 * If the store is a Durable Object, restores the alarm that drives its health checks, in case the alarm was lost.
 * Otherwise runs the client's due background tasks with `db.tick()`. Never rejects.
 */
export async function wakeOrTick(
  options: () => HoldfastOptions,
  db: () => Holdfast,
): Promise<void> {
  try {
    const { store } = options();
    if (isDurableObject(store)) await store.wake();
    else await db().tick();
  } catch {
    // Errors are ignored here: ordinary requests already report invalid options and an unreachable Durable Object.
  }
}
