/**
 * The cluster that the dashboard is shown on: whoever dies, somebody else takes over by itself.
 *
 * @module
 */

import { postgres } from "../../adapters/postgres/mod.ts";
import { memoryStore } from "../../adapters/stores/memory/mod.ts";
import { createHoldfast, type Holdfast } from "../../mod.ts";
import {
  type Cluster,
  type ClusterNode,
  failoverGrants,
  startCluster,
} from "../../test/cluster/mod.ts";
import { SCHEMA } from "./load.ts";

/** Servers, and a holdfast over them. */
export interface Stage extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly db: Holdfast;
  readonly nodeOf: (id: string | undefined) => ClusterNode;
  /** Brings a dead server back as a replica of whoever is the primary now. */
  readonly bringBack: (node: ClusterNode) => Promise<void>;
}

/** Not named after what they are: that changes. */
const NAMES = ["north", "south", "west"];

/** Builds it, tables included. */
export async function buildStage(): Promise<Stage> {
  const cluster = await startCluster({ names: NAMES, synchronous: true, grants: failoverGrants() });
  const nodeOf = (id: string | undefined): ClusterNode => {
    const node = cluster.nodes.find(({ name }) => name === id);
    if (node === undefined) throw new Error(`There is no server ${id}`);
    return node;
  };
  const db = createHoldfast({
    endpoints: cluster.nodes.map((node) => ({
      id: node.name,
      role: node === cluster.primary ? "primary" : "replica",
      connector: postgres(node.url()),
    })),
    readPreference: "secondaryPreferred",
    recovery: {
      failover: "automatic",
      synchronous: 1,
      // What an operator would do, or a provider's interface.
      demote: (from, { to }) => cluster.rejoin(nodeOf(from), nodeOf(to)),
    },
    probe: { intervalMs: 1_000 },
    store: memoryStore(),
  });
  const end = async (): Promise<void> => {
    // First the servers: closing says goodbye to each, and waits for one that is frozen.
    await cluster.stop();
    await db.close();
  };
  try {
    for (const statement of SCHEMA) await db.query(statement);
    await cluster.waitCaughtUp();
  } catch (error) {
    await end();
    throw error;
  }
  return {
    cluster,
    db,
    nodeOf,
    async bringBack(node) {
      const primary = nodeOf(db.stats().primary);
      // One that was the primary may have written what the others never got.
      if (primary !== node) await cluster.rejoin(node, primary);
      else await node.start();
    },
    [Symbol.asyncDispose]: end,
  };
}
