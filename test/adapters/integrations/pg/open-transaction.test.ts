/** No caller's statement runs in a transaction that another caller of the pool has left open. */

import pg from "pg";
import Cursor from "pg-cursor";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { ground, valueOf } from "./ground.ts";

const the = ground("create table notes (id int)");
const REFUSED = { code: "USAGE", executed: "no" };
const OPEN = "select count(*)::int from pg_stat_activity where state like 'idle in transaction%'";

const insert = (id: number): string => `insert into notes values (${id})`;
const stored = () => valueOf(the.other, "select array(select id from notes order by 1)");

function poolOf(config: pg.PoolConfig & { pipeline?: boolean } = {}): pg.Pool {
  const pool = new Pool({ connectionString: the.cluster.primary.url(), ...config });
  onTestFinished(() => pool.end());
  return pool;
}

describe.skipIf(whyNoCluster())("an open transaction in a pool", () => {
  beforeEach(() => the.other.query("truncate notes"));

  test.each([
    "begin",
    "BEGIN;",
    "/* traced */ begin isolation level serializable -- why",
    "-- a\n start /* b */ transaction read write",
    "; begin work",
    `begin; ${insert(1)}`,
    `${insert(1)}; begin`,
    `begin; ${insert(1)}; commit; begin`,
    `begin; ${insert(1)}; commit and chain`,
    `begin; savepoint a; ${insert(1)}; rollback to a`,
  ])("pool.query() refuses %j before it takes a client", async (text) => {
    const pool = poolOf();
    await expect(pool.query(text)).rejects.toMatchObject(REFUSED);
    expect(pool.totalCount).toBe(0);
  });

  test("the refusal reaches every form of the call, and says what to write", async () => {
    const pool = the.pool();
    const errors = await Promise.all([
      pool.query({ text: "begin", name: "named" }).catch((error: unknown) => error),
      pool.query("begin", []).catch((error: unknown) => error),
      new Promise((resolve) => expect(pool.query("begin", resolve)).toBeUndefined()),
      new Promise((resolve) => pool.query("begin", [], resolve)),
      new Promise((resolve) => pool.query({ text: "begin" }, resolve)),
      Promise.resolve(pool.query(new pg.Query("begin"))).catch((error: unknown) => error),
    ]);
    for (const error of errors) expect(error).toMatchObject(REFUSED);
    expect(String(errors[0])).toMatch(/pool\.connect\(\).*max: 1/);
  });

  test.each([
    `begin; ${insert(1)}; commit`,
    `start transaction; ${insert(1)}; end; select 'begin'`,
    `begin; ${insert(2)}; rollback; ${insert(1)} /* ; begin */`,
    `do $$ begin ${insert(1)}; end $$`,
    `create or replace function one() returns int begin atomic select 1; end; ${insert(1)}`,
    "insert into notes select 1 as start",
  ])("pool.query() runs %j", async (text) => {
    await poolOf().query(text);
    expect(await stored()).toEqual([1]);
  });

  test("a commit by pool.query() after a release is refused, not answered with COMMIT", async () => {
    const pool = poolOf(), client = await pool.connect();
    await client.query(`begin; ${insert(1)}`);
    client.release();
    await expect(pool.query("/* a trace */ COMMIT")).rejects.toMatchObject({ code: "USAGE" });
    await pool.query("rollback");
    expect(await stored()).toEqual([]);
  });

  test("with max: 1, a transaction spans calls and checkouts", async () => {
    const pool = poolOf({ max: 1 });
    for (const text of ["begin", insert(1), "rollback", "begin", insert(2)]) await pool.query(text);
    const client = await pool.connect();
    void client.query(insert(3));
    client.release();
    await pool.query("commit");
    expect(await stored()).toEqual([2, 3]);
  });

  test.each([[insert(1)], ["select 1 / 0"]])("a release after %j rolls back", async (text) => {
    const pool = poolOf(), client = await pool.connect();
    await client.query("begin");
    await client.query(text).catch(() => {});
    client.release();
    await pool.query(insert(2));
    expect(await stored()).toEqual([2]);
    await expect(client.query("commit"), "a late commit").rejects.toThrow("not queryable");
    await until(async () => await valueOf(the.other, OPEN) === 0, { what: "the rollback" });
  });

  describe.each([false, true])("a release before the answer, with pipeline: %s", (pipeline) => {
    /** Sends the last `unawaited` texts without waiting for them, and releases the client. */
    async function releaseEarly(texts: readonly string[], unawaited: number) {
      const pool = poolOf({ max: 2, pipeline }), client = await pool.connect();
      for (const text of texts.slice(0, -unawaited)) await client.query(text);
      const sent = texts.slice(-unawaited).map((text) => client.query(text));
      client.release();
      return { pool, answered: Promise.allSettled(sent) };
    }

    const LEFT_OPEN: [string[], number][] = [
      [["begin"], 1],
      [["begin", insert(1)], 1],
      [["begin", insert(1)], 2],
      [["select 1", "begin", insert(1)], 3],
      [["begin", "select 1 / 0"], 1],
      [["begin", `${insert(1)}; select 1 / 0; commit`], 1],
      [["begin", "commit and chain"], 1],
    ];

    test.each(LEFT_OPEN)("the next caller's write is stored: %j, %i", async (texts, unawaited) => {
      const { pool } = await releaseEarly(texts, unawaited);
      await pool.query(insert(2));
      expect(await stored()).toEqual([2]);
    });

    test.each(LEFT_OPEN)("without a next caller it ends: %j, %i", async (texts, unawaited) => {
      const { pool, answered } = await releaseEarly(texts, unawaited);
      await answered;
      await until(() => pool.totalCount === 0, { what: "the client's removal" });
      await until(async () => await valueOf(the.other, OPEN) === 0, { what: "the rollback" });
      expect(await stored()).toEqual([]);
    });

    test.each([1, 2, 3])("a commit among the last %i statements counts", async (unawaited) => {
      const { pool } = await releaseEarly(["begin", insert(1), "commit"], unawaited);
      expect(await valueOf(pool, "table notes")).toBe(1);
      expect(pool.totalCount, "the client stays").toBe(1);
    });

    test("each of several callers has its own transaction", async () => {
      const { pool } = await releaseEarly(["begin", insert(1)], 2);
      for (const texts of [["begin", insert(2), "commit"], ["begin", insert(3)]]) {
        const client = await pool.connect();
        for (const text of texts) void client.query(text);
        client.release();
      }
      await pool.query(insert(4));
      expect(await stored()).toEqual([2, 4]);
    });
  });

  test("the next caller's cursor does not see the abandoned write", async () => {
    const pool = poolOf(), first = await pool.connect();
    await first.query("begin");
    void first.query(insert(1));
    first.release();
    const next = await pool.connect(), cursor = next.query(new Cursor("table notes"));
    expect(await cursor.read(5)).toEqual([]);
    await cursor.close();
    next.release();
  });

  test("a release in a callback waits for the queued commit", async () => {
    const client = await poolOf().connect();
    await client.query("begin");
    client.query(insert(1), () => client.release());
    await client.query("commit");
    expect(await stored()).toEqual([1]);
  });
});
