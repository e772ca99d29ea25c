/**
 * Runs unmodified `neon()` and Drizzle's `neon-http` against the HTTP API on a real cluster. Their results must match
 * those from `test/adapters/connectors/neon/sql.ts`, a stand-in for Neon's proxy on the same server.
 */

import { neon, neonConfig, type NeonQueryFunction } from "@neondatabase/serverless";
import { eq, inArray, sql as raw } from "drizzle-orm";
import { drizzle } from "drizzle-orm/neon-http";
import {
  bigint,
  boolean,
  customType,
  integer,
  jsonb,
  numeric,
  pgTable,
  serial,
  text,
  timestamp,
} from "drizzle-orm/pg-core";
import { Kysely, sql as kyselySql } from "kysely";
import { NeonDialect } from "kysely-neon";
import { Migrator } from "kysely/migration";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { tokenTableSql } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { runSql } from "../../../connectors/neon/sql.ts";
import { createTokens, type Tokens } from "../fixture.ts";
import { type HttpApiServer, inWorkerd, onNode } from "./served.ts";
import { configFor } from "./config.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

type Neon = NeonQueryFunction<false, false>;

const bytea = customType<{ data: Uint8Array }>({ dataType: () => "bytea" });
const things = pgTable("things", {
  id: serial().primaryKey(),
  name: text().notNull().unique(),
  tags: text().array(),
  price: numeric({ precision: 12, scale: 2 }),
  big: bigint({ mode: "bigint" }),
  doc: jsonb(),
  at: timestamp({ withTimezone: true, precision: 6 }),
  raw: bytea(),
  on: boolean(),
  n: integer(),
});
const CREATE = `create table things (id serial primary key, name text not null unique, tags text[],
  price numeric(12,2), big bigint, doc jsonb, at timestamptz(6), raw bytea, "on" boolean, n int
  constraint small check (n < 100))`;

/** Returns a call's result, or the comparable fields of its error. */
async function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  return await call.catch((error: unknown) => {
    const { name, message, code, constraint, detail, table, position } = error as
      & Error
      & Record<string, unknown>;
    return { name, message, code, constraint, detail, table, position };
  });
}

const day = new Date("2024-02-29T10:34:56.789Z");
/** Calls without side effects. */
const READS: Readonly<Record<string, (sql: Neon) => Promise<unknown>>> = {
  "a template with every kind of value": (sql) =>
    sql`select ${1}::int as i, ${"é"} as s, ${null}::text as n, ${true}::bool as b, ${day}::timestamptz as d,
      ${[1, 2]}::int[] as a, ${["x,y", 'z"']}::text[] as t, ${{
      k: [1],
    }}::jsonb as j, ${"12345678901234"}::int8 as big,
      ${1.5}::numeric as num, ${Buffer.from([0, 255])}::bytea as by, ${"2024-02-29"}::date as day,
      '1 day 2 hours'::interval as iv, 'NaN'::float8 as nan, array[array[1,2],array[3,null]] as deep`,
  "array mode": (sql) => sql.query("select 1 as a, 2 as a, 'x'", [], { arrayMode: true }),
  "two columns of one name": (sql) => sql`select 1 as a, 2 as a`,
  "no rows": (sql) => sql`select 1 as a where false`,
  "a transaction": (sql) =>
    sql.transaction([
      sql`select current_setting('transaction_isolation') as level`,
      sql`select current_setting('transaction_read_only') as ro, 1 as one`,
    ], { isolationLevel: "RepeatableRead", readOnly: true }),
  "a transaction with modes of its own": (sql) =>
    sql.transaction((tx) => [tx.query("select $1::int as one", [1]), tx`select 2 as b`], {
      isolationLevel: "Serializable",
      readOnly: true,
      deferrable: true,
    }),
  "a syntax error": (sql) => sql`selec 1`,
  "an unknown table": (sql) => sql`select * from nothing_here`,
  "a division by zero": (sql) => sql`select ${1}::int / ${0}::int`,
};

