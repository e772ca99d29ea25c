/**
 * What the tests of query builders stand on: a primary, a replica that is 50 ms behind, and a holdfast over both.
 */

import { afterAll, beforeAll } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast, type HoldfastOptions } from "../../../mod.ts";
import { type Cluster, startCluster } from "./mod.ts";

/** The cluster, once `beforeAll` has run. */
export interface LaggingGround {
  readonly cluster: Cluster;
  /** A holdfast that reads from the replica. */
  holdfast(options?: Partial<HoldfastOptions>): Holdfast;
}

/** Sets it up for a file; `tables` are there before the first test. */
export function laggingGround(tables: readonly string[], replicas: number = 1): LaggingGround {
  let cluster: Cluster | undefined;
  const there = (): Cluster => {
    if (cluster === undefined) throw new Error("beforeAll has not run");
    return cluster;
  };
  beforeAll(async () => {
    cluster = await startCluster({ replicas, settings: { recovery_min_apply_delay: "50ms" } });
    for (const table of tables) await cluster.primary.query(table);
    await cluster.waitCaughtUp();
  });
  afterAll(() => cluster?.stop());
  return {
    get cluster() {
      return there();
    },
    holdfast: (options) =>
      createHoldfast({
        endpoints: there().nodes.map((node) => ({
          id: node.name,
          connector: postgres(node.url()),
        })),
        readPreference: "secondaryPreferred",
        ...options,
      }),
  };
}
