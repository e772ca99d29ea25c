import { afterAll, beforeAll } from "vitest";
import { type Cluster, startCluster } from "../../../support/cluster/mod.ts";

/** Sets up, for a file, a table `orders` and a replica that replays nothing more. Returns the primary's URL and its. */
export function pausedReplica(): () => string[] {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query("create table orders (id int)");
    await cluster.waitCaughtUp();
    await cluster.replicas[0]?.query("select pg_wal_replay_pause()");
  });
  afterAll(() => cluster?.stop());
  return () => cluster.nodes.map((node) => node.url());
}
