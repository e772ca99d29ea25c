import QueryStream from "pg-query-stream";
import { expect, test } from "vitest";
import { isWithoutServers, POOLS } from "./pools.ts";

test.skipIf(isWithoutServers).each(POOLS)("pg-query-stream works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  await pool.query("create table things (num int)");
  await pool.query("insert into things select generate_series(1, 1000)");
  const sum = async (): Promise<number> => {
    const client = await pool.connect();
    const text = "select * from things where num > $1";
    let total = 0;
    for await (const { num } of client.query(new QueryStream(text, [0]))) total += num;
    client.release();
    return total;
  };
  expect(await sum()).toBe(500_500);
  await readByReplica("select count(*)", () => pool.query("select count(*) from things"));
});
