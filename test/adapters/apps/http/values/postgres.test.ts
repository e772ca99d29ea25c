/** Every type through the HTTP API and `holdfast/remote`, in a process outside UTC. */

// oxlint-disable vitest/expect-expect -- `expectRoundTrip` asserts

import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { postgresJs } from "../../../../../adapters/connectors/postgres-js/mod.ts";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { remote, type RemoteFetch } from "../../../../../adapters/connectors/remote/mod.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import {
  type Connector,
  createHoldfast,
  type Holdfast,
  tokenTableSql,
} from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { EVERY_TYPE, expressionsOf, type TypeRow } from "../../../shared/postgres/types/catalog.ts";
import { OWN_TYPES, SAMPLES } from "../../../shared/postgres/types/samples.ts";
import { type HttpApiFixture, startHttpApi, type TestRequestOptions } from "../fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const RUNS = { seed: 20_261_229, numRuns: 150 };
const LIMITS = { limits: { maxPerSecond: Infinity } };
const READERS: readonly TestRequestOptions[] = [
  { as: "write" },
  { as: "read" },
  { as: "read", headers: { accept: "application/x-ndjson" } },
];

const quoted = (text: string): string => `'${text.replaceAll("'", "''")}'`;
const hex = fc.uint8Array().map((bytes) => `\\x${Buffer.from(bytes).toString("hex")}`);
const days = fc.oneof(
  fc.integer({ min: -60_000, max: 20_000 }),
  fc.integer({ min: -2_400_000, max: 106_000_000 }),
);
const day = days.map((count) => `date '2000-01-01' + ${count}`);
const time = fc.tuple(day, fc.bigInt(0n, 86_399_999_999n)).map(([date, us]) =>
  `${date} + interval '${us} us'`
);
const decimal = fc.tuple(fc.bigInt(), fc.nat()).map(([whole, part]) => `${whole}.${part}1`);
const document = fc.oneof(
  fc.json({ maxDepth: 2, stringUnit: "grapheme-ascii" }).filter((text) => text !== "null"),
  hex.map((text) => JSON.stringify(text)),
  decimal,
  decimal.map((text) => `{"n": [${text}]}`),
);
const GENERATED: Readonly<Record<string, fc.Arbitrary<string>>> = {
  bytea: hex.map(quoted),
  text: fc.oneof(hex, fc.string(), document).map(quoted),
  date: day,
  timestamp: time,
  timestamptz: time,
  moment: time,
  tstzrange: time.map((from) => `tstzrange(${from}, null)`),
  interval: fc.tuple(fc.integer(), fc.integer()).map(([months, us]) => `'${months} mons ${us} us'`),
  float8: fc.double().map((value) => quoted(Object.is(value, -0) ? "-0" : `${value}`)),
  numeric: decimal,
  jsonb: document.map(quoted),
};

/** An expression and its type. */
type Typed = readonly [expression: string, type: string];

const generated: fc.Arbitrary<Typed> = fc.oneof(
  ...Object.entries(GENERATED).flatMap(([type, values]) => [
    values.map((value): Typed => [`(${value})::${type}`, type]),
    fc.array(values, { maxLength: 3 }).map((
      all,
    ): Typed => [`array[${[...all, "null"].join()}]::${type}[]`, `${type}[]`]),
  ]),
);

/** The JSON text of a value, as the API returns it. */
async function read(
  api: HttpApiFixture,
  expression: string,
  how?: TestRequestOptions,
): Promise<string> {
  const { text } = await api.request("POST /query", {
    statement: `select ${expression} as v, 1 as last`,
  }, how);
  return /\{"v":(.*),"last":1\}/s.exec(text)?.[1] ?? expect.fail(text);
}

async function expectRoundTrip(
  api: HttpApiFixture,
  [expression, type]: Typed,
  how?: TestRequestOptions,
): Promise<void> {
  const json = await read(api, expression, how);
  // A document keeps its content, not its white space.
  const cast = `::${type.replace(/^json\b/, "jsonb")}::text`;
  const statement = `select $1::${type}${cast} as back, (${expression})${cast} as stored`;
  const response = await api.app.request("/query", {
    method: "POST",
    headers: { authorization: `Bearer ${api.tokens[how?.as ?? "write"]}`, ...how?.headers },
    body: `{"statement":${JSON.stringify(statement)},"params":[${json}]}`,
  });
  expect(await response.text(), `${expression} as ${json}`).toMatch(/\{"back":(.*),"stored":\1\}/s);
}

