/** What a server's report leaves out, so that housekeeping chooses no primary. */

import { expect, onTestFinished, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { type ClusterNode, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

test.skipIf(whyNoCluster())(
  "ANALYZE and other databases are no writes, and an archiver is no follower",
  async () => {
    const cluster = await startCluster({ replicas: 1 });
    onTestFinished(() => cluster.stop());
    const [primary, copy] = cluster.nodes as [ClusterNode, ClusterNode];
    const inspect = async (node: ClusterNode) => {
      const connection = await postgres(node.url()).connect({ timeoutMs: 10_000 });
      return await connection.inspect().finally(() => connection.destroy());
    };
    const eventually = { timeout: 30_000 };
    await primary.migrate(
      "create table t as select repeat(md5(n::text), 20) from generate_series(1, 500) n",
    );
    await cluster.waitCaughtUp();

    expect(await inspect(primary)).toMatchObject({ followers: 1 });
    const [setting] = await copy.query<{ text: string }>(
      "select quote_literal(current_setting('primary_conninfo') || ' application_name=pg_receivewal') as text",
    );
    await copy.query(`alter system set primary_conninfo = ${setting?.text}`);
    await copy.query("select pg_reload_conf()");
    await expect.poll(
      () => primary.query("select application_name from pg_stat_replication"),
      eventually,
    )
      .toEqual([{ application_name: "pg_receivewal" }]);
    expect(await inspect(primary)).toMatchObject({ followers: 0 });

    await copy.promote();
    // It was copied from a stopped primary, with that one's counters.
    await copy.query("select pg_stat_reset()");
    await copy.query("create table heartbeat as select 1", [], { database: "template1" });
    await copy.query("vacuum analyze");
    const counted =
      "select from pg_stat_database where datname = current_database() and tup_inserted > 0";
    await expect.poll(() => copy.query(counted), eventually).toHaveLength(1);
    expect(await inspect(copy)).toMatchObject({ hasWritten: false });
    await copy.query("insert into t values ('')");
    await expect.poll(() => inspect(copy), eventually).toMatchObject({ hasWritten: true });
  },
);
