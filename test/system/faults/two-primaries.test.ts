/** What real servers tell an ordinary role is enough for a new client to choose between two primaries. */

import { describe, expect, test } from "vitest";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import {
  type ClusterNode,
  failoverGrants,
  startCluster,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const INSERT = "insert into t default values";

async function pair(grants: readonly string[] = []) {
  const cluster = await startCluster({ replicas: 1, grants });
  // A base backup, unlike the first copy, has no statistics.
  await cluster.rejoin(cluster.replicas[0] as ClusterNode, cluster.primary);
  await cluster.primary.query(`create table t (id int); ${INSERT}`);
  await cluster.waitCaughtUp();
  const [a, b] = cluster.nodes as [ClusterNode, ClusterNode];
  return { a, b, [Symbol.asyncDispose]: () => cluster.stop() };
}

function commit(node: ClusterNode, count: number) {
  return node.query(`do $$ begin for i in 1..${count} loop ${INSERT}; commit; end loop; end $$`);
}

async function firstWrite({ a, b }: Record<"a" | "b", ClusterNode>, options = {}) {
  await using db = connect([a.url(), b.url()], options);
  return (await db.query(INSERT)).servedBy;
}

describe.skipIf(whyNoCluster())("a new client", { timeout: 60_000 }, () => {
  test("stays with a primary that has gone on taking writes, also after the copy's restart", async () => {
    await using s = await pair();
    await s.b.promote();
    await commit(s.a, 1);
    expect(await firstWrite(s)).toBe("db1");
    await s.b.stop();
    await s.b.start({ as: "primary" });
    expect(await firstWrite(s)).toBe("db1");
  });

  test("leaves a primary that was frozen at the promotion", async () => {
    await using s = await pair();
    s.a.freeze();
    await s.b.promote();
    await commit(s.b, 1);
    // Until the server has counted the row, that commit could be housekeeping, and writes are refused.
    await expect.poll(
      () =>
        s.b.query(
          "select from pg_stat_database where datname = current_database() and tup_inserted > 0",
        ),
      { timeout: 30_000 },
    ).toHaveLength(1);
    s.a.thaw();
    expect(await firstWrite(s)).toBe("db2");
  });

  test.each([["db1", "db2", false], ["db2", "db1", false], ["db1", "db2", true], [
    "db2",
    "db1",
    true,
  ]])(
    "refuses while both have taken writes, until failover(%s, %s); with grants: %s",
    async (from, to, hasGrants) => {
      await using s = await pair(hasGrants ? failoverGrants() : []);
      await s.b.promote();
      await commit(s.a, 50);
      await commit(s.b, 200);
      const options = { store: memoryStore() };
      await expect(firstWrite(s, options)).rejects.toThrow(`db.failover("${from}", "${to}")`);
      await using operator = connect([s.a.url(), s.b.url()], options);
      await operator.failover(from, to);
      expect(await firstWrite(s, options)).toBe(to);
    },
  );

  test("goes to another cluster for a database's lasting read-only mode, and not for a role's", async () => {
    await using blue = await startCluster({ replicas: 0 });
    await using green = await startCluster({ replicas: 0 });
    const s = { a: blue.primary, b: green.primary };
    for (const node of [s.a, s.b]) await node.query("create table t (id int)");
    await s.a.query("alter role ordinary set default_transaction_read_only = on");
    await expect(firstWrite(s)).rejects.toMatchObject({ sqlState: "25006" });
    await s.a.query("alter role ordinary reset all");
    await using open = connect([s.a.url(), s.b.url()], { pool: { min: 1 } });
    await open.query(INSERT);
    await s.a.query("alter database postgres set default_transaction_read_only = on");
    await s.a.query("checkpoint");
    expect(await firstWrite(s)).toBe("db2");
    expect(await firstWrite(s, { buffer: { windowMs: 0 } })).toBe("db2");
    // Open sessions keep the setting of their login.
    await open.discover();
    expect((await open.query(INSERT)).servedBy).toBe("db2");
    // The first cluster lacks that write, so it does not get the role back.
    await s.a.query("begin read write; alter database postgres reset all; commit");
    await open.discover();
    expect((await open.query(INSERT)).servedBy).toBe("db2");
  });
});
