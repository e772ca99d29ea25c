/** Whoever moves over from `@neondatabase/serverless` keeps his values: of every type, both ways, wherever he is. */

import process from "node:process";
import { neon as driver, neonConfig, types } from "@neondatabase/serverless";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import type { Connection } from "../../../../src/ports/connector.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Double, startDouble } from "./double.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const LIMIT = { timeoutMs: 5_000 };
const PREPARE = { prepare: true };
const ZONES = ["UTC", "America/New_York", "Asia/Kolkata", "Europe/London", "Australia/Lord_Howe"];

/** By type. */
const VALUES: Readonly<Record<string, readonly string[]>> = {
  bool: ["true", "false"],
  int2: ["-1"],
  int4: ["2147483647"],
  int8: ["9007199254740993"],
  oid: ["3"],
  float4: ["0.1", "NaN"],
  float8: ["1.5", "-Infinity", "-0", "5e-324"],
  numeric: ["1.50", "NaN"],
  text: ["grüße 🐘", ""],
  varchar: ["x"],
  name: ["x"],
  '"char"': ["x"],
  "char(3)": ["x"],
  bytea: [String.raw`\x00ff`, ""],
  // In the last days of March and October, and in April, clocks go forward or back somewhere here.
  timestamp: [
    "2026-07-01 10:00:00.123456",
    "2026-03-08 02:30:00",
    "2026-11-01 01:30:00",
    "2026-03-29 01:30:00",
    "2026-04-05 01:45:00",
    "1850-01-01 00:00:00",
    "0099-07-01 10:00:00",
    "0044-03-15 12:00:00 BC",
    "12026-07-01 00:00:00",
    "infinity",
    "-infinity",
  ],
  timestamptz: [
    "2026-07-01 10:00:00.5+02",
    "0044-03-15 12:00:00+00 BC",
    "1850-01-01 00:00:00+00",
    "infinity",
  ],
  date: ["2026-07-01", "2026-03-08", "0099-01-01", "0044-03-15 BC", "infinity", "-infinity"],
  time: ["10:00:00"],
  timetz: ["10:00:00+02"],
  interval: ["1 year 2 mons -3 days 04:05:06.789", "-00:00:00.5", "0", "100:00:00.000001"],
  json: ['{"a":[1,null]}', "null", "2"],
  jsonb: ['{"a":[1,null]}', '"x"'],
  uuid: ["c0ffee00-0000-4000-8000-000000000000"],
  inet: ["10.0.0.1"],
  cidr: ["10.0.0.0/8"],
  macaddr: ["08:00:2b:01:02:03"],
  money: ["$1.50"],
  point: ["(1,-2.5e+10)"],
  circle: ["<(1,2),3>"],
  box: ["(3,4),(1,2)"],
  lseg: ["[(1,2),(3,4)]"],
  path: ["((1,2),(3,4))"],
  polygon: ["((1,2),(3,4))"],
  line: ["{1,2,3}"],
  bit: ["1"],
  xml: ["<a/>"],
  int4range: ["[1,5)"],
  tsvector: ["'a' 'b'"],
  pg_lsn: ["0/1"],
};

/** Types whose arrays the driver reads. Of `numeric` it rounds them. */
const ARRAYS =
  "bool int2 int4 int8 oid float4 float8 text varchar bytea timestamp timestamptz date time timetz interval json jsonb uuid inet cidr macaddr"
    .split(" ");

