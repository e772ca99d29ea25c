/** What `holdfast/compat/postgres` does beyond the results of postgres.js: connections, outages, sessions and refusals. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { drizzle } from "drizzle-orm/postgres-js";
import model from "postgres";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { connect as connectNeon } from "../../../../adapters/connectors/neon/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import postgres, {
  type Options,
  type Sql,
} from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { findHoldfastError, type Holdfast } from "../../../../mod.ts";
import {
  type Cluster,
  startCluster,
  startProxy,
  until,
  whyNoCluster,
  writeOwned,
} from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { CERTIFICATE, KEY } from "../../../system/workerd/certificate.ts";

const failureOf = (work: PromiseLike<unknown>) =>
  work.then(() => expect.unreachable(), (error) => error);

describe.skipIf(whyNoCluster())(`holdfast/compat/postgres ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster, url: string, count = 0, name: string;

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
    url = cluster.primary.url();
    await cluster.primary.migrate("create table notes (id int primary key, text text)");
    await cluster.waitCaughtUp();
  });
  afterEach(() => void vi.unstubAllEnvs());
  afterAll(() => cluster?.stop());

  /** The connections of one test have a name of their own. */
  function named(): Options {
    name = `test ${++count}`;
    return { connection: { application_name: name } };
  }

  function open(options: Options = {}, target: string | Holdfast = url): Sql {
    const sql = postgres(target, options);
    onTestFinished(() => sql.end({ timeout: 0 }));
    return sql;
  }

  function client(...given: Parameters<typeof connect>): Holdfast {
    const db = connect(...given);
    onTestFinished(() => db.close());
    return db;
  }

  const connections = async (where = "true") =>
    (await cluster.primary.query(
      `select pid from pg_stat_activity where application_name = '${name}' and ${where}`,
    )).length;
  const terminate = async () => {
    await cluster.primary.query(
      `select pg_terminate_backend(pid, 5000) from pg_stat_activity where application_name = '${name}'`,
    );
  };
  const sleeps = () =>
    until(async () => await connections("wait_event = 'PgSleep'") > 0, {
      what: "the statement runs",
    });

  describe("postgres(url) in every request", () => {
    test("reuses one connection if it is never ended", async () => {
      const options = named(), pids = new Set();
      for (let i = 0; i < 30; i++) {
        pids.add((await postgres(url, { ...options })`select pg_backend_pid() pid`)[0]?.["pid"]);
      }
      expect(pids.size).toBe(1);
    });

    test("keeps few connections if each call has a new function, and gives each its own notices", async () => {
      const options = named(), notices: string[] = [];
      for (let i = 0; i < 20; i++) {
        const sql = postgres(url, {
          ...options,
          onnotice: ({ message }) => notices.push(`${i} ${message}`),
        });
        await sql.unsafe(`do $$ begin raise notice '${i}'; end $$`);
      }
      expect(notices).toEqual(Array.from({ length: 20 }, (_, i) => `${i} ${i}`));
      await until(async () => await connections() <= 8, { what: "the others are closed" });
    });

    test("does not wait for the connection of an equal tag", async () => {
      const first = open({ max: 1 }), second = open({ max: 1 });
      expect(await first.begin(async (tx) => [await tx`select 1 a`, await second`select 2 b`]))
        .toEqual([[{ a: 1 }], [{ b: 2 }]]);
    });

    test("does not lend a login to another password", async () => {
      await open({ password: () => "correct horse" })`select 1`;
      expect(await failureOf(open({ password: () => "wrong" })`select 1`)).toMatchObject({
        name: "PostgresError",
        code: "28P01",
      });
    });

    test("waits for a restart of a server that an ended tag has reached", async () => {
      const before = open(named());
      await before`select 1`;
      await before.end();
      await cluster.primary.stop();
      const write = open(named())`insert into notes values (1) returning id`.execute();
      const warn = vi.spyOn(console, "warn");
      await until(
        () => warn.mock.calls.some(([text]) => String(text).includes("is down")),
        { what: "it has noticed" },
      );
      await cluster.primary.start();
      expect(await write).toEqual([{ id: 1 }]);
    });

    test("fails without a wait at an address that has never answered", async () => {
      const error = await failureOf(open({ port: await freePort() })`select 1`);
      expect(error).toMatchObject({
        code: "ECONNREFUSED",
        message: expect.stringContaining("did not wait"),
      });
    });
  });

  describe("end()", () => {
    test("lets running statements finish, closes the connections, and refuses new statements", async () => {
      const sql = open(named()), running = sql`select pg_sleep(0.05), 1 a`.execute();
      await sql.end();
      expect(await running).toMatchObject([{ a: 1 }]);
      await until(async () => await connections() === 0, { what: "they are closed" });
      expect(await failureOf(sql`select 1`)).toMatchObject({ code: "CONNECTION_ENDED" });
    });

    test("with a timeout gives up a running write, whose outcome is unknown", async () => {
      const sql = open(named()),
        write = failureOf(sql`insert into notes select 2, pg_sleep(60)::text`);
      await sleeps();
      await sql.end({ timeout: 0 });
      expect(await write).toMatchObject({ code: "CONNECTION_DESTROYED" });
      expect(findHoldfastError(await write)?.executed).toBe("unknown");
      await until(async () => await connections() === 0, { what: "they are closed" });
    });

    test("leaves an equal tag and the application's client open", async () => {
      const db = client(url), other = open();
      await other`select 1`;
      for (const sql of [open(), open({}, db)]) await sql`select 1`.then(() => sql.end());
      expect([await other`select 1 a`, (await db.query("select 1 a")).rows]).toEqual([[{ a: 1 }], [{
        a: 1,
      }]]);
    });
  });

  describe("max: 1", () => {
    test("keeps settings, locks and temporary tables for later statements and transactions", async () => {
      const sql = open({ max: 1 });
      await sql`set work_mem = '5MB'`;
      await sql.begin((
        tx,
      ) => [tx`create temp table mine as select 1 a`, tx`select pg_advisory_lock(7)`]);
      const [row] =
        await sql`select a, current_setting('work_mem') memory, pg_advisory_unlock(7) held from mine`;
      expect(row).toEqual({ a: 1, memory: "5MB", held: true });
    });

    test("keeps what a transaction or a script has set", async () => {
      const first = open({ max: 1 }), second = open({ max: 1 });
      await first.begin((tx) => tx`set work_mem = '6MB'`);
      await second.unsafe("set work_mem = '7MB'; select 1");
      expect([await first`show work_mem`, await second`show work_mem`]).toEqual([[{
        work_mem: "6MB",
      }], [{ work_mem: "7MB" }]]);
    });

    test("gives no other tag its settings", async () => {
      const first = open({ max: 1 });
      await first`select set_config('app.user', 'ann', false)`;
      const setting = async () =>
        (await open({ max: 1 })`select current_setting('app.user', true) a`)[0]?.["a"];
      expect(await setting()).not.toBe("ann");
      await first.end();
      expect(await setting()).not.toBe("ann");
    });

    test("runs statements that start together in their order, also around begin and rollback", async () => {
      const sql = open({ max: 1 }), ids = () => sql`select id from notes where id = 3`;
      const results = await Promise.all([
        sql`begin`,
        sql`insert into notes values (3)`,
        ids(),
        ids(),
        sql`rollback`,
        ids(),
      ]);
      expect(results.map(({ length }) => length)).toEqual([0, 0, 1, 1, 0, 0]);
    });

    test("fails one statement if its session was lost, and then connects again", async () => {
      const sql = open({ ...named(), max: 1 });
      await sql`begin`;
      await sql`select 1`;
      await terminate();
      expect(findHoldfastError(await failureOf(sql`insert into notes values (4)`))?.executed).toBe(
        "no",
      );
      expect(await sql`select id from notes where id = 4`).toEqual([]);
    });

    test("fails no statement if a connection without state was lost", async () => {
      const sql = open({ ...named(), max: 1 });
      await sql.begin((tx) => tx`select 1`);
      await terminate();
      expect(await sql`select 1 a`).toEqual([{ a: 1 }]);
    });

    test("gives up its session after idle_timeout", async () => {
      const sql = open({ ...named(), max: 1, idle_timeout: 0.05 });
      await sql`set work_mem = '5MB'`;
      await until(async () => await connections() === 0, { what: "it is closed" });
      expect(await sql`show work_mem`).not.toEqual([{ work_mem: "5MB" }]);
    });
  });

  describe("errors", () => {
    test("say whether a write ran, and holdfast's own error still has no value", async () => {
      const sql = open(named());
      const duplicate = await failureOf(sql`insert into notes values (${987654}), (${987654})`);
      expect(duplicate).toMatchObject({
        code: "23505",
        detail: "Key (id)=(987654) already exists.",
      });
      expect(findHoldfastError(duplicate)).toMatchObject({ code: "QUERY", executed: "no" });
      expect(inspect(duplicate.cause, { showHidden: true, depth: 9 })).not.toContain("987654");
      const interrupted = failureOf(sql`insert into notes select 5, pg_sleep(60)::text`);
      await sleeps();
      await terminate();
      expect(await interrupted).toMatchObject({ name: "PostgresError", code: "57P01" });
      expect(findHoldfastError(await interrupted)).toMatchObject({
        code: "AMBIGUOUS_WRITE",
        executed: "unknown",
      });
    });

    test("of a commit have the server's fields", async () => {
      const error = await failureOf(
        open().begin((tx) => [
          tx`create temp table late (id int unique deferrable initially deferred) on commit drop`,
          tx`insert into late values (${8}), (${8})`,
        ]),
      );
      expect(error).toMatchObject({
        code: "23505",
        constraint_name: "late_id_key",
        detail: "Key (id)=(8) already exists.",
      });
    });

    test("have the line of their statement, and its text and values out of sight", async () => {
      const error = await failureOf(open()`select wrong, ${"secret"}`);
      expect(error.stack).toContain("postgres.test.ts");
      expect(error).toMatchObject({ query: "select wrong, $1", parameters: ["secret"] });
      expect(inspect(error)).not.toContain("secret");
    });

    test.each([10, 1])(
      "with max: %i, a transaction does not resolve if a statement that it did not await fails",
      async (max) => {
        const error = await failureOf(
          open({ max }).begin(async (tx) => {
            await tx`insert into notes values (6)`;
            void tx`select 1 / 0`.execute();
          }),
        );
        expect(error.message).toContain("rolled back");
      },
    );
  });

  test.each<[string, (sql: Sql & Record<string, () => unknown>) => unknown, string]>([
    ["begin on a pool", (sql) => sql`begin`, "UNSAFE_TRANSACTION: Use sql.begin()"],
    ["set on a pool", (sql) => sql`set search_path = app`, "max: 1"],
    ["a lock on a pool", (sql) => sql`select pg_advisory_lock(1)`, "sql.reserve()"],
    ["a text for a boolean", (sql) => sql`select ${"true"}::bool`, "Pass true or false"],
    ["an object for a text", (sql) => sql`select ${{ a: 1 }}::text`, "sql.json()"],
    ["values in parentheses", (sql) => sql`select 1 in (${sql([1])})`, "without parentheses"],
    ["subscribe()", (sql) => sql["subscribe"]?.(), "sql.listen()"],
    ["largeObject()", (sql) => sql["largeObject"]?.(), "lo_get()"],
    ["writable()", (sql) => Reflect.get(sql`copy notes from stdin`, "writable")(), "holdfast/copy"],
    ["Drizzle's driver", (sql) => drizzle(sql as never), "holdfast/drizzle"],
    ["the option socket", () => postgres({ socket: () => {} } as never), "holdfast/pg"],
    ["a pool option beside a client", () => postgres(client(url), { max: 1 }), "connect()"],
    [
      "a client over HTTP",
      () => postgres(connectNeon("postgres://a@ep-a.aws.neon.tech/a")),
      "lazySql(db)",
    ],
  ])("%s is refused with advice", async (_, work, advice) => {
    await expect(async () => await work(open() as never)).rejects.toThrow(advice);
  });

  test("has no timeout, unless a session has one", async () => {
    const db = client(url, { execution: { timeout: { queryMs: 1, transactionMs: 1 } } }),
      sql = open({}, db);
    await sql`select pg_sleep(0.05)`;
    await sql.begin((tx) => tx`select pg_sleep(0.05)`);
    await sql.unsafe("select pg_sleep(0.05); select 1");
    await sql`select pg_sleep(0.05)`.forEach(() => {});
    const late = await failureOf(db.withSession(() => sql`select pg_sleep(60)`, { timeoutMs: 50 }));
    expect(findHoldfastError(late)?.code).toBe("DEADLINE");
  });

  test("connect_timeout ends the wait for a silent server, and not that for a busy pool", async () => {
    await using proxy = await startProxy(cluster.primary.port);
    await proxy.behave({ kind: "blackHole" });
    const silent = open({ port: proxy.port, connect_timeout: 0.1 });
    const error = await failureOf(silent`select 1`);
    expect(error).toMatchObject({
      code: "CONNECT_TIMEOUT",
      message: expect.not.stringMatching(/waited \d{5} ms/),
    });
    const busy = open({ max: 2, connect_timeout: 0.5 });
    await until(() => Promise.all([busy`select pg_sleep(0.01)`, busy`select pg_sleep(0.01)`]), {
      what: "it is connected",
    });
    expect(
      await Promise.all(
        [1, 2, 3].map((n) => busy.begin((tx) => tx`select pg_sleep(${n < 3 ? 0.7 : 0})`)),
      ),
    ).toHaveLength(3);
  });

  test("listen() receives notifications again after its connection was lost", async () => {
    const sql = open(named()), payloads: string[] = [], onListen = vi.fn<() => void>();
    const { unlisten } = await sql.listen("News", (payload) => payloads.push(payload), onListen);
    await terminate();
    await until(() => onListen.mock.calls.length === 2, { what: "it listens again" });
    await sql.notify("News", "first");
    await until(() => payloads.length > 0, { what: "it has arrived" });
    await unlisten();
    expect(payloads).toEqual(["first"]);
  });

  test("file() runs a file, with values or as a script", async () => {
    const folder = mkdtempSync(join(tmpdir(), "holdfast-file-")), sql = open();
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, "one.sql"), "select $1::int a");
    writeFileSync(join(folder, "two.sql"), "select 1 a; select 2 b");
    expect(await sql.file(join(folder, "one.sql"), [5])).toEqual([{ a: 5 }]);
    expect(await sql.file(join(folder, "two.sql"), { cache: false })).toEqual([[{ a: 1 }], [{
      b: 2,
    }]]);
    expect(await failureOf(sql.file(join(folder, "none.sql")))).toMatchObject({ code: "ENOENT" });
  });

  describe("on a holdfast client", () => {
    const TENANT = (sql: Sql) => sql`select current_setting('app.tenant', true) tenant`;
    const as = (tenant: string) => ({ settings: { "app.tenant": tenant } });

    test("a started statement whose error is caught later is no unhandled rejection", async () => {
      const sql = open({}, client(url));
      expect(await failureOf(sql`select 1 / 0`.execute())).toMatchObject({ code: "22012" });
      expect(await failureOf(sql`select 1 / 0`.forEach(() => {}))).toMatchObject({ code: "22012" });
    });

    test("reads go to a replica, and see the tag's writes", async () => {
      const db = client([url, cluster.replicas[0]?.url()], { readPreference: "secondary" }),
        sql = open({}, db);
      expect(await sql`select pg_is_in_recovery() replica`).toEqual([{ replica: true }]);
      expect(await sql.begin("read only", (tx) => tx`select pg_is_in_recovery() replica`)).toEqual([
        { replica: true },
      ]);
      await sql`insert into notes values (7)`;
      expect(await sql`select id from notes where id = 7`).toEqual([{ id: 7 }]);
    });

    test("statements, transactions, scripts, cursors and reserved connections have the session's settings", async () => {
      const db = client(url), sql = open({}, db), seen: unknown[] = [];
      await db.withSession(async () => {
        seen.push(...await TENANT(sql), ...await sql.begin(TENANT));
        seen.push(...(await sql`select 1; ${TENANT(sql)}`.simple())[1] as never[]);
        await TENANT(sql).forEach((row) => seen.push(row));
        const reserved = await sql.reserve();
        seen.push(...await TENANT(reserved).finally(() => reserved.release()));
      }, as("ann"));
      expect(seen).toEqual(Array.from({ length: 5 }, () => ({ tenant: "ann" })));
    });

    test("a statement keeps the tenant for whom it was made, and gives no other tenant its rows", async () => {
      const db = client(url), sql = open({}, db), shared = TENANT(sql);
      const [returned] = await db.withSession(() => [TENANT(sql)], as("ann"));
      expect(await returned).toEqual([{ tenant: "ann" }]);
      expect(await db.withSession(async () => await shared, as("ann"))).toEqual([{
        tenant: "ann",
      }]);
      expect(await db.withSession(async () => await shared, as("bob"))).toEqual([{
        tenant: "bob",
      }]);
    });
  });

  describe("the arguments", () => {
    const shown = ({ host, port, user, database, max }: Sql["options"]) => ({
      host,
      port,
      user,
      database,
      max: Number(max),
    });

    test.each<[string | undefined, Options?, Record<string, string>?]>([
      ["postgres://ann@db-a/shop?max=3"],
      ["postgres://db-a", {}, { PGPORT: "6543", PGUSER: "bob", PGMAX: "2" }],
      ["postgres://ann@db-a:1,db-b:2/shop", { db: "other", username: "cleo" }],
      ["postgres://ann@db-a:1/shop", { hostname: "db-b", port: 2 }],
      [undefined, { host: "db-a:1,db-b", user: "ann" }, { PGDATABASE: "shop" }],
      ["", { user: "ann" }, { PGHOST: "db-c" }],
    ])(
      "%s with %j and the variables %j are read as by postgres.js",
      (text, options = {}, variables = {}) => {
        for (const [variable, value] of Object.entries(variables)) vi.stubEnv(variable, value);
        expect(shown(postgres(text as string, options).options)).toEqual(
          shown(model(text as string, options as never).options as never),
        );
      },
    );

    test("settings in the URL and in connection reach the server", async () => {
      const sql = open(
        { connection: { work_mem: "5MB", statement_timeout: 1 } },
        `${url}?statement_timeout=9000&idle_timeout=5`,
      );
      const [row] =
        await sql`select current_setting('work_mem') memory, current_setting('statement_timeout') timeout`;
      expect(row).toEqual({ memory: "5MB", timeout: "9s" });
    });

    test("TLS is used and verified wherever postgres.js does that", async () => {
      writeOwned(join(cluster.primary.data, "server.crt"), CERTIFICATE);
      writeOwned(join(cluster.primary.data, "server.key"), KEY);
      await cluster.primary.query("alter system set ssl = on");
      await cluster.primary.query("select pg_reload_conf()");
      const tlsOf = async (sql: Sql) => {
        const state = await sql`select ssl from pg_stat_ssl where pid = pg_backend_pid()`.then(
          ([row]) => row?.["ssl"],
          () => "refused",
        );
        await sql.end();
        return state;
      };
      await until(
        async () => await tlsOf(postgres(url, { ssl: "prefer" })) === true,
        { what: "the server has TLS" },
      );
      const modes = [
        "disable",
        "allow",
        "prefer",
        "require",
        "verify-ca",
        "verify-full",
        "no-verify",
        "true",
      ];
      const ways: [string, object][] = [
        ...modes.flatMap((mode) =>
          [[`?sslmode=${mode}`, {}], [`?ssl=${mode}`, {}]] as [string, object][]
        ),
        ...[true, false, {}, { rejectUnauthorized: false }, { ca: CERTIFICATE }].map((ssl) =>
          ["?sslmode=require", { ssl }] as [string, object]
        ),
        ["?sslmode=require&sslrootcert=system", {}],
        ["", {}],
      ];
      const states = (driver: typeof postgres) =>
        Promise.all(ways.map(([query, options]) => tlsOf(driver(url + query, options))));
      const expected = await states(model as never);
      expect(new Set(expected)).toEqual(new Set([true, false, "refused"]));
      expect(await states(postgres)).toEqual(expected);
    });
  });
});
