/** Arrays of types that only the database knows: asked for once, where a result first holds one. */

import postgresjs from "postgres";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from "vitest";
import {
  postgres,
  type PostgresConnector,
} from "../../../../../adapters/connectors/postgres/mod.ts";
import type { Connection } from "../../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { countRoundTrips, type RoundTrips } from "../../../../system/workerd/round-trips.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const PREPARE = { prepare: true };
const ROLES = "select '{admin,reader}'::role[] as roles";

describe.skipIf(missing)(`user-defined types ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let trips: RoundTrips;
  let connector: PostgresConnector;
  let connection: Connection;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    trips = await countRoundTrips(cluster.primary.port);
  });
  afterAll(async () => {
    await trips?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });
  beforeEach(async () => {
    await cluster.primary.query(`
      drop schema public cascade; create schema public; grant usage on schema public to public;
      create type role as enum ('admin', 'reader'); create type colour as enum ('red');
      create table member (id serial, role role, roles role[])`);
    connector = postgres(trips.via(cluster.primary.url()));
    connection = await connector.connect({ timeoutMs: 10_000 });
  });
  afterEach(() => connection.close());

  /** The rows, and how often the server was waited for. */
  async function run(text: string, params: readonly unknown[] = []): Promise<readonly unknown[]> {
    trips.count = 0;
    const { rows } = await connection.run(text, params, PREPARE);
    return [rows, trips.count];
  }

  test("one catalog query covers all types, for every connection of the connector", async () => {
    expect(await run(ROLES)).toEqual([[{ roles: ["admin", "reader"] }], 2]);
    expect(await run(ROLES)).toEqual([[{ roles: ["admin", "reader"] }], 1]);
    expect(await run("select '{red}'::colour[] as c, 'red'::colour as d")).toEqual([
      [{ c: ["red"], d: "red" }],
      1,
    ]);
    await connection.close();
    connection = await connector.connect({ timeoutMs: 10_000 });
    expect(await run(ROLES)).toEqual([[{ roles: ["admin", "reader"] }], 1]);
  });

  test("no catalog query is sent for built-in types, empty results or raw rows", async () => {
    expect(await run("select '{1}'::int[] as a, '{$1}'::money[] as b, '[1,2)'::int4range as c"))
      .toEqual([[{ a: [1], b: ["$1.00"], c: "[1,2)" }], 1]);
    expect(await run("select * from member")).toEqual([[], 1]);
    trips.count = 0;
    const { rows } = await connection.run(ROLES, [], { ...PREPARE, raw: true });
    expect([rows, trips.count]).toEqual([[["{admin,reader}"]], 1]);
    // What was described without rows, or for texts, is read rightly when some come.
    expect(await run(ROLES)).toEqual([[{ roles: ["admin", "reader"] }], 2]);
    await connection.run("insert into member (roles) values ('{reader}')", [], PREPARE);
    expect(await run("select roles from member")).toEqual([[{ roles: ["reader"] }], 1]);
  });

  test("the first result is parsed correctly in a transaction, with parameters, and in a script", async () => {
    const insert = "insert into member (roles, role) values ($1, $2) returning id, roles, role";
    await connection.run("begin", [], PREPARE);
    const first = await connection.run(insert, [["admin"], "reader"], PREPARE);
    expect(first).toMatchObject({
      rows: [{ id: 1, roles: ["admin"], role: "reader" }],
      rowsAffected: 1,
      lastInsertId: 1,
    });
    const second = await connection.run(insert, [[], null], PREPARE);
    expect(second.rows).toEqual([{ id: 2, roles: [], role: null }]);
    await connection.run("commit", [], PREPARE);
    const other = await postgres(cluster.primary.url()).connect({ timeoutMs: 10_000 });
    const script = "select roles from member where id = 1; select id, roles from member";
    const { rows } = await other.run(script, [], { prepare: false });
    expect(rows).toEqual([{ id: 1, roles: ["admin"] }, { id: 2, roles: [] }]);
    await other.close();
  });

  test("a recreated type is looked up again", async () => {
    const read = "select roles from member";
    await connection.run("insert into member (roles) values ('{admin}')", [], PREPARE);
    await run(read);
    await cluster.primary.query(`
      alter table member drop roles, drop role; drop type role;
      create type role as enum ('owner'); alter table member add roles role[] default '{owner}'`);
    expect((await run(read))[0]).toEqual([{ roles: ["owner"] }]);
    expect((await run(read))[0]).toEqual([{ roles: ["owner"] }]);
  });

  test("arrays of a table's row type and nested enum arrays are parsed", async () => {
    await connection.run("insert into member (role) values ('admin')", [], PREPARE);
    expect((await run("select array_agg(m) as members from member m"))[0])
      .toEqual([{ members: ["(1,admin,)"] }]);
    expect((await run("select array[['admin'], ['reader']]::role[] as roles"))[0])
      .toEqual([{ roles: [["admin"], ["reader"]] }]);
  });

  test("transforms and custom parsers apply to arrays as in postgres.js", async () => {
    const [row] = await cluster.primary.query<{ oid: number }>(
      "select 'role'::regtype::oid::int as oid",
    );
    const seen: unknown[] = [];
    const options = {
      types: {
        role: {
          to: 0,
          from: [row?.oid ?? 0],
          serialize: String,
          parse: (text: string) => `a ${text}`,
        },
      },
      transform: {
        column: { from: postgresjs.toCamel },
        value: { from: (value: unknown) => (seen.push(value), value) },
      },
    };
    const text = "select '{admin}'::role[] as all_roles, 1 as n, 'reader'::role as one_role";
    const sql = postgresjs(cluster.primary.url(), { ...options, max: 1 });
    const expected = Object.fromEntries(Object.entries((await sql.unsafe(text))[0] ?? {}));
    // Before them come those of its own question.
    const told = seen.splice(0).slice(-3);
    await sql.end();
    expect(expected).toEqual({ allRoles: ["a admin"], n: 1, oneRole: "a reader" });
    const own = await postgres({ url: cluster.primary.url(), ...options }).connect({
      timeoutMs: 10_000,
    });
    for (let i = 0; i < 3; i++) {
      expect((await own.run(text, [], PREPARE)).rows).toEqual([expected]);
      expect(seen.splice(0)).toEqual(told);
    }
    await own.close();
  });

  test("arrays stay strings if pg_type is unreadable, even after the lookup failed a transaction", async () => {
    await cluster.primary.query("drop role if exists blind; create role blind login");
    await cluster.primary.query("revoke select on pg_type from public");
    try {
      const url = cluster.primary.url().replace(`${cluster.user}@`, "blind@");
      const blind = postgres(url);
      const first = await blind.connect({ timeoutMs: 10_000 });
      await first.run("begin", [], PREPARE);
      await expect(first.run(ROLES, [], PREPARE)).rejects.toMatchObject({ connection: "broken" });
      const second = await blind.connect({ timeoutMs: 10_000 });
      const { rows } = await second.run(ROLES, [], PREPARE);
      expect(rows).toEqual([{ roles: "{admin,reader}" }]);
      await second.close();
    } finally {
      await cluster.primary.query("grant select on pg_type to public");
    }
  });
});
