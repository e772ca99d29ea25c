import Cursor from "pg-cursor";
import { expect, test } from "vitest";
import { isWithoutServers, POOLS } from "./pools.ts";

test.skipIf(isWithoutServers).each(POOLS)("pg-cursor works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  await pool.query("create table things as select generate_series(1, 250) as num");
  const client = await pool.connect();
  const cursor = client.query(new Cursor("select * from things where num > $1", [50]));
  expect(await cursor.read(100)).toHaveLength(100);
  expect((await cursor.read(100)).at(-1)).toEqual({ num: 250 });
  expect(await cursor.read(100)).toEqual([]);
  await cursor.close();

  const early = client.query(new Cursor("select * from things"));
  expect(await early.read(1)).toEqual([{ num: 1 }]);
  await early.close();
  expect((await client.query("select count(*) from things")).rows).toEqual([{ count: "250" }]);
  const wrong = client.query(new Cursor("select * from nothing"));
  await expect(wrong.read(1)).rejects.toMatchObject({ code: "42P01" });
  client.release();

  await readByReplica("select count(*)", () => pool.query("select count(*) from things"));
});
