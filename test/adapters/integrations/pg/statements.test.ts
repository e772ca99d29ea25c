/** A statement of `holdfast/pg` is parsed, planned and reported as one of `pg` is. */

import type pg from "pg";
import { describe, expect, test } from "vitest";
import { findHoldfastError } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { ground, valueOf } from "./ground.ts";

const SCHEMA = `
create table person (email text unique);
insert into person values ('ann@example.org');
create domain positive as int check (value > 0);
create function fails(n int) returns int language plpgsql as $$ begin execute 'select no' || n; end $$;
create function warns() returns int language plpgsql as $$ begin raise notice 'hear' using detail = 'd'; return 1; end $$;
create schema a; create type a.state as enum ('new'); create table a.job (state a.state);
create schema b; create type b.state as enum ('new'); create table b.job (state b.state)`;

const PREPARED =
  "select count(*)::int from pg_prepared_statements where statement like 'select $1%'";

describe.skipIf(whyNoCluster() !== undefined)("statements", () => {
  const at = ground(SCHEMA);
  const errorOf = (query: Promise<unknown>) =>
    query.then(
      () => "ran",
      ({ message, ...fields }) => ({ ...fields, message, length: 0 }),
    );

  test("'now' is the time of each run", async () => {
    const pool = at.pool();
    for (let i = 0; i < 40; i++) {
      expect(await valueOf(pool, "select 'now'::timestamptz = now() and $1", [true])).toBe(true);
    }
  });

  test("names are found by the search path of each run", async () => {
    const client = await at.pool().connect();
    for (const tenant of "aaabbbab") {
      await client.query(`begin; set local search_path to ${tenant}`);
      await client.query("insert into job values ($1)", ["new"]);
      await client.query("commit");
    }
    expect(await valueOf(client, "select count(*)::int from b.job")).toBe(4);
  });

  test("a parameter has the type of its column after a migration", async () => {
    const pool = at.pool();
    await at.other.query("create table price as select 1 as n");
    const find = () => valueOf(pool, "select pg_typeof(coalesce($1, n))::text from price", [1]);
    for (let i = 0; i < 4; i++) await find();
    await at.other.query("alter table price alter n type float4");
    expect(await find()).toBe("real");
    await at.other.query("alter table price alter n type varchar");
    expect(await find()).toBe("character varying");
  });

  test.each([
    [{}, undefined, 0],
    [{}, "one", 1],
    [{ prepare: true }, undefined, 1],
  ])("with %j and the name %s, %i statement is prepared", async (options, name, count) => {
    const pool = at.pool(options, { pool: { max: 1 } });
    const query = { text: "select $1::int", values: [1], ...(name && { name }) };
    for (let i = 0; i < 8; i++) await pool.query(query);
    expect(await valueOf(pool, PREPARED)).toBe(count);
  });

  test.each<[string, pg.QueryConfig & { queryMode?: string }]>([
    ["two statements in extended mode", { text: "select 1; select 2", queryMode: "extended" }],
    ["two statements under a name", { text: "select 1; select 2", name: "two" }],
    ["a missing value", { text: "select $1::int" }],
    ["too many values", { text: "select $1::int", values: [1, 2] }],
    ["a duplicate", { text: "insert into person values ($1)", values: ["ann@example.org"] }],
    ["a value that is part of a word", { text: "select $1::int", values: ["int"] }],
    ["a domain", { text: "select $1::positive", values: [-100] }],
    ["a statement in a function", { text: "select fails($1)", values: [123] }],
  ])("the error for %s equals pg's error", async (_, query) => {
    const [expected, outcome] = await at.both((pool) => errorOf(pool.query(query)));
    expect(expected).toMatchObject({ name: "error" });
    expect(outcome).toEqual(expected);
  });

  test("parameter values are redacted from holdfast's error, and with redactErrors from the error too", async () => {
    const insert = (pool: pg.Pool) =>
      pool.query("insert into person values ($1)", ["ann@example.org"]).catch((error) => error);
    const [whole, redacted] = [
      await insert(at.pool()),
      await insert(at.pool({ redactErrors: true })),
    ];
    expect(whole.detail).toContain("ann@example.org");
    expect(redacted).toMatchObject({ code: "23505", detail: "Key (email)=($1) already exists." });
    for (const error of [findHoldfastError(whole), redacted]) {
      expect(JSON.stringify([error, error.message, error.stack])).not.toContain("ann@");
    }
  });

  test.each([
    ["select $1::int[]", ["1", "SECRET"]],
    ["select $1::int[]", ['a "SECRET" \\ b']],
    ["select $1::int[]", "{1, top SECRET}"],
    ["select $1::int4range", "[1,SECRET)"],
    ["select ($1::json->>'id')::int", { id: "a\nSECRET" }],
  ])("redactErrors removes a part of a value: %s with %j", async (text, value) => {
    await expect(at.pool({ redactErrors: true }).query(text, [value]))
      .rejects.toThrow('invalid input syntax for type integer: "$1"');
  });

  test("SQL is sent unchanged after DEALLOCATE ALL, and EXPLAIN works with the rows option", async () => {
    const [expected, outcome] = await at.both(async (pool) => {
      const client = await pool.connect();
      await client.query("deallocate all");
      const error = await errorOf(client.query("select 'open"));
      const { rows } = await client.query(
        { text: "explain (costs off) select 1", rows: 5 } as pg.QueryConfig,
      );
      client.release();
      return [error, rows];
    });
    expect(outcome).toEqual(expected);
  });

  test("a notice has the same fields as in pg", async () => {
    const [expected, outcome] = await at.both(async (pool) => {
      const client = await pool.connect();
      const heard: unknown[] = [];
      client.on("notice", (notice) => heard.push(Object.assign({}, notice, { length: 0 })));
      await client.query("select warns() from person");
      client.release();
      return heard;
    });
    expect(expected).toHaveLength(1);
    expect(outcome).toEqual(expected);
  });

  test.each([undefined, "named"])("a lone surrogate becomes U+FFFD (name: %s)", async (name) => {
    const half = "Hi 😀".slice(0, 4);
    const query = { text: `select $1::text, $2::text[], '${half}' as c`, ...(name && { name }) };
    const [expected, outcome] = await at.both(async (pool) =>
      (await pool.query({ ...query, values: [half, [half]], rowMode: "array" })).rows
    );
    expect(outcome).toEqual(expected);
  });

  test("a Buffer is copied when query() is called, and sent in binary format", async () => {
    const [expected, outcome] = await at.both(async (pool) => {
      const client = await pool.connect();
      const bytes = Buffer.from([0, 0, 0, 7]);
      const result = client.query("select $1::bytea as a, $2::int as b", [bytes, bytes]);
      bytes.fill(1);
      const { rows } = await result;
      client.release();
      return rows;
    });
    expect(outcome).toEqual(expected);
  });
});