describe.skipIf(missing)(`values over HTTP ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let api: HttpApiFixture;
  let far: Holdfast;
  let samples: readonly (readonly Typed[])[];
  const toApi: RemoteFetch = async (url, init) => await api.app.request(url, init);
  const remoteBy = (fetch: RemoteFetch, token = api.tokens.admin) =>
    remote({ url: "http://localhost", token, fetch });
  const only = (
    connector: Connector,
  ) => ({ endpoints: [{ id: "a", role: "primary", connector }], alerts: false } as const);

  beforeAll(async () => {
    vi.stubEnv("TZ", "America/New_York");
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`${OWN_TYPES}; create domain document as jsonb;
      create table kept (doc jsonb, own document, docs jsonb[], note text, at timestamptz, data bytea, flag bool);
      ${tokenTableSql("postgres")}`);
    api = await startHttpApi(cluster, LIMITS);
    far = createHoldfast(only(remoteBy(toApi)));
    const { rows } = await api.db.query<TypeRow>(EVERY_TYPE);
    samples = rows.filter(({ name }) => name in SAMPLES).map((type) => {
      const { scalars, arrays, withNull } = expressionsOf(type);
      return [
        ...scalars.map((one): Typed => [one, type.sql]),
        ...[...arrays, ...withNull.flat()].map((one): Typed => [one, `${type.sql}[]`]),
      ].filter(([one]) => !one.startsWith("null"));
    });
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await far?.close();
    await api?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  test("the samples of every type can be sent back", async () => {
    // A response has one `null` for that of SQL and that of JSON. Nested arrays for a domain over arrays are its values.
    const isAmbiguous = /'null'::json|^array\[\[.*::(?:scores|moods)\[\]$/;
    for (const ofType of samples) {
      await Promise.all(
        ofType.filter(([one]) => !isAmbiguous.test(one)).map((one) => expectRoundTrip(api, one)),
      );
    }
  }, 120_000);

  test("generated values can be sent back, with each token and as JSON lines", async () => {
    await fc.assert(
      fc.property(
        generated,
        fc.constantFrom(...READERS),
        (value, how) => expectRoundTrip(api, value, how),
      ),
      RUNS,
    );
  }, 120_000);

  test("a long array keeps its microseconds", async () => {
    await expectRoundTrip(api, [
      "array_fill(timestamp '2026-01-01 10:00:00.123456', '{5000}')",
      "timestamp[]",
    ]);
  });

  test.each<[string, () => Connector]>([
    ["postgres-js", () => postgresJs(cluster.primary.url())],
    ["timestamp: local", () => postgres(cluster.primary.url(), { timestamp: "local" })],
    ["remote", () => remoteBy(toApi)],
    [
      "neon",
      () =>
        neon({
          url: `postgres://a:${api.tokens.write}@localhost/a`,
          sqlUrl: "http://localhost/sql",
          fetch: toApi,
        }),
    ],
  ])("bytes and times can be sent back to an API over %s", async (_, connector) => {
    await using other = await startHttpApi(cluster, LIMITS, only(connector()));
    for (const type of ["bytea", "date", "timestamp", "timestamptz"]) {
      const text = type === "bytea" ? "'\\x00ff'" : "'2026-03-08 02:30:00.000001'";
      await expectRoundTrip(other, [`${text}::${type}`, type]);
      await expectRoundTrip(other, [`array[${text}]::${type}[]`, `${type}[]`]);
    }
  });

  test.each([
    ["timestamptz '2026-01-01 10:00Z'", "2026-01-01T10:00:00.000Z"],
    ["timestamptz '2026-01-01 10:00:00.1234Z'", "2026-01-01T10:00:00.123400Z"],
    ["timestamp '2026-01-01 10:00'", "2026-01-01T10:00:00.000Z"],
    ["date '2026-01-01'", "2026-01-01T00:00:00.000Z"],
    ["timestamptz 'infinity'", "Infinity"],
  ])("%s is %s", async (expression, text) => {
    expect(await read(api, expression)).toBe(`"${text}"`);
  });

  test("a write stores each value by its column, and its key returns the same row again", async () => {
    const row = {
      doc: true,
      flag: true,
      note: "\\x41",
      data: "\\x41",
      at: "2026-01-01T10:00:00.000001Z",
    };
    const names = Object.keys(row).join();
    const body = {
      statement: `insert into kept (${names}) values (?, ?, ?, ?, ?) returning ${names}`,
      params: Object.values(row),
    };
    for (let run = 0; run < 3; run++) {
      expect((await api.request("POST /execute", { ...body, idempotencyKey: "k" })).body)
        .toMatchObject({ rows: [row] });
      expect((await api.request("POST /transaction", { statements: [body] })).body).toMatchObject({
        results: [{ rows: [row] }],
      });
    }
  });

  test("the client's types and transform apply", async () => {
    const types = { day: { to: 1082, from: [1082], parse: String, serialize: String } };
    await using other = await startHttpApi(
      cluster,
      {},
      only(postgres(cluster.primary.url(), { types, transform: "camel" })),
    );
    const statement =
      "select date '2026-01-01' as a_day, timestamptz '2026-01-01 10:00:00.000001Z' as a_time";
    expect((await other.request("POST /query", { statement })).body["rows"])
      .toEqual([{ aDay: "2026-01-01", aTime: "2026-01-01T10:00:00.000001Z" }]);
  });

  async function expectAsDirect(
    text: string,
    params: readonly unknown[] = [],
    db = far,
  ): Promise<unknown[]> {
    const { rows } = await api.db.query<unknown[]>(text, params, { rowMode: "array" });
    expect((await db.query(text, params, { rowMode: "array" })).rows, `the rows of ${text}`)
      .toStrictEqual(rows);
    return rows[0] ?? [];
  }

  /** Compares the results, and then uses them as parameters where a direct client can. */
  async function expectValuesAsDirect(all: readonly Typed[]): Promise<void> {
    const values = await expectAsDirect(`select ${all.map(([expression]) => expression).join()}`);
    const sent = all.map(([, type], i) => ({ type, value: values[i] }))
      .filter(({ type, value }) =>
        ![value].flat(2).some((one) => one instanceof Date && Number.isNaN(+one)) &&
        !/^(?:json|(?:scores|moods)\[)/.test(type)
      );
    await expectAsDirect(
      `select 1${sent.map(({ type }) => `, ?::${type}::text`).join("")}`,
      sent.map(({ value }) => value),
    );
  }

  test("remote has the values of a direct client, for every type", async () => {
    for (const ofType of samples) await expectValuesAsDirect(ofType);
    await fc.assert(fc.property(fc.array(generated, { minLength: 1 }), expectValuesAsDirect), {
      ...RUNS,
      numRuns: 50,
    });
  }, 120_000);

  test("remote stores documents as a direct client does", async () => {
    const value = fc.jsonValue({ maxDepth: 2, stringUnit: "grapheme-ascii" });
    const values = fc.oneof(
      fc.array(value),
      fc.record({ value }),
      fc.string().map((text) => `a${text}`),
      fc.integer(),
    );
    const text =
      "insert into kept (doc, own, docs) values (?, ?, ?) returning doc::text, own::text, docs::text";
    await fc.assert(
      fc.property(
        values,
        async (one) => void await expectAsDirect(text, [one, one, [{ one }, "word"]]),
      ),
      { ...RUNS, numRuns: 50 },
    );
  }, 120_000);

  test.each<[string, unknown[]]>([
    ["select ?, ?, ?, ?, ?", [true, new Date(5), 7n, Buffer.from("a"), 1]],
    ["select jsonb_build_array(?, ?), ? - interval '1 day'", [true, 7n, new Date(5)]],
    ["select length(?), ?::point, ?::bytea", [Buffer.from([0, 255]), [1, 2], [1, 2]]],
    ["select ?::timestamptz, ?::timestamptz", [1_800_000_000_000, "2026-01-01 10:00 GMT+2"]],
    ["select ?::mood[]", [["ok"]]],
    ["insert into kept (note) values (?) returning note", [Buffer.from("7")]],
  ])("remote encodes the parameters of %s as a direct client does", async (text, params) => {
    await expectAsDirect(text, params);
    const batch = [{ text, params }];
    expect((await far.batch(batch))[0]?.rows).toEqual((await api.db.batch(batch))[0]?.rows);
    if (text.startsWith("insert")) return;
    await using reader = createHoldfast(only(remoteBy(toApi, api.tokens.read)));
    await expectAsDirect(text, params, reader);
  });

  test("remote still reads a string as JSON or as hex if it is that", async () => {
    const { rows } = await far.query(
      "select ?::jsonb as a, ?::jsonb[] as b, ?::bytea as c, '7'::text = ? as d",
      ["[1]", ["{}"], "\\x41", 7n],
    );
    expect(rows).toEqual([{ a: [1], b: [{}], c: Buffer.from("A"), d: true }]);
  });

  test("remote still reads the digits of a day", async () => {
    expect((await far.query("select ?::date::text as day", [20_260_131])).rows).toEqual([{
      day: "2026-01-31",
    }]);
  });

  test("remote asks an HTTP API that does not know typed requests only once", async () => {
    let refused = 0;
    await using db = createHoldfast(only(remoteBy(async (url, init) => {
      if (init.method === "GET") return await toApi(url, init);
      const text = await new Response(init.body).text();
      if (text.includes('"typed"')) refused++;
      return await toApi(url, { ...init, body: text.replace('"typed"', '"typed, but unknown"') });
    })));
    for (let run = 0; run < 2; run++) {
      await expectAsDirect("select ?::bytea, ?::int[]", [Buffer.from("a"), [1]], db);
    }
    expect(refused).toBe(1);
  });

  test.each([[["array", "["]], [["bytes", "zz"]], [["bigint", "x"]], [["constructor", ""]], [[]]])(
    "the typed parameter %j is refused",
    async (parameter) => {
      const body = { statement: "select $1", params: [parameter], raw: true, typed: true };
      expect((await api.request("POST /query", body)).body.error).toMatchObject({
        code: "MALFORMED",
        executed: "no",
      });
    },
  );
});
