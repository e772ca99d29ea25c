/**
 * A failover by hand, in the right order: for runs in which the clients only follow.
 */

import { until } from "../../support/cluster/mod.ts";
import type { Post, Ring } from "./ring.ts";

/** Cuts the standbys off, promotes the one that has most, and points the other at it. */
export async function failOver(ring: Ring): Promise<Post> {
  const { cluster, posts } = ring;
  const standbys = posts.filter(({ node }) => node.running);
  for (const { node } of standbys) {
    await node.query("alter system set primary_conninfo = ''");
    await node.query("select pg_reload_conf()");
  }
  const best = ring.post((await cluster.mostAdvanced(standbys.map(({ node }) => node))).name);
  const others = standbys.filter((post) => post !== best);
  const names = posts.filter((post) => post !== best).map(({ node }) => node.name);
  const quorum = `'ANY 1 (${names.join(", ")})'`;
  await best.node.query(`alter system set synchronous_standby_names = ${quorum}`);
  await best.node.query("select pg_reload_conf()");
  await best.node.promote();
  for (const other of others) await ring.repoint(other, best);
  await until(async () => (await ring.primary())?.post === best, { what: "the new primary" });
  return best;
}
