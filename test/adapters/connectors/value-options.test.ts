/** The options that shape values: given once to `connect`, and refused where the servers differ in them. */

import { runInNewContext } from "node:vm";
import postgresPackage from "postgres";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { connect as connectNeon, neon } from "../../../adapters/connectors/neon/mod.ts";
import {
  castValue,
  connect as connectPlanetscale,
  planetscale,
} from "../../../adapters/connectors/planetscale/mod.ts";
import { postgresJs } from "../../../adapters/connectors/postgres-js/mod.ts";
import {
  connect,
  postgres,
  type PostgresOptions,
} from "../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../adapters/connectors/remote/mod.ts";
import { scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { pooled } from "../../../adapters/integrations/cloudflare/pool/pooled.ts";
import { type Connector, createHoldfast, type HoldfastOptions } from "../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { problemsOf, refusedPaths } from "../../support/problems.ts";
import { type Double, startDouble } from "./neon/double.ts";

const URL = "postgres://app:secret@db.invalid/shop";
const MYSQL = "mysql://app:secret@db.invalid/shop";
const BIGINT = { to: 20, from: [20], parse: BigInt, serialize: String };

const own = (options: PostgresOptions = {}) => postgres(URL, options);
const atNeon = (options: object = {}) =>
  neon({ url: URL, sqlUrl: "https://db.invalid/sql", ...options });

function watchWarnings(): string[] {
  const lines: string[] = [];
  vi.spyOn(console, "warn").mockImplementation((line: string) => void lines.push(line));
  return lines;
}

/** An endpoint with the connector's options, whose connections are scripted. */
function endpointOf(connector: Connector, index: number) {
  const fake = scripted({ dialect: connector.dialect, role: index === 0 ? "primary" : "replica" });
  const { valueOptions } = connector;
  return { id: `e${index}`, connector: Object.assign(fake, { valueOptions }) };
}

async function warningsOf(connectors: Connector[], options: Partial<HoldfastOptions> = {}) {
  const lines = watchWarnings();
  await using db = createHoldfast({ ...options, endpoints: connectors.map(endpointOf) });
  await Promise.all([db.query("select 1"), db.query("select 2")]);
  return lines;
}

afterEach(() => void vi.restoreAllMocks());

describe.skipIf(whyNoCluster())("connect() gives its value options to every server", () => {
  let cluster: Cluster;
  let double: Double;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256", password: "pw" });
    double = await startDouble(cluster.primary.port);
  });
  afterAll(async () => {
    await double?.close();
    await cluster?.stop();
  });

  const TEXT = "select 1::int8 as big_one, timestamp '2026-03-01 12:00' as at, " +
    "pg_is_in_recovery() as is_replica, current_setting('timezone') as zone";
  const ROW = { bigOne: 1n, at: new Date("2026-03-01T12:00:00Z"), zone: "Asia/Tokyo" };
  const VALUES = {
    transform: "camel",
    types: { bigint: BIGINT },
    timestamp: "utc",
    connection: { timezone: "Asia/Tokyo" },
  } as const;
  const urls = () => [cluster.primary.url(), cluster.replicas[0]!.url()] as const;

  test.each(Object.entries({
    "a list of URLs": () => urls(),
    "a target with other options": () => [urls()[0], { url: urls()[1], prepare: false }],
    "a target that repeats the values": () => [{ url: urls()[0], ...VALUES }, urls()[1]],
    "a URL with two hosts": () =>
      urls()[0].replace(/@[^/]+/, (host) => `${host},${/@([^/]+)/.exec(urls()[1])?.[1]}`),
  }))("holdfast/postgres: %s", async (_, target) => {
    const lines = watchWarnings();
    await using db = connect(target(), { ...VALUES, deferUrlCheck: true });
    const primary = await db.query(TEXT, [], { readPreference: "primary" });
    const replica = await db.query(TEXT, [], { readPreference: "secondary" });
    expect(primary.rows).toEqual([{ ...ROW, isReplica: false }]);
    expect(replica.rows).toEqual([{ ...ROW, isReplica: true }]);
    expect(lines).toEqual([]);
  });

  test("holdfast/postgres: a Hyperdrive binding", async () => {
    const binding = { connectionString: `${urls()[0]}?sslmode=disable`, connect() {} };
    await using db = connect(binding, { transform: "camel", cached: false });
    expect((await db.query("select 1 as user_id")).rows).toEqual([{ userId: 1 }]);
  });

  test("holdfast/neon", async () => {
    const types = { getTypeParser: (type: number) => type === 20 ? BigInt : String };
    await using db = connectNeon(double.options(), { types, timestamp: "utc" });
    expect((await db.query(TEXT)).rows).toMatchObject([{ big_one: 1n, at: ROW.at }]);
  });
});

