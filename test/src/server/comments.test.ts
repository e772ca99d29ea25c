/** A session's `comment` reaches the server on every way, and changes nothing else. */

import { Kysely, sql as kyselySql } from "kysely";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { holdfastMiddleware } from "../../../adapters/apps/http/middleware.ts";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../adapters/connectors/planetscale/mod.ts";
import { connect, postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../adapters/connectors/remote/mod.ts";
import { copyTo } from "../../../adapters/integrations/copy/mod.ts";
import { drizzle } from "../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../adapters/integrations/pg/mod.ts";
import {
  type Connector,
  type Holdfast,
  type HoldfastError,
  sessionPerRequest,
} from "../../../mod.ts";
import { Hono } from "hono";
import { type Double, startDouble } from "../../adapters/connectors/neon/double.ts";
import { startDouble as startPlanetscale } from "../../adapters/connectors/planetscale/double.ts";
import { startMysql, whyNoMysql } from "../../adapters/connectors/planetscale/mysql.ts";
import { VERSIONS } from "../../adapters/connectors/postgres-js/versions.ts";
import { type Far, startFar } from "../../adapters/connectors/remote/far.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { SteppingProxy } from "../../support/stepping-proxy.ts";

const OWN_TEXT = "select current_query() as text";
const HOSTILE = "*/ ; drop table t; /* ' \" \\ $1 ? $$ -- \n \0 \ud83d ä";
const ESCAPED = "%2A%2F%20%3B%20drop%20table%20t%3B%20%2F%2A%20%27%20%22%20%5C%20%241%20%3F%20" +
  "%24%24%20--%20%0A%20%00%20%EF%BF%BD%20%C3%A4";

const textOf = async (call: PromiseLike<{ rows: readonly unknown[] }>): Promise<string> =>
  ((await call).rows[0] as { text: string }).text;

describe.skipIf(whyNoCluster())(`a session's comment ${whyNoCluster() ?? ""}`, () => {
  let cluster: Cluster, double: Double, far: Far, db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    double = await startDouble(cluster.primary.port);
    far = await startFar(cluster);
    db = connect(cluster.primary.url(), { pool: { max: 1 } });
    await db.execute("create table t (id int, doc jsonb)");
    await db.tokens.prepare();
  });
  afterAll(async () => {
    await Promise.all([db?.close(), far?.close(), double?.close()]);
    await cluster?.stop();
  });

  const INSERT = "insert into t values ($1) returning current_query() as text";
  test.each<[string, () => Promise<string>]>([
    ["query", () => textOf(db.query(OWN_TEXT))],
    ["a script", () => textOf(db.query(`select 1; ${OWN_TEXT};`))],
    ["a text that ends in a line comment", () => textOf(db.query(`${OWN_TEXT} -- note`))],
    ["a transaction", () => db.transaction((tx) => textOf(tx.query(INSERT, [1])))],
    ["a batch", () => textOf(db.batch([OWN_TEXT]).then(([one]) => one!))],
    ["a reserved connection", () => db.reserve((held) => textOf(held.query(OWN_TEXT)))],
    ["a write with a key", () => textOf(db.query(INSERT, [1], { exactlyOnce: true }))],
    ["a stream", async () => String((await Array.fromAsync(db.stream(OWN_TEXT)))[0]?.text)],
    [
      "a COPY",
      async () => (await new Response(copyTo(db, `copy (${OWN_TEXT}) to stdout`)).text()).trimEnd(),
    ],
    ["Drizzle", () => textOf(drizzle(db).execute(OWN_TEXT))],
    [
      "Kysely",
      () =>
        textOf(kyselySql.raw(OWN_TEXT).execute(new Kysely({ dialect: new HoldfastDialect(db) }))),
    ],
    ["holdfast/pg", () => textOf(new Pool(db).query(OWN_TEXT))],
    ["a transaction of holdfast/pg", async () => {
      const client = await new Pool(db).connect();
      await client.query("begin");
      return await textOf(client.query(OWN_TEXT))
        .finally(() => client.query("commit")).finally(() => client.release());
    }],
  ])("is that of each request in %s", async (_way, send) => {
    for (const id of [undefined, undefined, undefined, 1, 2, 3, undefined]) {
      const text = await db.withSession(send, { comment: { id } });
      expect(/\s\/\*(.*)\*\/$/.exec(text)?.[1]).toBe(id && `id='${id}'`);
    }
  });

  test.each<[string, () => Connector]>([
    ["postgres", () => postgres(cluster.primary.url())],
    ["neon", () => neon(double.options())],
    ["remote", () => remote(far.options())],
    ...VERSIONS.map((one): [string, () => Connector] => [
      `postgres.js ${one.version}`,
      () => one.postgresJs(cluster.primary.url()),
    ]),
  ])("its keys and values stay text over %s", async (_name, connector) => {
    await using own = connect(connector());
    const session = own.session({ comment: { route: "/a", [HOSTILE]: HOSTILE } });
    const sent = `${OWN_TEXT}, $1::int as n /*${ESCAPED}='${ESCAPED}',route='%2Fa'*/`;
    const statement = { text: `${OWN_TEXT}, $1::int as n`, params: [7] };
    const { rows } = await session.query(statement.text, statement.params);
    expect(rows).toEqual([{ text: sent, n: 7 }]);
    expect((await session.batch([statement]))[0]?.rows).toEqual(rows);
  });

  test.each(["select 'open", "select 1 /* open", 'select 1 as "open', "select $$open"])(
    "does not complete %s",
    async (text) => {
      await expect(db.session({ comment: { a: "b" } }).query(text))
        .rejects.toMatchObject({ sqlState: "42601" });
    },
  );

  test("a session inside another adds to its keys", async () => {
    const inner = () =>
      db.withSession(() => textOf(db.query(OWN_TEXT)), { comment: { b: 2, a: 3 } });
    expect(await db.withSession(inner, { comment: { c: "x", a: 1, none: null } }))
      .toBe(`${OWN_TEXT} /*a='3',b='2',c='x'*/`);
  });

  test("the wrappers of requests read it from the request", async () => {
    const respond = async () => new Response(await textOf(db.query(OWN_TEXT)));
    const wrapped = sessionPerRequest(db, (_request: Request) => respond(), {
      comment: (request) => ({ traceparent: request.headers.get("traceparent") }),
    });
    const app = new Hono().use(holdfastMiddleware(db, {
      comment: (c) => ({ traceparent: c.req.header("traceparent") }),
    })).get("/", respond);
    for (const handler of [wrapped, app.fetch]) {
      const ask = async (headers = {}) =>
        await (await handler(new Request("http://shop.example/", { headers }))).text();
      expect(await ask({ traceparent: "00-ab-01" })).toBe(`${OWN_TEXT} /*traceparent='00-ab-01'*/`);
      expect(await ask()).toBe(OWN_TEXT);
    }
  });

  test("one that is too long is invalid input, and an object is the program's fault", () => {
    const errorOf = (comment: unknown) => {
      try {
        return db.session({ comment: comment as never }).close();
      } catch (thrown) {
        const { code, invalidInput, message } = thrown as HoldfastError;
        return { code, invalidInput, showsValue: message.includes("xxx") };
      }
    };
    const refused = { code: "OPTION", showsValue: false };
    expect(errorOf({ a: "x".repeat(9_000) })).toEqual({ ...refused, invalidInput: true });
    expect(errorOf({ a: ["xxx"] })).toEqual({ ...refused, invalidInput: false });
    expect(errorOf("xxx")).toEqual({ ...refused, invalidInput: false });
  });

  test("an idempotency key is replayed under another comment", async () => {
    const add = (id: number) =>
      db.session({ comment: { id } }).query(INSERT, [99], { idempotencyKey: "once" });
    const [first, second] = [await add(1), await add(2)];
    expect([second.recovered, second.rows]).toEqual([true, first.rows]);
  });

  test("it adds no prepared statement, no plan and no round trip", async () => {
    using proxy = new SteppingProxy(cluster.primary);
    const text = "insert into t values ($1, $2)";
    async function observe(commentOf: (id: number) => Record<string, number> | undefined) {
      const own = connect(await proxy.newUrl(), { pool: { max: 1 } });
      const roundTrips: number[] = [];
      for (let id = 0; id < 10; id++) {
        const session = own.session({ comment: commentOf(id) });
        roundTrips.push(await proxy.count(() => session.query(text, [id, { id }])));
      }
      let prepared: unknown;
      await proxy.count(async () => {
        prepared = await own.sql`
          select count(*)::int from pg_prepared_statements where statement like 'insert%'`.one();
        await own.close();
      });
      const { plans } = own["~current"]()["~parts"].client;
      return { roundTrips, prepared, plan: plans.postgres.get(`${text} /*id='9'*/`) };
    }
    const plain = await observe(() => undefined);
    expect([plain.prepared, plain.roundTrips.at(-1)]).toEqual([{ count: 1 }, 1]);
    expect(await observe((id) => ({ id })))
      .toEqual({ roundTrips: plain.roundTrips, prepared: { count: 0 }, plan: undefined });
  });
});

test.skipIf(whyNoMysql())(
  "at PlanetScale it follows the statement, unless a comment is open",
  async () => {
    const pair = await startMysql();
    try {
      await using double = await startPlanetscale(pair);
      await using db = connect(planetscale(double.url()));
      const session = db.session({ comment: { a: HOSTILE } });
      expect((await session.query("select ? as n # note", ["x"])).rows).toEqual([{ n: "x" }]);
      expect(double.log.join()).toContain(`# note\n/*a='${ESCAPED}'*/`);
      await session.transaction((tx) => tx.query("select 1;"));
      await expect(session.query("select 1 /* open")).rejects.toMatchObject({ sqlState: "1064" });
    } finally {
      await pair.stop();
    }
  },
  120_000,
);
