/** A read after the write of another configured pool, while the primary is down. */

import { describe, expect, onTestFinished, test } from "vitest";
import pg from "../../../../adapters/integrations/pg/mod.ts";
import { startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { FROM_REPLICA, valueOf } from "./ground.ts";

const READ = "select count(*)::int from notes";

describe.skipIf(whyNoCluster())("without a primary, after another pool's write", () => {
  async function start() {
    const cluster = await startCluster({ replicas: 1 });
    onTestFinished(() => cluster.stop());
    await cluster.primary.migrate("create table notes (id int)");
    await cluster.waitCaughtUp();
    const connectionString = cluster.primary.url();
    const holdfast = { replicas: cluster.replicas.map((node) => node.url()), ...FROM_REPLICA };
    const open = (): pg.Pool => {
      const pool = new pg.Pool({ connectionString, holdfast, query_timeout: 5_000 });
      onTestFinished(() => pool.end());
      return pool;
    };
    const write = async (hasReplicas: boolean): Promise<void> => {
      const pool = new pg.Pool({ connectionString, ...(hasReplicas && { holdfast }) });
      await pool.query("insert into notes values (1)");
      await pool.end();
    };
    const reader = open();
    await reader.query(READ);
    return { cluster, open, write, reader };
  }

  test.each([true, false])(
    "a replica that has it serves reads (writer has replicas: %s)",
    async (has) => {
      const { cluster, open, write, reader } = await start();
      await write(has);
      await cluster.primary.stop();
      for (const pool of [reader, reader, open()]) expect(await valueOf(pool, READ)).toBe(1);
    },
  );

  test("a replica that has only an earlier write serves none", async () => {
    const { cluster, write, reader } = await start();
    await write(true);
    await cluster.waitCaughtUp();
    await cluster.replicas[0]?.query("select pg_wal_replay_pause()");
    await write(true);
    await cluster.primary.stop();
    await expect(reader.query(READ)).rejects.toThrow(/timeout|endpoint|primary/);
  });
});