test("connect() of holdfast/planetscale gives cast and format to every target", async () => {
  const sent: string[] = [];
  const fetch = (_: string, { body }: { body: unknown }) => {
    sent.push((JSON.parse(body as string) as { query: string }).query);
    const rows = [{ lengths: ["1"], values: btoa("7") }];
    const result = { fields: [{ name: "n", type: "INT64" }], rows };
    return Promise.resolve(Response.json({ session: {}, result }));
  };
  const client = { config: { url: MYSQL, fetch }, execute() {} };
  for (const target of [{ url: MYSQL, fetch }, client]) {
    await using db = connectPlanetscale(target, {
      cast: (_field, value) => Number(value),
      format: (text) => text.replace("?", "'formatted'"),
    });
    expect((await db.query("select ?", [1])).rows).toEqual([{ n: 7 }]);
    expect(sent.splice(0)).toContain("select 'formatted'");
  }
});

describe("connect() refuses a value option that it cannot apply", () => {
  test("beside a connector, which has its options already", () => {
    expect(problemsOf(() => connect([URL, own()], { transform: "camel" }))).toMatchObject([
      { path: "transform", allowed: expect.stringContaining("each connector") },
    ]);
    expect(refusedPaths(() => connectNeon(atNeon(), { timestamp: "utc" }))).toEqual(["timestamp"]);
    expect(refusedPaths(() => connectPlanetscale(planetscale(MYSQL), { cast: castValue })))
      .toEqual(["cast"]);
  });

  test("if a target has another value", () => {
    const target = [URL, { url: URL, transform: "kebab" }] as const;
    expect(refusedPaths(() => connect(target, { transform: "camel" })))
      .toEqual(["connect([…])[1].transform"]);
    const client = { config: { url: MYSQL, cast: String }, execute() {} };
    expect(refusedPaths(() => connectPlanetscale(client, { cast: castValue })))
      .toEqual(["connect(…).cast"]);
  });

  test.each([[[URL, URL]], [undefined]])(
    "if it is invalid: once, and also with deferUrlCheck (%#)",
    (target) => {
      const options = { transform: "snake", timestamp: 1, deferUrlCheck: true } as object;
      expect(problemsOf(() => connect(target, options)).map(({ path, value }) => [path, value]))
        .toEqual(expect.arrayContaining([["transform", "an unknown value"]]));
      expect(refusedPaths(() => connect(target, options)).filter((path) => !/connect/.test(path)))
        .toEqual(["timestamp", "transform"]);
    },
  );

  test("a valid one does not keep deferUrlCheck from deferring", async () => {
    await using db = connect(undefined, { transform: "camel", deferUrlCheck: true });
    await expect(db.query("select 1")).rejects.toMatchObject({ code: "OPTION" });
  });

  test("a valid one does not turn a promise into a target without an address", () => {
    const problems = problemsOf(() =>
      connect(Promise.resolve(URL) as never, { transform: "camel" })
    );
    expect(problems).toMatchObject([{ value: "a promise" }]);
  });

  test("a misspelt one is pointed to the second argument", () => {
    const problems = problemsOf(() => connect({ url: URL, transfrom: 1 } as never));
    expect(problems).toMatchObject([{ allowed: "connect(url, { transform })" }]);
  });
});

