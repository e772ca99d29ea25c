/**
 * Callers who only follow: somebody else promotes a replica of a real cluster half a second after its primary was
 * killed, and nobody sees an error.
 */

import { expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../src/entries/create-holdfast.ts";
import type { HoldfastEvent } from "../../../src/model/event.ts";
import { startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const CALLERS = 50;

test.skipIf(missing)(
  "50 callers with 5 s timeouts wait through an external failover, and each write runs once",
  { timeout: 120_000 },
  async () => {
    const cluster = await startCluster({ database: "app" });
    const [b, c] = cluster.replicas;
    if (b === undefined || c === undefined) throw new Error("There are two replicas");
    const told: HoldfastEvent[] = [];
    const db = createHoldfast({
      endpoints: [
        { id: "a", role: "primary", connector: postgres(cluster.primary.url()) },
        { id: "b", role: "replica", connector: postgres(b.url()) },
        { id: "c", role: "replica", connector: postgres(c.url()) },
      ],
      execution: { timeout: { queryMs: 5_000, transactionMs: 5_000 } },
      observer: (event) => {
        if (event.type === "buffer") told.push(event);
      },
    });
    let goesOn = true;
    try {
      await db.execute("create table t (id int, n int, primary key (id, n))");
      await cluster.waitCaughtUp();
      const insert = "insert into t values (?, ?)";
      // Their statements are under way when it dies: they may run twice.
      const busy = Array.from({ length: 10 }, async (_, id) => {
        for (let n = 0; goesOn; n++) {
          const again = `${insert} on conflict do nothing`;
          await db.query(again, [1_000 + id, n], { idempotent: true });
        }
      });
      await db.query("select pg_sleep(0.05)");
      await cluster.primary.kill();
      const killedAt = performance.now();
      // A write on a connection whose end has not been read yet would be ambiguous.
      await until(() => {
        const { buffer, endpoints: [a] } = db.stats();
        return buffer.waiting === busy.length && a?.pool.idle === 0 && a.pool.inUse === 0;
      }, { what: "no connection to be left" });
      const writes = Array.from({ length: CALLERS }, async (_, id) => {
        if (id % 2 === 0) return (await db.query(insert, [id, 0])).servedBy;
        return await db.transaction(async (tx) => (await tx.query(insert, [id, 0])).servedBy);
      });
      const all = CALLERS + busy.length;
      await until(() => db.stats().buffer.waiting === all, { what: "everybody waits" });
      await until(() => performance.now() - killedAt > 500, { what: "half a second" });
      await b.promote();
      expect(new Set(await Promise.all(writes))).toEqual(new Set(["b"]));
      console.log(
        `the last was acknowledged ${Math.round(performance.now() - killedAt)} ms after the kill`,
      );
      goesOn = false;
      await Promise.all(busy);
      const { rows } = await db.query("select id from t where id < 1000 order by id");
      expect(rows.map(({ id }) => id)).toEqual(Array.from({ length: CALLERS }, (_, id) => id));
      expect(told.map((event) => event.type === "buffer" && event.phase)).toEqual([
        "begun",
        "ended",
      ]);
      console.log(told.at(-1));
    } finally {
      goesOn = false;
      await db.close();
      await cluster.stop();
    }
  },
);