describe.skipIf(missing).each([["Node", onNode], ["workerd", inWorkerd]] as const)(
  `Neon clients against the HTTP API on %s ${missing ?? ""}`,
  (_runtime, start) => {
    let cluster: Cluster;
    let served: HttpApiServer;
    let tokens: Tokens;
    const login = (token: string): string => `postgresql://any:${token}@db.example/any`;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 1 });
      await cluster.primary.query(`${CREATE}; ${tokenTableSql("postgres")}`);
      const made = await createTokens();
      tokens = made.tokens;
      served = await start(configFor(cluster, { tokens: made.entries }));
      neonConfig.fetchEndpoint = () => "http://db.example/sql";
    });
    afterAll(async () => {
      await served?.[Symbol.asyncDispose]();
      await cluster?.stop();
    });

    /** A Neon client that sends to holdfast's HTTP API. */
    function viaHoldfast(as: keyof Tokens = "write"): Neon {
      neonConfig.fetchFunction = (_url: string, init: RequestInit) => served.request("/sql", init);
      return neon(login(tokens[as]));
    }

    /** A Neon client that sends to the stand-in for Neon's proxy. */
    function viaNeonStandIn(): Neon {
      neonConfig.fetchFunction = async (_url: string, { headers, body }: RequestInit) => {
        const given = Object.fromEntries(new Headers(headers));
        const address = new URL(cluster.primary.url());
        address.password ||= "pw";
        given["neon-connection-string"] = address.href;
        const answer = await runSql(cluster.primary.port, given, body as string).answer;
        return new Response(answer.body, { status: answer.status });
      };
      return neon(login("x"));
    }

    test("Kysely's migrator runs under kysely-neon, and leaves no lock", async () => {
      const db = new Kysely({ dialect: new NeonDialect({ neon: viaHoldfast() }) });
      const first = {
        up: async () => void await kyselySql`create table migrated (n int)`.execute(db),
      };
      const migrator = new Migrator({ db, provider: { getMigrations: async () => ({ first }) } });
      expect(await migrator.migrateToLatest()).toEqual({
        results: [{ migrationName: "first", direction: "Up", status: "Success" }],
      });
      expect(await migrator.migrateToLatest(), "the second run").toEqual({ results: [] });
      const locks = "select 1 from pg_locks where locktype = 'advisory'";
      expect(await viaHoldfast().query(locks)).toEqual([]);
    });

    test("another lock of the session is refused, and a string that quotes Kysely's is kept", async () => {
      const sql = viaHoldfast();
      await expect(sql`select pg_advisory_lock(1)`).rejects.toThrow("would end with this call");
      const quoted = "select pg_advisory_lock(3853314791062309107)";
      expect(await sql.query(`select '${quoted}' as quoted`)).toEqual([{ quoted }]);
    });

    test.each(Object.keys(READS))(
      "%s gets the same response as from the stand-in for Neon's proxy",
      async (name) => {
        const call = READS[name] as (sql: Neon) => Promise<unknown>;
        const wanted = await outcomeOf(call(viaNeonStandIn()));
        expect(await outcomeOf(call(viaHoldfast()))).toEqual(wanted);
        if (!name.includes("error")) {
          expect(await outcomeOf(call(viaHoldfast("read")))).toEqual(
            wanted,
          );
        }
      },
    );

    test("fullResults has the command, the row count and the column types", async () => {
      const sql = viaHoldfast();
      const full = { fullResults: true } as const;
      const insert = "insert into things (name) values ($1), ($2) returning name";
      expect(await sql.query(insert, ["f1", "f2"], full)).toMatchObject({
        command: "INSERT",
        rowCount: 2,
        rows: [{ name: "f1" }, { name: "f2" }],
        fields: [{ name: "name", dataTypeID: 25 }],
      });
      const remove = "delete from things where name like 'f%'";
      expect(await sql.query(remove, [], full)).toMatchObject({ command: "DELETE", rowCount: 2 });
      expect(await sql.query("create table if not exists things ()", [], full))
        .toMatchObject({ command: "CREATE", rowCount: null, rows: [] });
    });

    test("a database error has its SQLSTATE, constraint and table, and rolls back the transaction", async () => {
      const sql = viaHoldfast();
      await sql`insert into things (name) values ('twice')`;
      await expect(sql`insert into things (name) values ('twice')`).rejects.toMatchObject({
        name: "NeonDbError",
        code: "23505",
        constraint: "things_name_key",
        table: "things",
        severity: "ERROR",
      });
      // holdfast redacts the parameter value in the message, whereas Neon would show it.
      await expect(sql`select ${"x"}::int`).rejects.toMatchObject({
        code: "22P02",
        message: 'invalid input syntax for type integer: "$1"',
      });
      await expect(sql`insert into things (name, n) values ('n', 100)`).rejects
        .toMatchObject({ code: "23514", constraint: "small" });
      // The failing second insert must roll back the first.
      const both = sql.transaction([
        sql`insert into things (name) values ('once')`,
        sql`insert into things (name) values ('twice')`,
      ]);
      await expect(both).rejects.toMatchObject({ code: "23505" });
      expect(await sql`select 1 from things where name = 'once'`).toEqual([]);
    });

    test("a transaction has 0 to 1,000 statements", async () => {
      const sql = viaHoldfast();
      const run = (length: number) =>
        sql.transaction(Array.from({ length }, () => sql`delete from things where false`));
      expect(await run(0)).toEqual([]);
      await expect(run(1_001)).rejects.toThrow("up to 1,000");
    });

    test("Drizzle writes and reads every kind of column", async () => {
      const db = drizzle({ client: viaHoldfast() });
      const row = {
        name: "drizzled",
        tags: ["a,b", 'say "x"'],
        price: "1234567890.12",
        big: 9_007_199_254_740_993n,
        doc: { a: [1, null, "x"] },
        at: day,
        raw: Buffer.from([0, 1, 255]),
        on: true,
        n: 7,
      };
      const [made] = await db.insert(things).values(row).returning();
      expect(made).toEqual({ id: expect.any(Number), ...row });
      const where = eq(things.name, "drizzled");
      expect(await db.select().from(things).where(where)).toEqual([made]);
      await db.update(things).set({ doc: ["list"], n: null }).where(where);
      const [batched, counted] = await db.batch([
        db.select({ doc: things.doc, n: things.n }).from(things).where(where),
        db.select({ n: raw<number>`count(*)::int` }).from(things)
          .where(inArray(things.name, ["drizzled", "nobody"])),
      ]);
      expect([batched, counted]).toEqual([[{ doc: ["list"], n: null }], [{ n: 1 }]]);
      expect((await db.execute(raw`select ${"x"} as x`)).rows).toEqual([{ x: "x" }]);
      await expect(db.insert(things).values({ name: "drizzled" })).rejects
        .toMatchObject({ cause: { code: "23505" } });
    });

    test("a write with a read token gets 403, an unknown token gets 401, and a bearer token works", async () => {
      await expect(viaHoldfast("read")`insert into things (name) values ('no')`).rejects
        .toThrow(/HTTP status 403.+only read/s);
      await expect(viaHoldfast("stats")`select 1`).rejects.toThrow(/HTTP status 403/);
      const sql = neon(login("hf_unknown"));
      await expect(sql`select 1`).rejects.toThrow(/HTTP status 401.+not known/s);
      const bearer = neon("postgresql://any@db.example/any", { authToken: tokens.read });
      expect(await bearer`select 1 as a`).toEqual([{ a: 1 }]);
    });

    test("without Neon-Raw-Text-Output values are converted to JSON, and a malformed body gets 400", async () => {
      const query =
        `select 1::int2 as i, 't'::bool as b, 1.5::float8 as f, 'NaN'::float4 as nan, 1.10::numeric as d,
        9007199254740993 as big, '{"a": 9007199254740993}'::jsonb as j, '{{1,2},{3,NULL}}'::int[] as a,
        array['x,"y"', 'NULL', null, 'b\\s'] as t, array['{"q":"\\"z"}'::jsonb] as js, null as n`;
      const headers = { authorization: `Bearer ${tokens.read}` };
      const response = await served.request("/sql", {
        method: "POST",
        headers,
        body: JSON.stringify({ query }),
      });
      const answer = await response.text();
      expect(answer).toContain('"j":{"a": 9007199254740993}');
      expect((JSON.parse(answer) as { rows: unknown[] }).rows).toEqual([{
        i: 1,
        b: true,
        f: 1.5,
        nan: "NaN",
        d: "1.10",
        big: "9007199254740993",
        j: { a: 9_007_199_254_740_992 },
        a: [[1, 2], [3, null]],
        t: ['x,"y"', "NULL", null, "b\\s"],
        js: [{ q: '"z' }],
        n: null,
      }]);
      for (const body of ["{", "{}", '{"query":1}', '{"queries":[{}]}']) {
        const refused = await served.request("/sql", { method: "POST", headers, body });
        expect(refused.status).toBe(400);
        expect(await refused.json()).toMatchObject({
          code: "MALFORMED",
          error: { executed: "no" },
        });
      }
    });
  },
);