describe.skipIf(missing)(`values compared with Neon's driver ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let double: Double;
  let http: Connection;
  let line: Connection;
  const zone = process.env["TZ"];
  const endpoint = neonConfig.fetchEndpoint;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    double = await startDouble(cluster.primary.port);
    neonConfig.fetchEndpoint = () => double.options().sqlUrl;
    http = await neon({ ...double.options(), timestamp: "local" }).connect(LIMIT);
    line = await neon({ ...double.options(), timestamp: "local" }).connect(LIMIT);
    await line.run("begin", [], PREPARE);
  });
  afterEach(() => setZone(zone));
  afterAll(async () => {
    neonConfig.fetchEndpoint = endpoint;
    await Promise.all([http, line].map((each) => each?.close()));
    await double?.close();
    await cluster?.stop();
  });

  function setZone(to: string | undefined): void {
    if (to === undefined) delete process.env["TZ"];
    else process.env["TZ"] = to;
  }

  /** What the driver gives, and what comes by HTTP and over a session. */
  async function compared(
    text: string,
    params: readonly unknown[] = [],
  ): Promise<{ readonly given: unknown; readonly expected: unknown }> {
    const [expected] = await driver(double.options().url).query(text, [...params]);
    const given: unknown[] = [];
    for (const connection of [http, line]) {
      given.push(plain((await connection.run(text, params, PREPARE)).rows[0]));
    }
    return { given, expected: [plain(expected), plain(expected)] };
  }

  describe.each(ZONES)("in %s", (to) => {
    test("results are parsed as the driver parses them", async () => {
      setZone(to);
      const columns = Object.entries(VALUES).flatMap(([type, texts]) =>
        texts.map((text) => `${literal(text)}::${type}`)
      );
      const arrays = ARRAYS.map((type) =>
        `array[${VALUES[type]?.map(literal).join()}, null]::${type}[]`
      );
      const { given, expected } = await compared(
        `select ${
          [...columns, ...arrays].map((one, i) => `${one} as "${i} ${one.replaceAll('"', "")}"`)
            .join()
        }`,
      );
      expect(given).toEqual(expected);
    });

    test.each([
      ["2026-07-01T10:00:00.123Z"],
      ["2026-11-01T05:30:00.000Z"],
      ["1850-01-01T00:00:00.000Z"],
      ["-000043-03-15T12:00:00.000Z"],
    ])("the date %s is stored as the driver stores it, and round-trips", async (iso) => {
      setZone(to);
      const date = new Date(iso);
      const { given, expected } = await compared(
        "select $1::timestamp as a, $1::timestamp::text as b, $2::date as c, $3::timestamp[] as d",
        [date, date, [date, null]],
      );
      expect(given).toEqual(expected);
      const text = "select $1::timestamp as a, $2::timestamptz as b";
      expect((await http.run(text, [date, date], PREPARE)).rows).toEqual([{ a: date, b: date }]);
    });
  });

  test("other parameters are serialised as the driver serialises them", async () => {
    const interval = types.getTypeParser(1186)("1 day 02:00:00") as unknown;
    const nested = [[1, 2], [3, 4]];
    const texts = ["a,b", "NULL", null, ""];
    const bytes = Buffer.from([0, 255]);
    const { given, expected } = await compared(
      `select $1::int as a, $2::int8 as b, $3::text as c, $4::bytea as d, $5::jsonb as e, $6::int[] as f,
       $7::text[] as g, $8::interval as h, $9::bool as i, $10::text as j, $11::bytea[] as k`,
      [7, 9007199254740993n, "é'", bytes, { a: [1] }, nested, texts, interval, true, null, [bytes]],
    );
    expect(given).toEqual(expected);
  });

  test("a returned interval can be passed as a parameter", async () => {
    const text = "select interval '1 year -3 days 04:05:06.789' as x";
    const { rows: [row] } = await http.run(text, [], PREPARE);
    const again = await http.run("select $1::interval::text as x", [row?.["x"]], PREPARE);
    expect(again.rows).toEqual([{ x: "1 year -3 days +04:05:06.789" }]);
    expect(String(row?.["x"])).toContain("1 years");
  });

  test("the types option changes result parsing, except for internal queries", async () => {
    const own = {
      getTypeParser: (type: number) => type === 1186 ? String : (text: string) => `${type}:${text}`,
    };
    const connection = await neon({ ...double.options(), types: own }).connect(LIMIT);
    const text = "select interval '1 day' as a, 7 as b";
    expect((await connection.run(text, [], PREPARE)).rows).toEqual([{ a: "1 day", b: "23:7" }]);
    expect(await connection.inspect()).toMatchObject({ role: "primary" });
    await connection.close();
    expect(neon({ ...double.options(), types: {} as typeof own }).problems).toMatchObject([
      { path: "types" },
    ]);
  });
});

function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** Without classes: what a value says of itself and does. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return { kind: value.constructor.name, bytes: [...value] };
  if (value instanceof Date) return `date ${value.getTime()}`;
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).map(([key, inner]) => [key, plain(inner)]);
  const iso = "toISO" in value && typeof value.toISO === "function" ? value.toISO() as string : "";
  return { ...Object.fromEntries(entries) as object, iso };
}
