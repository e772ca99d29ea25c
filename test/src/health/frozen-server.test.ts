/** A real server is frozen until holdfast has found it down. All work that was running goes on. */

import { expect, test } from "vitest";
import { copyFrom } from "../../../adapters/integrations/copy/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../mod.ts";
import { startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

test.skipIf(whyNoCluster())(
  "a read, a batch, a transaction, a reservation, a stream and a COPY outlast a stall",
  async ({ onTestFinished }) => {
    const cluster = await startCluster({ replicas: 0 });
    onTestFinished(() => cluster.stop());
    const { primary } = cluster;
    const connector = postgres({ url: primary.url() });
    await using db = createHoldfast({ endpoints: [{ id: "a", connector }], alerts: false });
    await db.execute("create table t as select 1 as n");
    await using locker = await db.reserve();
    await locker.execute("begin");
    await locker.execute("lock table t");
    const read = "select n from t";
    const work = Promise.allSettled([
      db.query(read),
      db.batch([read, "insert into t values (2)"]),
      db.transaction((tx) => tx.query("select 1").then(() => tx.query(read))),
      (async () => {
        for await (const row of db.stream(read)) expect(row).toHaveProperty("n");
      })(),
      copyFrom(db, "copy t from stdin", ["3\n"]),
    ]);
    const waiting = () => primary.query("select pid from pg_locks where not granted order by 1");
    await until(async () => (await waiting()).length === 5, { what: "five waits for the lock" });
    const before = await waiting();
    primary.freeze();
    const reserved = locker.query(read);
    await until(() => db.stats().endpoints[0]?.health === "down", {
      what: "the fall",
      timeoutMs: 20_000,
    })
      .finally(() => primary.thaw());
    await reserved;
    expect(await waiting()).toEqual(before);
    await locker.execute("commit");
    expect((await work).filter(({ status }) => status === "rejected")).toEqual([]);
    expect(db.stats().endpoints[0]).toMatchObject({
      health: "alive",
      circuit: "closed",
      failed: 0,
    });
  },
  60_000,
);
