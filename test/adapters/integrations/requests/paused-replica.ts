import { afterAll, beforeAll } from "vitest";
import { type Cluster, startCluster, until } from "../../../support/cluster/mod.ts";

/**
 * Sets up, for a file, a table `orders` and a replica that replays nothing more. Returns the primary's URL and its.
 * The primary runs `before` before the pause, and `after` after it.
 */
export function pausedReplica(
  { before = "", after = "" }: { readonly before?: string; readonly after?: string } = {},
): () => string[] {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1 });
    await cluster.primary.query(`create table orders (id int); ${before}`);
    await cluster.waitCaughtUp();
    await cluster.replicas[0]?.query("select pg_wal_replay_pause()");
    if (after === "") return;
    const paused = "select where pg_get_wal_replay_pause_state() = 'paused'";
    await until(async () => (await cluster.replicas[0]?.query(paused))?.length === 1, {
      what: "the pause",
    });
    await cluster.primary.query(after);
  });
  afterAll(() => cluster?.stop());
  return () => cluster.nodes.map((node) => node.url());
}
