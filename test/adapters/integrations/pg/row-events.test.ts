/** A `pg.Query` with `row` listeners gets the rows of a large result while they arrive. */

import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { inspect } from "node:util";
import pg from "pg";
import { describe, expect, test } from "vitest";
import { findHoldfastError } from "../../../../mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { FROM_REPLICA, ground, valueOf } from "./ground.ts";

/** Its last row waits for the lock of `other`. */
const blocked = (count: string): string =>
  `select n, repeat('x', 500), case when n = ${count} then (table gated) end from generate_series(1, ${count}) n`;

describe.skipIf(whyNoCluster() !== undefined)("row events", () => {
  const place = ground(`create table door (); create table copied (n int);
    create function gate() returns bigint stable language plpgsql as 'begin return (select count(*) from door); end';
    create view gated as select gate()`);
  const lock = () => place.other.query("rollback; begin; lock door");
  const unlock = () => place.other.query("rollback");
  const terminateWaiting = () =>
    until(
      async () =>
        await valueOf(
          place.other,
          "select pg_terminate_backend(pid) from pg_locks where not granted",
        ) === true,
      { what: "the query to wait" },
    );

  test.each<[string, string, number[]?]>([
    ["select", blocked("5000")],
    ["select", blocked("$1::int"), [5000]],
    ["begin", blocked("5000")],
    ["begin", blocked("$1::int"), [5000]],
    ["set app.tenant = 'a'", blocked("5000")],
    [
      "select",
      `select 0 as n; set local jit = off; ${blocked("5000")}; select 1 as n; select where false`,
    ],
  ])(
    "come before the end of the result, in the caller's context: %s, %s",
    async (before, text, values) => {
      const [expected, actual] = await place.both(async (pool) => {
        const client = await pool.connect();
        const context = new AsyncLocalStorage<boolean>();
        const seen: unknown[] = [];
        await lock();
        await client.query(before);
        const query = context.run(true, () => client.query(new pg.Query(text, values)));
        query.on("row", ({ n }) => seen.push("holdfast" in pool ? context.getStore() && n : n));
        await once(query, "row");
        const [ended] = await Promise.all([once(query, "end"), unlock()]);
        client.release(true);
        return [seen, ended.flat().map(({ command, rowCount, rows }) => [command, rowCount, rows])];
      });
      expect(actual).toEqual(expected);
    },
  );

  test.each([[3, "end"], [5000, "57P01"]])(
    "are never repeated after a lost connection: %i rows, %s",
    async (count, outcome) => {
      const client = await place.pool().connect();
      const seen: number[] = [];
      await lock();
      const query = client.query(new pg.Query(blocked(`${count}`))).on(
        "row",
        ({ n }) => seen.push(n),
      );
      const ended = once(query, "end").then(() => "end", ({ code }) => code);
      await terminateWaiting();
      await unlock();
      expect(await ended).toBe(outcome);
      expect(seen).toEqual(
        Array.from({ length: outcome === "end" ? count : count - 1 }, (_, at) => at + 1),
      );
      client.release(true);
    },
  );

  test.each([
    "insert into copied select generate_series(1, 5000) returning repeat('x', 500)",
    "select repeat('x', 500), 1 / (5000 - n) from generate_series(1, 5000) n",
  ])("end as with pg: %s", async (text) => {
    const [expected, actual] = await place.both(async (pool) => {
      const client = await pool.connect();
      let rows = 0;
      const query = client.query(new pg.Query(text)).on("row", () => rows++);
      const ended = await once(query, "end").then(([{ rowCount }]) => rowCount, ({ code }) => code);
      const next = await valueOf(client, "select 1");
      client.release();
      return [rows, ended, next];
    });
    expect(actual).toEqual(expected);
  });

  test("are not repeated after a lost connection, and the error says why", async () => {
    const text = "select generate_series(1, 1e9) as lost";
    const client = (await place.pool().connect()).on("error", () => {});
    const query = client.query(
      new pg.Query(text),
    ).on("row", () => {});
    await once(query, "row");
    const failed = once(query, "error");
    await place.pool().query(
      "select pg_terminate_backend(pid) from pg_stat_activity where query = $1",
      [text],
    );
    const [error] = await failed;
    expect(inspect(findHoldfastError(error), { depth: 5, showHidden: true })).toContain(
      "because rows were already delivered",
    );
    client.release(true);
  });

  test("come from a replica, and a listener may end the client", async () => {
    const pool = place.pool(FROM_REPLICA);
    await until(async () => await valueOf(pool, "select pg_is_in_recovery()") === true, {
      what: "the replica",
    });
    const client = await pool.connect();
    const seen: unknown[] = [];
    const query = client.query(
      new pg.Query("select pg_is_in_recovery() as r, generate_series(1, 1e9)"),
    );
    query.once("row", ({ r }) => {
      seen.push(r);
      client.release(true);
    });
    await expect(once(query, "end")).rejects.toThrow("Connection terminated");
    expect(seen).toEqual([true]);
  });
});
