/** `holdfast/pg` beside the real `pg.Pool`: the same calls, the same answers. */

import pg from "pg";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** What an application sees of a result. */
function shown(result: pg.QueryResult | pg.QueryResult[]): unknown {
  if (Array.isArray(result)) return result.map(shown);
  const { command, rowCount, oid, rows, fields } = result;
  return { command, rowCount, oid, rows, fields };
}

/** What it decides by of an error. */
function told(error: unknown): unknown {
  const { name, message, severity, code, position, schema, table, column, constraint } =
    error as pg.DatabaseError;
  return { name, message, severity, code, position, schema, table, column, constraint };
}

describe.skipIf(missing)(`the Pool of holdfast/pg ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  let ours: pg.Pool;
  let real: pg.Pool;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    const connector = postgres(cluster.primary.url());
    db = createHoldfast({ endpoints: [{ id: "a", role: "primary", connector }] });
    ours = new Pool(db);
    real = new pg.Pool({ connectionString: cluster.primary.url() });
  }, 120_000);
  afterAll(async () => {
    await Promise.all([real?.end(), ours?.end()]);
    await db?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  /** What it comes to on both, one after the other: the real one's first. */
  async function both(work: (pool: pg.Pool) => Promise<unknown>): Promise<unknown[]> {
    const outcomes: unknown[] = [];
    for (const pool of [real, ours]) {
      outcomes.push(
        await work(pool).then((value) => ({ value }), (error) => ({ error: told(error) })),
      );
    }
    return outcomes;
  }

  test("applies no statement timeout by default, like pg", async () => {
    const connector = postgres(cluster.primary.url());
    await using hasty = createHoldfast({
      endpoints: [{ id: "a", role: "primary", connector }],
      execution: { timeout: { queryMs: 100 } },
    });
    const pool = new Pool(hasty, { connectionTimeoutMillis: 30_000 });
    expect((await pool.query("select 1 as one from pg_sleep(0.3)")).rows).toEqual([{ one: 1 }]);
    await pool.end();
  });

  test("rejects a pg.Pool in place of a configuration or a holdfast client", () => {
    expect(() => new Pool(new pg.Pool() as unknown as Holdfast)).toThrow(/not a pool/);
  });

  test("is an instance of pg.Pool, with a default max of 10", () => {
    expect(ours).toBeInstanceOf(pg.Pool);
    expect(ours.options.max).toBe(10);
  });

  test.each([
    ["a read", "select 1 as a, 2::int8 as b, 1.50::numeric as c, null as d"],
    [
      "dates",
      "select '2026-01-02'::date, '2026-01-02 03:04'::timestamp, '2026-01-02 03:04Z'::timestamptz",
    ],
    [
      "documents and arrays",
      `select '{"a": [1]}'::json, array[1, null], array['a"', 'b,'], '\\x6162'::bytea`,
    ],
    ["an interval and a point", "select '1 day 2 hours'::interval, '(1,2)'::point"],
    ["columns with one name", "select 1 as a, 2 as a"],
    ["no column", "select from generate_series(1, 2)"],
    ["no row", "select 1 as a where false"],
    ["a script", "select 1 as a; select 2 as b, 3 as c; create temp table s (a int)"],
    ["an empty query", ""],
    ["operators with a question mark", `select '{"a": 1}'::jsonb ? 'a' as has`],
    ["a syntax error", "selec 1"],
    ["an unknown table", "select * from nowhere"],
    ["a division by zero", "select 1 / 0"],
  ])("returns the same outcome as pg for %s", async (_, text) => {
    const [expected, outcome] = await both(async (pool) => shown(await pool.query(text)));
    expect(outcome).toEqual(expected);
  });

  test("serialises parameters as pg does", async () => {
    const values = [
      1,
      { a: [1, "b"] },
      new Date(1_700_000_000_123),
      ["a", null, 'q"'],
      Buffer.from("ab"),
      undefined,
      { toPostgres: () => "own" },
      true,
    ];
    const text =
      "select $1::int, $2::jsonb, $3::timestamptz, $4::text[], $5::bytea, $6::text, $7::text, $8::bool";
    const [expected, outcome] = await both(async (pool) => shown(await pool.query(text, values)));
    expect(outcome).toEqual(expected);
  });

  test("supports array rows, named queries and custom type parsers", async () => {
    const types = { getTypeParser: () => (text: string) => `<${text}>` };
    const [expected, outcome] = await both(async (pool) => [
      (await pool.query({ text: "select 1 as a, 2 as a", rowMode: "array" })).rows,
      (await pool.query({ name: "one", text: "select $1::int as a", values: [1] })).rows,
      (await pool.query({ name: "one", text: "select $1::int as a", values: [2] })).rows,
      (await pool.query({ text: "select 1 as a, now() is null as b", types })).rows,
    ]);
    expect(outcome).toEqual(expected);
  });

  test("reports command and rowCount as pg does, also inside a transaction", async () => {
    const [expected, outcome] = await both(async (pool) => {
      const client = await pool.connect();
      const results: unknown[] = [];
      for (
        const text of [
          "create table counted (id serial primary key, a int)",
          "begin",
          "insert into counted (a) values (1), (2) returning *",
          "savepoint s",
          "update counted set a = 3 where a = 9",
          "rollback to s",
          "delete from counted where a = 1",
          "commit",
          "select * from counted",
          "drop table counted",
        ]
      ) {
        const { command, rowCount, oid, rows } = await client.query(text);
        results.push([command, rowCount, oid, rows]);
      }
      client.release();
      return results;
    });
    expect(outcome).toEqual(expected);
  });

  test("rolls back a failed transaction and keeps the client usable", async () => {
    const [expected, outcome] = await both(async (pool) => {
      const client = await pool.connect();
      try {
        await client.query("create table undone (a int)");
        await client.query("begin");
        await client.query("insert into undone values (1)");
        const errors = [];
        for (const text of ["select * from nowhere", "select 1"]) {
          errors.push(await client.query(text).catch(told));
        }
        const { command } = await client.query("commit");
        return [errors, command, (await client.query("select * from undone")).rows];
      } finally {
        await client.query("drop table undone");
        client.release();
      }
    });
    expect(outcome).toEqual(expected);
  });

  test("emits the notices of a function on a client that listens for them", async () => {
    await real.query(`create function warns() returns int language plpgsql
      as $$ begin raise notice 'careful'; return 1; end $$`);
    const outcomes = await both(async (pool) => {
      const client = await pool.connect();
      const heard: unknown[] = [];
      client.on("notice", ({ message }) => heard.push(message));
      await client.query("select warns()");
      client.release(true);
      return heard;
    });
    expect(outcomes).toEqual([{ value: ["careful"] }, { value: ["careful"] }]);
  });

  test("never returns another client's value from lastval()", async () => {
    await real.query("create table numbered (id serial)");
    const client = await ours.connect();
    try {
      await ours.query("insert into numbered default values");
      await client.query("begin");
      await client.query("select 1");
      await expect(client.query("select lastval()")).rejects.toMatchObject({ code: "55000" });
    } finally {
      client.release(true);
    }
  });

  test("works with callbacks", async () => {
    const [, outcome] = await both((pool) =>
      new Promise((resolve, reject) => {
        pool.connect((error, client, done) => {
          if (client === undefined) return reject(error);
          client.query("select $1::int as a", [3], (failed: Error, { rows }: pg.QueryResult) => {
            done();
            if (failed) reject(failed);
            else resolve(rows);
          });
        });
      })
    );
    expect(outcome).toEqual({ value: [{ a: 3 }] });
  });
});