describe("endpoints that differ in a value option", () => {
  const pool = { by: { getByName() {} }, endpoint: "shop" } as never;
  // The test's own functions would be reformatted before they run.
  const compiled = (source: string) => runInNewContext(source) as (name: string) => string;
  const joining = (gap: string) => compiled(`(name) => name + "${gap}"`);

  test.each<[string, () => Connector[]]>([
    ["transform", () => [own({ transform: "camel" }), own(), own()]],
    ["transform", () => [own({ transform: "camel" }), own({ transform: "pascal" })]],
    ["transform", () => [own({ transform: "camel" }), atNeon()]],
    ["transform", () => [pooled(own({ transform: "camel" }), pool), own()]],
    ["transform", () => [own(), postgresJs(URL, { transform: postgresPackage.toCamel })]],
    ["transform", () => [own({ transform: { row: (row) => [row] } }), own({ transform: {} })]],
    ["types", () => [own(), own({ types: { bigint: BIGINT } })]],
    ["types", () => [BigInt, Number].map((parse) => own({ types: { n: { ...BIGINT, parse } } }))],
    ["types", () => [atNeon({ types: { getTypeParser: () => String } }), atNeon()]],
    ["timestamp", () => [atNeon({ timestamp: "utc" }), atNeon()]],
    [
      "timestamp",
      () => [own({ timestamp: "utc" }), remote({ url: "https://a.invalid", token: "t" })],
    ],
    ["connection.timezone", () => [own({ connection: { TimeZone: "Asia/Tokyo" } }), own()]],
    ["cast", () => [planetscale({ url: MYSQL, cast: String }), planetscale(MYSQL)]],
    ["connection.search_path", () => [postgres(`${URL}?search_path=acme`), own()]],
    ["connection.search_path", () => [own(), postgres(`${URL}?options=-c%20search_path%3Dacme`)]],
    ["connection.search_path", () => [postgresJs(`${URL}?search_path=acme`), postgresJs(URL)]],
    [
      "connection.search_path",
      () => [atNeon({ url: `${URL}?options=--search-path%3Da` }), atNeon()],
    ],
    [
      "connection.search_path",
      () => ['"Acme"', "Acme"].map((schema) => own({ connection: { search_path: schema } })),
    ],
    ["connection.role", () => [pooled(own({ connection: { role: "acme" } }), pool), own()]],
    ["connection.app.tenant", () => [1, 2].map((id) => own({ connection: { "app.tenant": id } }))],
    ["transform", () => [" ", "  "].map((gap) => own({ transform: { column: joining(gap) } }))],
  ])("are refused with the name %s (%#)", (name, connectors) => {
    const endpoints = connectors().map(endpointOf);
    expect(problemsOf(() => createHoldfast({ endpoints, warnings: false }))[0]).toEqual({
      path: `endpoints[1].connector.${name}`,
      value: 'another value than at the endpoint "e0"',
      allowed: expect.stringContaining(`connect([primary, replica], { ${name.split(".")[0]} })`),
    });
  });

  test.each<[string, () => Connector[]]>([
    ["the same options, written twice", () => [
      own({ transform: { column: (name) => name.trim() }, types: { n: { ...BIGINT } } }),
      own({ types: { n: { ...BIGINT } }, transform: { column: (name) => name.trim() } }),
    ]],
    ["empty options", () => [own({ types: {}, transform: {}, connection: {} }), own()]],
    ["other labels of types", () => [own({ types: { a: BIGINT } }), own({ types: { b: BIGINT } })]],
    ["a function with and without from", () => [
      own({ transform: { column: String } }),
      own({ transform: { column: { from: String } } }),
    ]],
    ["a case by its name and from postgres.js", () => [
      own({ transform: "camel" }),
      postgresJs(URL, { transform: postgresPackage.toCamel }),
    ]],
    ["parsers in the forms of two drivers", () => [
      own({ types: { bigint: BIGINT } }),
      atNeon({ types: { getTypeParser: () => BigInt } }),
    ]],
    ["the defaults of two drivers", () => [own(), atNeon()]],
    [
      "PlanetScale's default",
      () => [planetscale({ url: MYSQL, cast: castValue }), planetscale(MYSQL)],
    ],
    ["a time zone in the URL and in the options", () => [
      postgres(`${URL}?timezone=UTC`),
      own({ connection: { TimeZone: "utc", statement_timeout: 1 } }),
      postgres(`${URL}?options=-c%20timezone%3DUTC`),
    ]],
    ["a function in another layout", () => [
      own({ transform: { column: compiled("(name) =>\n  name.trim()") } }),
      own({ transform: { column: compiled("n=>n.trim()") } }),
    ]],
    ["one search_path in each form", () => [
      postgres(`${URL}?search_path=acme,public`),
      postgresJs(URL, { connection: { search_path: '"acme", Public' } }),
      atNeon({ url: `${URL}?options=endpoint%3Dep-a%20-csearch_path%3Dacme,public` }),
    ]],
    ["another login, and settings for one server", () => [
      own({ connection: { default_transaction_isolation: "serializable" } }),
      postgres(URL.replace("app", "reader"), {
        applicationName: "reports",
        statementTimeoutMs: 60_000,
        connection: {
          default_transaction_read_only: "on",
          work_mem: "1GB",
          "auto_explain.log_min_duration": 0,
        },
      }),
    ]],
    ["a connector whose options are unknown", () => [own({ transform: "camel" }), scripted()]],
  ])("are accepted with %s", async (_, connectors) => {
    expect(await warningsOf(connectors())).toEqual([]);
  });

  test("are refused by connect(), which names the target and shows no value", () => {
    const connecting = () => connect([`${URL}?options=-c%20role%3Dacme`, URL]);
    expect(connecting).toThrow("connection.role in connect([…])[1]");
    expect(connecting).not.toThrow("acme");
  });

  test("are refused by addEndpoint(), which then adds nothing", async () => {
    await using db = createHoldfast({ endpoints: [endpointOf(own({ timestamp: "utc" }), 0)] });
    db.addEndpoint(endpointOf(own({ timestamp: "utc" }), 1));
    expect(refusedPaths(() => db.addEndpoint(endpointOf(own(), 2))))
      .toEqual(["endpoint.connector.timestamp"]);
    expect(db.stats().endpoints).toHaveLength(2);
  });
});
