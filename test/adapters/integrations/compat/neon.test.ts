/** What `holdfast/compat/neon` does beyond the results of Neon's driver: requests, outages, sessions and refusals. */

import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { connect } from "../../../../adapters/connectors/neon/mod.ts";
import {
  neon,
  neonConfig,
  NeonDbError,
  types,
} from "../../../../adapters/integrations/compat/neon/mod.ts";
import { findHoldfastError, type Holdfast } from "../../../../mod.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "../../connectors/neon/double.ts";
import { failureOf } from "./statements.ts";

const DEFAULT_ENDPOINT = neonConfig.fetchEndpoint;

describe.skipIf(whyNoCluster())(`holdfast/compat/neon ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster, double: Double, url: string;

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.migrate("create table notes (id int primary key)");
  });
  afterAll(() => cluster?.stop());
  beforeEach(async () => {
    double = await startDouble(cluster.primary.port);
    ({ url } = double.options());
    Object.assign(neonConfig, { fetchEndpoint: double.options().sqlUrl, fetchFunction: undefined });
    return () => double.close();
  });

  /** Answers each request itself. */
  function recorded(): { url: string; init: RequestInit & { headers: Record<string, string> } }[] {
    const requests: ReturnType<typeof recorded> = [];
    neonConfig.fetchFunction = (to: string, init: never) => {
      requests.push({ url: to, init });
      return Promise.resolve(
        Response.json({ fields: [], rows: [], command: "SELECT", rowCount: 0 }),
      );
    };
    return requests;
  }

  function client(options?: Parameters<typeof connect>[1]): Holdfast {
    const db = connect(double.options(), options);
    onTestFinished(() => db.close());
    return db;
  }

  test("a new neon(url) waits for a restart of a server that another has reached, also with other options", async () => {
    await neon(url)`select 1`;
    await cluster.primary.stop();
    const writes = [{}, { fetchOptions: { priority: "high" } }].map(async (options, id) =>
      await neon(url, options)`insert into notes values (${id}) returning id`
    );
    await until(() => double.requests > 8, { what: "the retries are used up" });
    await cluster.primary.start();
    expect(await Promise.all(writes)).toEqual([[{ id: 0 }], [{ id: 1 }]]);
  });

  test("a new process waits for the server with the option that its error names", async () => {
    let refusals = 0, maxRefusals = Infinity;
    const cause = Object.assign(new Error("connect ECONNREFUSED"), { code: "ECONNREFUSED" });
    neonConfig.fetchFunction = (to: string, init: RequestInit) =>
      ++refusals > maxRefusals
        ? fetch(to, init)
        : Promise.reject(new TypeError("fetch failed", { cause }));
    const refused = await failureOf(neon(url)`select 1`);
    expect(refused.message).toContain("set buffer: {}");
    expect(refused).not.toHaveProperty("cause");
    expect(refused.sourceError).toMatchObject({ name: "TypeError", cause: { code: cause.code } });
    maxRefusals = 2 * refusals + 1;
    const sql = neon(url, { buffer: { windowMs: 29_000 } });
    expect(await sql`insert into notes values (4) returning id`).toEqual([{ id: 4 }]);
  });

  test("as with the driver, the errors of the server and of a token have no cause", async () => {
    const ofServer = await failureOf(neon(url)`select wrong`);
    expect(findHoldfastError(ofServer)?.sqlState).toBe("42703");
    const authToken = () => Promise.reject(new Error("no token"));
    const ofToken = await failureOf(neon(url, { authToken })`select 1`);
    for (const error of [ofServer, ofToken]) expect(error).not.toHaveProperty("cause");
  });

  test("an invalid fetchEndpoint is named as the application has written it", async () => {
    neonConfig.fetchEndpoint = "/sql";
    await expect(neon(url)`select 1`).rejects.toThrow("Invalid neonConfig.fetchEndpoint");
  });

  test("a call runs after an outage in which all calls gave up, without periodic health checks", async () => {
    const sql = neon(url), waiting = new AbortController();
    await sql`select 1`;
    await cluster.primary.stop();
    const options = { fetchOptions: { signal: waiting.signal } };
    const failures = Array.from(
      { length: 30 },
      () => failureOf(sql.query("select 1", [], options)),
    );
    await until(() => double.requests > 33, { what: "the server counts as down" });
    waiting.abort();
    await Promise.all(failures);
    await cluster.primary.start();
    expect(await sql`insert into notes values (3) returning id`).toEqual([{ id: 3 }]);
  });

  test("a write whose response was lost is not sent again, and its error says so", async () => {
    const sql = neon(url);
    await sql`select 1`;
    double.fault = { kind: "drop", when: "after" };
    const error = await failureOf(sql`insert into notes values (2)`);
    expect(error).toBeInstanceOf(NeonDbError);
    expect(error).toMatchObject({
      message: expect.stringContaining("Error connecting to database"),
      sourceError: expect.any(Error),
    });
    expect(error.message).toMatch(/may or may not be committed.*run it again only if not$/);
    expect(findHoldfastError(error)).toMatchObject({
      code: "AMBIGUOUS_WRITE",
      executed: "unknown",
    });
    expect(double.bodies.filter((body) => body.includes("insert"))).toHaveLength(1);
  });

  test("sends all concurrent statements at once", async () => {
    let wake = (): void => {};
    double.fault = { kind: "asleep", awake: new Promise<void>((resolve) => wake = resolve) };
    const sql = neon(url),
      all = Promise.all(Array.from({ length: 25 }, (_, i) => sql`select ${i}::int a`));
    await until(() => double.requests >= 25, { what: "all have arrived" });
    wake();
    expect(await all).toHaveLength(25);
  });

  test("the signal of fetchOptions cancels a statement", async () => {
    const controller = new AbortController(), reason = new Error("gone");
    const error = failureOf(
      neon(url).query("select pg_sleep(60)", [], { fetchOptions: { signal: controller.signal } }),
    );
    await until(() => double.requests > 0, { what: "it was sent" });
    controller.abort(reason);
    expect(await error).toMatchObject({ name: "NeonDbError", sourceError: reason });
  });

  test("an option that the driver drops is refused if it decides rights or values", async () => {
    const requests = recorded(), sql = neon(url), types = { getTypeParser: () => String };
    const withParameters = (search: string) => Object.assign(new URL(url), { search }).href;
    const ofAnn = neon(url, { authToken: "Ann" }), ofBob = neon(url, { authToken: "Bob" });
    const refused: [string, () => unknown][] = [
      ["parameter options", () => neon(withParameters("options=-c%20role%3Dreader"))`select 1`],
      [
        "parameter options",
        () => neon(withParameters("options=-c%20default_transaction_read_only%3Don"))`select 1`,
      ],
      ["parameter search_path", () => neon(withParameters("search_path=acme"))`select 1`],
      ["option types", () => neon(url, { types })],
      ["option types", () => sql.transaction([sql`select 1`], { types })],
      ["another authToken", () => sql.transaction([sql.query("select 1", [], { authToken: "a" })])],
      ["another database", () => sql.transaction([sql.query("select 1", [], { database: "b" })])],
      ["another authToken", () => ofAnn.transaction([ofBob`select 1`])],
    ];
    for (const [part, send] of refused) {
      await expect(async () => await send()).rejects.toThrow(part);
    }
    expect(requests).toEqual([]);
  });

  test("the parameters of Neon's and Prisma's URLs pass, and so do statements of an equal tag", async () => {
    const search = "sslmode=require&channel_binding=require&schema=public&options=endpoint%3Dep-a";
    const tag = () => neon(Object.assign(new URL(url), { search }).href);
    expect(await tag().transaction([tag()`select 1 as n`])).toEqual([[{ n: 1 }]]);
  });

  test("each request has its own token, options of fetch and address", async () => {
    const requests = recorded();
    neonConfig.fetchEndpoint = DEFAULT_ENDPOINT;
    let calls = 0;
    const address =
      "postgres://app:pw@ep-a.eu.aws.neon.tech/shop?sslmode=require&options=-c%20lock_timeout%3D5s";
    const sql = neon(address, {
      authToken: () => `token${++calls}`,
      fetchOptions: { priority: "high" },
    });
    await Promise.all([sql`select 1`, sql`select 2`]);
    await sql.query("select 3", [], { authToken: "own", fetchOptions: { priority: "low" } });
    await neon(address, { password: async () => "new" }).query("select 4", [], {
      database: "other",
    });
    const seen = requests.map(({ url: to, init: { headers, body, priority } }) =>
      [
        JSON.parse(body as string).query,
        to,
        headers["Authorization"],
        priority,
        headers["Neon-Connection-String"],
      ].join(" ")
    );
    const login = (password: string, database: string) =>
      `postgresql://app:${password}@ep-a.eu.aws.neon.tech/${database}?application_name=holdfast`;
    expect(seen.toSorted()).toEqual([
      `select 1 https://apiauth.eu.aws.neon.tech/sql Bearer token1 high ${login("pw", "shop")}`,
      `select 2 https://apiauth.eu.aws.neon.tech/sql Bearer token2 high ${login("pw", "shop")}`,
      `select 3 https://apiauth.eu.aws.neon.tech/sql Bearer own low ${login("pw", "shop")}`,
      `select 4 https://api.eu.aws.neon.tech/sql   ${login("new", "other")}`,
    ]);
  });

  test("types.setTypeParser() applies to all results", async () => {
    const before = types.getTypeParser(types.builtins.INT8);
    onTestFinished(() => types.setTypeParser(types.builtins.INT8, before));
    types.setTypeParser(types.builtins.INT8, BigInt);
    expect(await neon(url)`select 1::int8 a`).toEqual([{ a: 1n }]);
  });

  test.each<[string, () => unknown, string]>([
    ["begin", () => neon(url)`begin`, "sql.transaction([…])"],
    ["set", () => neon(url)`set search_path = app`, "sql.transaction([…])"],
    ["a lock", () => neon(url)`select pg_advisory_lock(1)`, "sql.transaction([…])"],
    ["a URL without a user", () => neon("postgres://a.neon.tech")`select 1`, "connectionString"],
    ["a buffer beside a client", () => neon(client(), { buffer: {} })`select 1`, "connect()"],
    ["a Map", () => neon(url)`select ${new Map([[1, 2]])}`, "convert it"],
    ["a missing URL", () => neon(undefined as never)`select 1`, "Is its variable set?"],
    [
      "an empty token",
      () => neon(url, { authToken: () => "" })`select 1`,
      "rights of the password",
    ],
    ["a token beside a client", () => neon(client(), { authToken: "a" })`select 1`, "connect()"],
  ])("%s is refused with advice, and nothing is sent", async (_, work, advice) => {
    await expect(async () => await work()).rejects.toThrow(advice);
    expect(double.requests).toBe(0);
  });

  test("query is a plain property, which test tools can replace", () => {
    expect(Object.getOwnPropertyDescriptor(neon(url), "query")).toMatchObject({
      value: expect.any(Function),
      writable: true,
    });
  });

  test("a detached query() runs", async () => {
    const query = Reflect.get(neon(url), "query");
    expect((await query("select 1 a", [], { fullResults: true })).rows).toEqual([{ a: 1 }]);
  });

  describe("on a holdfast client", () => {
    const TEXT = "select current_setting('app.tenant', true) tenant";
    const as = (tenant: string) => ({ settings: { "app.tenant": tenant } });

    test("has no timeout, unless a session has one", async () => {
      const db = client({ execution: { timeout: { queryMs: 1, transactionMs: 1 } } }),
        sql = neon(db);
      await sql`select pg_sleep(0.05)`;
      await sql.transaction([sql`select pg_sleep(0.05)`]);
      const late = await failureOf(
        db.withSession(() => sql`select pg_sleep(60)`, { timeoutMs: 50 }),
      );
      expect(findHoldfastError(late)?.code).toBe("DEADLINE");
    });

    test("a statement runs for the tenant who awaits it, or else for whom it was made", async () => {
      const db = client(), sql = neon(db), shared = sql.query(TEXT);
      const [returned] = await db.withSession(() => [sql.query(TEXT)], as("ann"));
      expect(await returned).toEqual([{ tenant: "ann" }]);
      expect(await db.withSession(async () => await shared, as("bob"))).toEqual([{
        tenant: "bob",
      }]);
      expect(await db.withSession(() => sql.transaction([shared]), as("cleo"))).toEqual([[{
        tenant: "cleo",
      }]]);
      await expect(sql.transaction([returned as never])).rejects.toThrow(
        "another role or other settings",
      );
    });
  });
});
