import { PgBoss } from "pg-boss";
import { expect, test } from "vitest";
import { until } from "../../../../support/cluster/mod.ts";
import { isWithoutServers, POOLS } from "./pools.ts";

test.skipIf(isWithoutServers).each(POOLS)("pg-boss works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  const boss = new PgBoss({
    db: { executeSql: (text, values) => pool.query(text, values) },
  });
  const errors: unknown[] = [];
  boss.on("error", (error) => errors.push(error));
  await boss.start();
  const queue = "readme-queue";
  await boss.createQueue(queue);

  const id = await boss.send(queue, { arg1: "read me" });
  const received: unknown[] = [];
  await boss.work(queue, async ([job]) => {
    received.push(job);
  });
  await until(() => received.length > 0, { what: "the job to be done" });
  expect(received).toMatchObject([{ id, data: { arg1: "read me" } }]);
  await boss.stop();
  expect(errors).toEqual([]);

  // Its functions run dynamic SQL, so the clients that called them stay on the primary.
  const read = () => pool.query("select version from pgboss.version");
  await readByReplica("from pgboss.version", () => Promise.all(Array.from({ length: 10 }, read)));
});
