/** What `holdfast/compat/postgres` does beyond the results of postgres.js: errors, refusals, sessions and options. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import model from "postgres";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { connect as connectNeon } from "../../../../adapters/connectors/neon/mod.ts";
import postgres, {
  type Options,
  type Sql,
} from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { findHoldfastError } from "../../../../mod.ts";
import { startProxy, until, whyNoCluster, writeOwned } from "../../../support/cluster/mod.ts";
import { CERTIFICATE, KEY } from "../../../system/workerd/certificate.ts";
import { TestServer } from "./postgres-server.ts";
import { failureOf } from "./statements.ts";

describe.skipIf(whyNoCluster())(`holdfast/compat/postgres ${whyNoCluster() ?? ""}`, () => {
  const server = new TestServer(1), { named, terminate, sleeps, open, client } = server;
  afterEach(() => void vi.unstubAllEnvs());

  describe("errors", () => {
    test("say whether a write ran, and holdfast's own error still has no value", async () => {
      const sql = open(named());
      const duplicate = await failureOf(sql`insert into notes values (${987654}), (${987654})`);
      expect(duplicate).toMatchObject({
        code: "23505",
        detail: "Key (id)=(987654) already exists.",
      });
      expect(findHoldfastError(duplicate)).toMatchObject({ code: "QUERY", executed: "no" });
      expect(inspect(findHoldfastError(duplicate), { showHidden: true, depth: 9 })).not.toContain(
        "987654",
      );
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

  test.each<[string, (sql: Sql) => unknown, string]>([
    ["begin on a pool", (sql) => sql`begin`, "UNSAFE_TRANSACTION: Use sql.begin()"],
    ["set on a pool", (sql) => sql`set search_path = app`, "max: 1"],
    ["a lock on a pool", (sql) => sql`select pg_advisory_lock(1)`, "sql.reserve()"],
    ["listen on a pool", (sql) => sql`listen news`, "sql.listen()"],
    ["an object for a text", (sql) => sql`select ${new Map()}::text`, "sql.json()"],
    ["values for names", (sql) => sql`select 1 = any(${sql([1])})`, "without parentheses"],
    ["subscribe()", (sql) => Reflect.apply(sql.subscribe, sql, []), "sql.listen()"],
    ["largeObject()", (sql) => Reflect.apply(sql.largeObject, sql, []), "lo_get()"],
    ["the option open", () => postgres({ open: () => {} } as never), "socket"],
    ["a pool option beside a client", () => postgres(client(server.url), { max: 1 }), "connect()"],
    [
      "a client over HTTP",
      () => postgres(connectNeon("postgres://a@ep-a.aws.neon.tech/a")),
      "lazySql(db)",
    ],
  ])("%s is refused with advice", async (_, work, advice) => {
    await expect(async () => await work(open())).rejects.toThrow(advice);
  });

  test("stores U+FFFD for a string in a list that is cut inside an emoji", async () => {
    const sql = open(), cut = "😀".slice(0, 1);
    expect(await sql`select ${[cut]}::text[] a, ${sql.array([[cut]])} b`).toEqual([{
      a: ["\uFFFD"],
      b: [["\uFFFD"]],
    }]);
  });

  test.each([
    { max: 0 },
    { max_pipeline: NaN },
    { connect_timeout: -1 },
    { keep_alive: 1e9 },
    { onnotice: 5 },
    { sslnegotiation: "x" },
    { target_session_attrs: "x" },
    { port: 1e6 },
  ])("the invalid option %j is named as it was written", async (options) => {
    await expect(open(options as never)`select 1`).rejects.toThrow(
      `Invalid ${Object.keys(options)[0]}:`,
    );
  });

  test("takes connect_timeout=0 in the URL for no timeout", async () => {
    expect(await open({}, `${server.url}?connect_timeout=0`)`select 1 a`).toEqual([{ a: 1 }]);
  });

  test("has no timeout, unless a session has one", async () => {
    const db = client(server.url, { execution: { timeout: { queryMs: 1, transactionMs: 1 } } }),
      sql = open({}, db);
    await sql`select pg_sleep(0.05)`;
    await sql.begin((tx) => tx`select pg_sleep(0.05)`);
    await sql.unsafe("select pg_sleep(0.05); select 1");
    await sql`select pg_sleep(0.05)`.forEach(() => {});
    const late = await failureOf(db.withSession(() => sql`select pg_sleep(60)`, { timeoutMs: 50 }));
    expect(findHoldfastError(late)?.code).toBe("DEADLINE");
  });

  test("connect_timeout ends the wait for a silent server, and not that for a busy pool", async () => {
    await using proxy = await startProxy(server.cluster.primary.port);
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
      const sql = open({}, client(server.url));
      expect(await failureOf(sql`select 1 / 0`.execute())).toMatchObject({ code: "22012" });
      expect(await failureOf(sql`select 1 / 0`.forEach(() => {}))).toMatchObject({ code: "22012" });
    });

    test("reads go to a replica, and see the tag's writes", async () => {
      const db = client([server.url, server.cluster.replicas[0]?.url()], {
          readPreference: "secondary",
        }),
        sql = open({}, db);
      expect(await sql`select pg_is_in_recovery() replica`).toEqual([{ replica: true }]);
      expect(await sql.begin("read only", (tx) => tx`select pg_is_in_recovery() replica`)).toEqual([
        { replica: true },
      ]);
      await sql`insert into notes values (7)`;
      expect(await sql`select id from notes where id = 7`).toEqual([{ id: 7 }]);
    });

    test("statements, transactions, scripts, cursors and reserved connections have the session's settings", async () => {
      const db = client(server.url), sql = open({}, db), seen: unknown[] = [];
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
      const db = client(server.url), sql = open({}, db), shared = TENANT(sql);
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
        `${server.url}?statement_timeout=9000&idle_timeout=5`,
      );
      const [row] =
        await sql`select current_setting('work_mem') memory, current_setting('statement_timeout') timeout`;
      expect(row).toEqual({ memory: "5MB", timeout: "9s" });
    });

    test("TLS is used and verified wherever postgres.js does that", async () => {
      writeOwned(join(server.cluster.primary.data, "server.crt"), CERTIFICATE);
      writeOwned(join(server.cluster.primary.data, "server.key"), KEY);
      await server.cluster.primary.query("alter system set ssl = on");
      await server.cluster.primary.query("select pg_reload_conf()");
      const tlsOf = async (sql: Sql) => {
        const state = await sql`select ssl from pg_stat_ssl where pid = pg_backend_pid()`.then(
          ([row]) => row?.["ssl"],
          () => "refused",
        );
        await sql.end();
        return state;
      };
      await until(
        async () => await tlsOf(postgres(server.url, { ssl: "prefer" })) === true,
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
        Promise.all(ways.map(([query, options]) => tlsOf(driver(server.url + query, options))));
      const expected = await states(model as never);
      expect(new Set(expected)).toEqual(new Set([true, false, "refused"]));
      expect(await states(postgres)).toEqual(expected);
    });
  });
});
