/**
 * A store that keeps the shared state in memory, for several clients in one process.
 *
 * @module
 */

import type { Cluster } from "../../../src/sharing/rules/state.ts";
import { emptyCluster, stepSharedState } from "../../../src/sharing/rules/step.ts";
import { CLUSTER_DEFAULTS } from "../../../src/model/cluster-rules.ts";
import type { Clock } from "../../../src/ports/runtime.ts";
import type { LeasingStore, StoreTerms } from "../../../src/ports/store.ts";
import {
  claimOperation,
  commandOperation,
  type StoreOperation,
  syncOperation,
} from "../cell/store-operation.ts";
import { throwIfAborted } from "../cell/abortable.ts";
import { createLeases } from "./leases.ts";
import { randomRatio, randomUuid } from "../../shared/runtimes/prerender.ts";

/** The options of `memoryStore()`. */
export interface MemoryStoreOptions {
  /** Monotonic milliseconds. @default {performance} */
  readonly clock?: Pick<Clock, "now">;
}

/** The store's name in error messages. */
const NAME = "memory";

/**
 * Creates an in-memory store, for several clients in one process and for tests. Other processes cannot see its state,
 * which is lost when the process exits. Results are deep copies.
 *
 * Calls reject with a `StoreError` if a report, claim, command or lease request is invalid, or if the signal has fired.
 */
export function memoryStore({ clock = performance }: MemoryStoreOptions = {}): LeasingStore {
  // Created at the first call: the state needs a random id, and Workers forbid random values at module scope.
  let cluster: Cluster | undefined;

  const method = <I, T>(operationFor: (input: I) => StoreOperation<T>) =>
  async (
    input: I,
    { rules = CLUSTER_DEFAULTS, random = randomRatio(), signal }: Partial<StoreTerms> = {},
  ): Promise<T> => {
    throwIfAborted(NAME, signal);
    const { event, answer } = operationFor(input);
    const now = clock.now();
    const before = cluster ?? emptyCluster(randomUuid());
    cluster = stepSharedState(before, event, now, { random, rules });
    return structuredClone(answer(cluster, before, { now, rules }));
  };

  return {
    name: NAME,
    consistency: "strong",
    sync: method(syncOperation),
    claim: method(claimOperation),
    command: method(commandOperation),
    ...createLeases(clock),
  };
}
