/** A connection that has prepared a statement stores the same after a migration as one that has not. */

import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast } from "../../../../../../mod.ts";
import type { Connection } from "../../../../../../src/ports/connector.ts";
import {
  type Cluster,
  startCluster,
  until,
  whyNoCluster,
} from "../../../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const INSERT = "insert into changed values ($1)";
/** Connectors to one server share what they know of a text. */
const newText = () => `${INSERT} -- ${crypto.randomUUID()}`;
const NOON = new Date("2026-01-01T12:00:00Z");

describe.skipIf(missing)(`after a migration ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let connection: Connection;
  beforeAll(async () => {
    // Where UTC is the time zone, a time that is read wrongly may be right by chance.
    cluster = await startCluster({ replicas: 0, settings: { TimeZone: "Asia/Tokyo" } });
  });
  afterAll(() => cluster?.stop());
  beforeEach(async () => {
    connection = await postgres(cluster.primary.url()).connect({ timeoutMs: 10_000 });
  });
  afterEach(() => connection.close());

  async function stored(): Promise<unknown> {
    const [row] = await cluster.primary.query("select v::text as v from changed");
    return row?.["v"];
  }

  test.each<[from: string, to: string, value: unknown, before: unknown]>([
    ["timestamp", "timestamptz", "2026-01-01 12:00:00+05", "2026-01-01"],
    ["timestamp", "timestamptz", "2026-01-01T12:00:00Z", "2026-01-01"],
    ["date", "timestamptz", "2026-01-01 12:00:00+05", "2026-01-01"],
    ["text", "timestamptz using now()", "2026-01-01 12:00:00+05", "x"],
    ["int", "text", "007", "7"],
    ["int", "numeric", "1.5", "7"],
    ["int", "bigint", "9007199254740993", "7"],
    ["int", "float8", 7.5, 7],
    ["real", "float8", 0.1, 0.5],
    ["real", "numeric", "0.123456789", "0.5"],
    ["char(3)", "text", "a  ", "a"],
    [
      "uuid",
      "text",
      "0190A0A0-0000-7000-8000-000000000000",
      "0190a0a0-0000-7000-8000-000000000000",
    ],
    ["int[]", "text[]", ["007"], [7]],
    ["date[]", "timestamptz[]", [NOON], [NOON]],
    ["timestamp[]", "timestamptz[]", [NOON], [NOON]],
    ["timestamptz[]", "timestamp[]", [[NOON]], [NOON]],
    ["date", "timestamptz", NOON.getTime(), 0],
    ["timestamp[]", "timestamptz[]", [NOON.getTime()], [0]],
    ["int[]", "bigint[]", [2n ** 40n], [7n]],
    ["real[]", "numeric[]", [123_456_789n], [7n]],
  ])(
    "column changed from %s to %s: raw %o is stored as on a new connection",
    async (from, to, value, before) => {
      const values: unknown[] = [];
      for (const knows of [true, false]) {
        await cluster.primary.query("drop table if exists changed");
        await cluster.primary.query(`create table changed (v ${from})`);
        const how = { prepare: true, raw: true }, known = newText();
        for (let i = 0; knows && i < 3; i++) await connection.run(known, [before], how);
        await cluster.primary.query(`alter table changed alter v type ${to}`);
        await cluster.primary.query("delete from changed");
        const by = knows
          ? connection
          : await postgres(cluster.primary.url()).connect({ timeoutMs: 10_000 });
        await by.run(knows ? known : newText(), [value], how);
        values.push(await stored());
        if (!knows) await by.close();
      }
      expect(values[0]).toBe(values[1]);
    },
  );

  test.each<[from: string, value: unknown]>([
    ["jsonb", "abc"],
    ["json", "abc"],
    ["inet", "10.0.0.1"],
    ["macaddr", "08-00-2b-01-02-03"],
    ["interval", "24 hours"],
    ["time", "10:00"],
    ["time", "10:00:00"],
    ["money", "12.5"],
    ["money", 12.5],
    ["boolean", "yes"],
    ["bytea", new TextEncoder().encode("ab")],
    ["tsvector", "b a"],
  ])(
    "column changed from %s to text: %j is stored as by a newly prepared statement",
    async (type, value) => {
      await cluster.primary.query("drop table if exists changed");
      await cluster.primary.query(`create table changed (v ${type})`);
      for (let i = 0; i < 3; i++) await connection.run(INSERT, [value], { prepare: true });
      await cluster.primary.query("alter table changed alter v type text");
      const values: unknown[] = [];
      for (const text of [INSERT, `${INSERT} /* new */`]) {
        await cluster.primary.query("delete from changed");
        await connection.run(text, [value], { prepare: true });
        values.push(await stored());
      }
      expect(values[0]).toBe(values[1]);
    },
  );

  test("a call with prepare: false leaves no prepared statement", async () => {
    const db = createHoldfast({
      endpoints: [{ id: "a", role: "primary", connector: postgres(cluster.primary.url()) }],
      pool: { max: 1 },
    });
    const text = "select count(*)::int as n from pg_prepared_statements where statement like $1";
    const count = async (options: { readonly prepare?: boolean }): Promise<unknown> => {
      for (let i = 0; i < 3; i++) {
        await db.query("select 'once' as a, $1::int as b", [i], options);
        await db.transaction((tx) => tx.query("select 'once' as tx", [], options));
        await db.batch([{ text: "select 'once' as batch" }], options);
      }
      const { rows: [row] } = await db.query(text, ["select 'once'%"], { prepare: false });
      return row?.["n"];
    };
    expect(await count({ prepare: false })).toBe(0);
    expect(await count({})).toBe(3);
    await expect(db.query("select 1", [], { prepare: 1 as never })).rejects.toThrow(
      "options.prepare",
    );
    await db.close();
  });

  test("a read with any($1) succeeds if the enum type is replaced while it waits for a lock", async () => {
    const how = { prepare: true };
    const read = () => connection.run("select v from moods where v = any($1)", [["a"]], how);
    await cluster.primary.migrate(
      "create type mood as enum ('a', 'b'); create table moods as select 'a'::mood as v",
    );
    for (let i = 0; i < 3; i++) await read();
    const other = await postgres(cluster.primary.url()).connect({ timeoutMs: 10_000 });
    await other.run("begin", [], how);
    await other.run("lock moods", [], how);
    const waiting = read();
    await until(
      async () =>
        (await cluster.primary.query("select from pg_locks where not granted")).length > 0,
      { what: "the read's wait" },
    );
    await other.run(
      `create type mood2 as enum ('a'); alter table moods alter v type mood2 using v::text::mood2;
        drop type mood; commit`,
      [],
      { prepare: false },
    );
    await other.close();
    expect((await waiting).rows).toEqual([{ v: "a" }]);
  });

  test("a prepared insert accepts the new labels of a dropped and recreated enum", async () => {
    for (const labels of ["'a', 'b'", "'b', 'c'"]) {
      await cluster.primary.query("drop table if exists changed");
      await cluster.primary.query("drop type if exists letter");
      await cluster.primary.query(`create type letter as enum (${labels})`);
      await cluster.primary.query("create table changed (v letter)");
      for (let i = 0; i < 3; i++) await connection.run(INSERT, ["b"], { prepare: true });
    }
    await cluster.primary.query("delete from changed");
    await connection.run(INSERT, ["c"], { prepare: true });
    expect(await stored()).toBe("c");
  });
});
