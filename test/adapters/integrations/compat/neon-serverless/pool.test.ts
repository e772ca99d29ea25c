/** The `Pool` and the `Client` of `holdfast/compat/neon-serverless`, beside those of Neon's driver. */

import { createRequire } from "node:module";
import type { Readable } from "node:stream";
import * as driver from "@neondatabase/serverless";
import { type PrismaNeon, PrismaNeonHttp } from "@prisma/adapter-neon";
import { sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/neon-serverless";
import { to as copyTo } from "pg-copy-streams";
import Cursor from "pg-cursor";
import { describe, expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { connect } from "../../../../../adapters/connectors/neon/mod.ts";
import * as httpEntry from "../../../../../adapters/integrations/compat/neon/mod.ts";
import * as dropIn from "../../../../../adapters/integrations/compat/neon-serverless/mod.ts";
import { findHoldfastError } from "../../../../../mod.ts";
import { until, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { failureOf } from "../statements.ts";
import { ground } from "./ground.ts";

const { Client, neon, neonConfig, Pool, prismaAdapter, types } = dropIn;

type Entry = Pick<typeof driver, "DatabaseError"> & {
  readonly Pool: new (config?: driver.PoolConfig) => driver.Pool;
  readonly Client: new (config?: string | driver.ClientConfig) => driver.Client;
};

test("the entry without Neon's package names the one that has Pool and Client", () => {
  for (const Class of [httpEntry.Pool, httpEntry.Client]) {
    expect(() => new Class()).toThrow('"holdfast/compat/neon-serverless"');
  }
});

describe.skipIf(whyNoCluster())(`holdfast/compat/neon-serverless ${whyNoCluster() ?? ""}`, () => {
  const place = ground();

  function poolOf(config: dropIn.PoolConfig = {}, entry: Entry = dropIn): dropIn.Pool {
    const pool = new entry.Pool({ connectionString: place.connectionString, ...config });
    if (entry !== dropIn) pool.on("error", () => {});
    onTestFinished(() => pool.end());
    return pool;
  }

  async function clientOf(entry: Entry, config: driver.ClientConfig = {}): Promise<dropIn.Client> {
    const client = new entry.Client({ connectionString: place.connectionString, ...config });
    if (entry !== dropIn) client.on("error", () => {});
    // The driver's end() never settles after its WebSocket has closed.
    onTestFinished(() => entry === dropIn ? client.end() : void client.end());
    await client.connect();
    return client;
  }

  const shape = ({ command, rowCount, rows, fields }: driver.QueryResult) => ({
    command,
    rowCount,
    rows,
    fields: fields.map((field) => ({ ...field, tableID: field.tableID > 0 })),
  });

  const PROGRAMS: Record<string, (entry: Entry) => Promise<unknown>> = {
    async values(entry) {
      const text =
        "select $1::int8 a, $2::timestamptz b, $3::bytea c, $4::jsonb d, $5::text[] e, '1 day'::interval f, $6::text g";
      const values = [2n ** 60n, new Date(0), Buffer.from("é"), { a: [1] }, ["a", null], "\ud83d"];
      return shape(await poolOf({}, entry).query(text, values));
    },
    async "a script, a named statement and an empty text"(entry) {
      const pool = poolOf({}, entry),
        named = { name: "one", text: "select $1::int", rowMode: "array" };
      const script = await pool.query(
        "create temp table t (a int); insert into t values (1), (2); table t",
      );
      const others = [
        await pool.query(named, [1]),
        await pool.query(named, [2]),
        await pool.query(""),
      ];
      return [script, others].flat().map(shape);
    },
    async errors(entry) {
      const error = await failureOf(poolOf({}, entry).query("select $1::int", ["secret"]));
      const { message, code, severity, routine, where } = error;
      return [error instanceof entry.DatabaseError, message, code, severity, routine, where];
    },
    async "a refused login"(entry) {
      const connectionString = place.double.options(undefined, undefined, "missing").url;
      const { message, code } = await failureOf(clientOf(entry, { connectionString }));
      // In place of the XX000 of Neon's proxy, the connector gives a code of PostgreSQL's.
      return [message, place.double.login === "neon" || code];
    },
    async "the settings of the login"(entry) {
      const config = {
        statement_timeout: 7000,
        options: "-c search_path=shop",
        password: () => Promise.resolve("pw"),
      };
      const client = await clientOf(entry, config);
      const names = ["statement_timeout", "search_path", "application_name"];
      return (await client.query("select current_setting(unnest($1::text[]))", [names])).rows;
    },
    async "session state, notices and notifications"(entry) {
      const client = await clientOf(entry), heard: unknown[] = [];
      const channel = entry === dropIn ? "ours" : "theirs";
      client.on("notice", ({ message }) => heard.push(message));
      client.on("notification", ({ payload }) => heard.push(payload));
      await client.query(`listen ${channel}`);
      await client.query("set timezone = 'Asia/Tokyo'");
      await client.query("select pg_advisory_lock(1)");
      await client.query("do $$ begin raise notice 'hello'; end $$");
      await place.cluster.primary.query(`notify ${channel}, 'first'`);
      await until(() => heard.length === 2, { what: "the notification" });
      return [
        heard,
        (await client.query("select current_setting('timezone'), pg_advisory_unlock(1)")).rows,
      ];
    },
    async "a cursor"(entry) {
      const cursor = (await clientOf(entry)).query(
        new Cursor("select generate_series(1, 3) n") as never,
      ) as Cursor;
      return [await cursor.read(2), await cursor.read(2), await cursor.close()];
    },
    async "events, counts and callbacks"(entry) {
      const pool = poolOf({ max: 2 }, entry), events: string[] = [];
      for (const event of ["connect", "acquire", "release"] as const) {
        pool.on(event, () => events.push(event));
      }
      const rows = await new Promise((resolve) =>
        pool.query("select 1 a", (_, result) => resolve(result.rows))
      );
      const client = await pool.connect();
      const counts = [
        pool.totalCount,
        pool.idleCount,
        pool instanceof driver.Pool,
        client instanceof driver.Client,
      ];
      client.release();
      return [rows, events, counts];
    },
  };

  describe.each(["wsproxy", "neon"] as const)("with the login of %s", (login) => {
    test.each(Object.entries(PROGRAMS))(
      "%s: as with the driver, and without HTTP",
      async (_, program) => {
        place.double.login = login;
        expect(await program(dropIn)).toEqual(await program(driver));
        expect(place.double.requests).toBe(0);
      },
    );
  });

  test("one WebSocket serves statements and transactions, and end() closes it", async () => {
    const pool = new Pool({ connectionString: place.connectionString }), db = drizzle(pool);
    for (const _ of [1, 2]) {
      await pool.query("select 1");
      await db.transaction((tx) => tx.execute(sql`select 1`));
    }
    await pool.end();
    await until(() => place.double.open === 0, { what: "the WebSocket is closed" });
    expect(place.double.sockets).toBe(1);
  });

  test("Drizzle takes a Client", async () => {
    const db = drizzle({ client: await clientOf(dropIn) });
    expect((await db.transaction((tx) => tx.execute(sql`select 1 a`))).rows).toEqual([{ a: 1 }]);
  });

  test("the pool and the client of a request wait for a server that an earlier one has reached", async () => {
    const { cluster: { primary }, connectionString, double } = place;
    async function request(withPool: boolean): Promise<unknown> {
      const one = withPool ? new Pool({ connectionString }) : new Client(connectionString);
      if (!withPool) await one.connect();
      const { rows } = await one.query("select 1 a");
      await one.end();
      return rows;
    }
    await request(true);
    await primary.stop();
    const answers = Promise.all([true, false].map(request));
    await until(() => double.sockets > 12, { what: "the retries are used up" });
    await primary.start();
    expect(await answers).toEqual([[{ a: 1 }], [{ a: 1 }]]);
  });

  test("a first pool fails at an address that never answered, and waits with the option that its error names", async () => {
    place.double.upgrade = "refuse";
    expect((await failureOf(poolOf().query("select 1"))).message).toContain("set buffer: {}");
    const retried = place.double.sockets + 6;
    const waiting = poolOf({ holdfast: { buffer: { windowMs: 60_000 } } }).query("select 1 a");
    await until(() => place.double.sockets > retried, { what: "the retries are used up" });
    place.double.upgrade = "none";
    expect((await waiting).rows).toEqual([{ a: 1 }]);
  });

  test("a write that loses its WebSocket is not sent again, and its error says so", async () => {
    const { double } = place, holder = await clientOf(driver);
    await holder.query("create table once (id int)");
    await holder.query("begin; lock once");
    const pool = poolOf(), error = failureOf(pool.query("insert into once values ($1)", [1]));
    await until(
      async () => (await holder.query("select from pg_locks where not granted")).rowCount === 1,
      { what: "the write waits" },
    );
    double.cutSockets();
    expect(findHoldfastError(await error)).toMatchObject({ executed: "unknown" });
    expect(double.frames.filter((frame) => frame.includes("insert into once"))).toHaveLength(1);
  });

  test("a parser that is set on `types` applies to the pool, to Drizzle and to neon()", async () => {
    const before = types.getTypeParser(20), text = "select 1::int8 a";
    onTestFinished(() => types.setTypeParser(20, before));
    types.setTypeParser(types.builtins["INT8"]!, BigInt);
    const pool = poolOf();
    const results = [
      (await pool.query(text)).rows,
      (await drizzle(pool).execute(text)).rows,
      await neon(place.connectionString).query(text),
    ];
    expect(results).toEqual(Array(3).fill([{ a: 1n }]));
  });

  test("opens the driver's URL with the settings of the client, this entry or the driver", async () => {
    const urls: string[] = [], { wsProxy } = place;
    neonConfig["webSocketConstructor"] = class extends WebSocket {
      constructor(url: string) {
        super(url);
        urls.push(url);
      }
    };
    await clientOf(dropIn);
    neonConfig.wsProxy = undefined;
    driver.neonConfig.wsProxy = (host, port) => `${wsProxy}?address=other&for=${host}-${port}`;
    await clientOf(dropIn);
    const client = new Client(place.connectionString);
    Object.assign(client.neonConfig, {
      wsProxy: () => `${wsProxy}/own`,
      pipelineConnect: "password",
    });
    await client.connect();
    await client.query("select 1");
    await client.end();
    expect(urls).toEqual(
      ["?address=ep-double.local:5432", "?address=other&for=ep-double.local-5432", "/own"].map((
        end,
      ) => `ws://${wsProxy}${end}`),
    );
  });

  test("with poolQueryViaFetch a pool's query is a request, unless the pool has a listener", async () => {
    neonConfig["poolQueryViaFetch"] = driver.neonConfig.poolQueryViaFetch = true;
    async function program(entry: Entry): Promise<unknown> {
      const pool = poolOf({}, entry), before = place.double.requests;
      (await pool.connect()).release();
      const results = [
        await pool.query("select $1::date a", ["2026-03-01"]),
        await pool.query({ text: "select $1::int", values: [1], rowMode: "array" }),
        await new Promise<driver.QueryResult>((resolve) =>
          pool.query("select 2", (_, result) => resolve(result))
        ),
        await pool.on("acquire", () => {}).query("select 3"),
      ];
      return [results.map(shape), place.double.requests - before];
    }
    expect(await program(dropIn)).toEqual([expect.anything(), 3]);
    expect(await program(dropIn)).toEqual(await program(driver));
  });

  test("with poolQueryViaFetch a pool's query keeps the settings of its configuration", async () => {
    neonConfig["poolQueryViaFetch"] = true;
    const { rows } = await poolOf({ options: "-c search_path=shop" }).query("show search_path");
    expect(rows).toEqual([{ search_path: "shop" }]);
  });

  test.each([false, true])("pool.query() refuses begin, with poolQueryViaFetch: %s", async (is) => {
    neonConfig["poolQueryViaFetch"] = is;
    await expect(poolOf().query("/* traced */ begin")).rejects.toMatchObject({
      code: "USAGE",
      message: expect.stringContaining("pool.connect()"),
    });
  });

  test.each([true, false])("a released transaction is rolled back, awaited: %s", async (is) => {
    const pool = poolOf(), client = await pool.connect();
    await client.query("begin");
    const sent = client.query("set local application_name = abandoned");
    if (is) await sent;
    client.release();
    const { rows } = await pool.query("show application_name");
    expect(rows).not.toEqual([{ application_name: "abandoned" }]);
  });

  test("a pool on a holdfast client has its sessions, also with poolQueryViaFetch", async () => {
    neonConfig["poolQueryViaFetch"] = driver.neonConfig.poolQueryViaFetch = true;
    await using db = connect(place.double.options());
    const pool = new Pool(db, { max: 1 }), orm = drizzle(pool);
    const tenant = sql`select current_setting('app.tenant') tenant`;
    const seen = await Promise.all(
      ["a", "b"].map((name) =>
        db.withSession(async () => [
          (await orm.execute(tenant)).rows,
          (await orm.transaction((tx) => tx.execute(tenant))).rows,
        ], { settings: { "app.tenant": name } })
      ),
    );
    await pool.end();
    expect(seen.flat(2).map((row) => row["tenant"])).toEqual(["a", "a", "b", "b"]);
  });

  test.each<[string, () => Promise<unknown>, string]>([
    [
      "no address",
      () => poolOf({ connectionString: undefined }).query("select 1"),
      "No database host",
    ],
    ["TLS inside the WebSocket", () => {
      neonConfig["forceDisablePgSSL"] = false;
      return poolOf({ ssl: true }).query("select 1");
    }, "neonConfig.forceDisablePgSSL"],
    ["an unencrypted WebSocket to a public address", () => {
      neonConfig["webSocketConstructor"] = function () {
        expect.unreachable();
      };
      neonConfig.wsProxy = "proxy.example/v1";
      return clientOf(dropIn);
    }, "neonConfig.useSecureWebSocket"],
    ["a stream", () => clientOf(dropIn, { stream: () => undefined }), "@neondatabase/serverless"],
    [
      "a COPY stream",
      async () =>
        await (await clientOf(dropIn)).query(
          copyTo("copy (select 1) to stdout") as unknown as driver.Submittable & Readable,
        ).toArray(),
      "holdfast/pg",
    ],
    [
      "Prisma's adapter for HTTP",
      () =>
        prismaAdapter(new PrismaNeonHttp(place.connectionString, {}) as unknown as PrismaNeon)
          .connect(),
      "PrismaNeon(config)",
    ],
  ])("refuses %s, and says what to write", async (_, work, advice) => {
    await expect(work()).rejects.toThrow(advice);
  });

  test("refuses the transaction of a Drizzle that has another copy of the driver, but no other begin", async () => {
    const required: { drizzle: typeof drizzle } = createRequire(import.meta.url)(
      "drizzle-orm/neon-serverless",
    );
    const pool = poolOf(), db = required.drizzle(pool);
    const { cause } = await failureOf(db.transaction((tx) => tx.execute("select 1")));
    expect(cause.message).toContain("npm dedupe");
    expect((await db.execute("select 1")).rowCount).toBe(1);
    await expect(pool.query({ text: "begin ; commit" })).resolves.toHaveLength(2);
  });

  test("does not refuse sslmode=require, which Neon's connection strings have", async () => {
    const connectionString = `${place.connectionString}?sslmode=require&channel_binding=require`;
    expect((await poolOf({ connectionString }).query("select 1")).rowCount).toBe(1);
  });
});
