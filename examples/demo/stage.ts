/**
 * The cluster behind the demo's dashboard, with automatic failover.
 *
 * @module
 */

import { postgres } from "../../adapters/connectors/postgres/mod.ts";
import { memoryStore } from "../../adapters/stores/memory/mod.ts";
import { createHoldfast, type Holdfast } from "../../mod.ts";
import {
  type Cluster,
  type ClusterNode,
  failoverGrants,
  startCluster,
  until,
} from "../../test/support/cluster/mod.ts";
import { SCHEMA } from "./load.ts";

/** A cluster and a client that is connected to it. */
export interface Stage extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly db: Holdfast;
  readonly nodeOf: (id: string | undefined) => ClusterNode;
  /** Restarts a killed server. Unless it is still the primary, it rejoins as a replica of the current primary. */
  readonly bringBack: (node: ClusterNode) => Promise<void>;
}

/** The servers are not named after their roles, because a failover changes the roles. */
const NAMES = ["north", "south", "west"];

/** After this time no failover is expected any more: a dashboard user may have removed a replica that it needs. */
const FAILOVER_MS = 5_000;

/** Starts the cluster, and creates the client and the tables. */
export async function buildStage(): Promise<Stage> {
  const cluster = await startCluster({ names: NAMES, synchronous: true, grants: failoverGrants() });
  const nodeOf = (id: string | undefined): ClusterNode => {
    if (id === undefined) {
      throw new Error("The client has no primary. Was it removed on the dashboard?");
    }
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
      // In production, an operator or the provider's API would rebuild the old primary as a replica.
      demote: (from, { to }) => cluster.rejoin(nodeOf(from), nodeOf(to)),
    },
    probe: { intervalMs: 1_000 },
    store: memoryStore(),
  });
  const end = async (): Promise<void> => {
    // Stop the servers first, because `close()` would wait for a frozen server.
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
      // A primary that is started during its failover would come back as a second primary.
      await until(() => (db.stats().primary ?? node.name) !== node.name, {
        what: "a failover",
        timeoutMs: FAILOVER_MS,
      }).catch(() => {});
      const primary = nodeOf(db.stats().primary);
      // A former primary may have unreplicated writes, so the server rejoins from a fresh copy.
      if (primary !== node) await cluster.rejoin(node, primary);
      else await node.start();
    },
    [Symbol.asyncDispose]: end,
  };
}
