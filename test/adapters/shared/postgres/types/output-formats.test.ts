/** Values are the same whatever DateStyle, IntervalStyle and bytea_output the role or the database has. */

import { Buffer } from "node:buffer";
import { Kysely, sql } from "kysely";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { HoldfastDialect } from "../../../../../adapters/integrations/kysely/mod.ts";
import { postgres, type PostgresOptions } from "../../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { startPooler, whyNoPooler } from "../../../../support/cluster/pooler.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const STYLES = [
  "ISO, DMY",
  "SQL, DMY",
  "SQL, MDY",
  "SQL, YMD",
  "Postgres, DMY",
  "Postgres, MDY",
  "German",
];
/** Winter, summer, and both times that a clock shows 02:30 in Berlin and 01:30 in New York. */
const INSTANTS = [
  "2026-03-04T10:00:00.123Z",
  "2026-07-08T23:30:00Z",
  "2026-10-25T00:30:00Z",
  "2026-10-25T01:30:00Z",
  "2026-11-01T05:30:00Z",
  "2026-11-01T06:30:00Z",
].map((text) => new Date(text));

describe.skipIf(missing)(`output formats ${missing ?? ""}`, () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(
      "create function set_local(text, text) returns text language sql as " +
        "'select set_config($1, $2, true)'",
    );
  });
  afterAll(() => cluster?.stop());

  const open = (
    connection: PostgresOptions["connection"] = {},
    url = cluster.primary.url(),
  ): Holdfast =>
    createHoldfast({ endpoints: [{ id: "a", connector: postgres({ url, connection }) }] });
  const first = async (db: Holdfast, text: string, ...params: unknown[]): Promise<unknown> =>
    (await db.query(text, params)).rows[0]?.["v"];

  test.each(STYLES)("dates and times are parsed in DateStyle %s", async (datestyle) => {
    for (
      const timezone of [
        "UTC",
        "Europe/Berlin",
        "America/New_York",
        "Asia/Kathmandu",
        "Asia/Kolkata",
        "UTC+3",
        "-5.5",
      ]
    ) {
      await using db = open({ datestyle, timezone });
      for (let run = 0; run < 3; run++) {
        expect(await first(db, "select $1::timestamptz[] as v", INSTANTS)).toEqual(INSTANTS);
      }
    }
    await using db = open({ datestyle, timezone: "UTC" });
    expect(
      (await db.query(`select date '2026-03-04' as a, date '0044-03-15 BC' as b,
      timestamp '2026-03-04 10:00:00.5' as c, timestamptz '0001-02-03 00:00Z BC' as d`)).rows,
    ).toEqual([{
      a: new Date("2026-03-04Z"),
      b: new Date("-000043-03-15T00:00Z"),
      c: new Date(2026, 2, 4, 10, 0, 0, 500),
      d: new Date("0000-02-03T00:00Z"),
    }]);
  });

  test("the session's configured DateStyle is not overridden", async () => {
    await using db = open({ datestyle: "SQL, DMY" });
    expect(await first(db, "select $1::date::text as v", "04/03/2026")).toBe("04/03/2026");
  });

  test("timestamps with years before 100 or with offsets in seconds round-trip", async () => {
    await using db = open({ timezone: "America/New_York" });
    const instants = [
      "0001-01-01T00:00Z",
      "0099-06-01T00:00Z",
      "1800-01-01T00:00Z",
      "+012345-01-01T00:00Z",
    ];
    for (const instant of instants.map((text) => new Date(text))) {
      expect(await first(db, "select $1 as v", instant)).toEqual(instant);
    }
  });

  test("a string parameter for a date or a time is sent unchanged", async () => {
    await using db = open();
    for (let run = 0; run < 3; run++) {
      const text = "2026-03-04 10:00:00.123456";
      expect(await first(db, "select $1::timestamp::text as v", text)).toBe(text);
      expect(await first(db, "select $1::date[]::text as v", ["infinity"])).toBe("{infinity}");
      await expect(first(db, "select $1::date as v", "2026-02-30")).rejects.toMatchObject({
        sqlState: "22008",
      });
    }
  });

  const DAY_FIRST = "set local datestyle = 'SQL, DMY'";
  const SET_CONFIG = "select set_config($1, $2, true)";
  const CHANGES: [string, readonly (string | readonly [string, ...string[]])[]][] = [
    ["SET", [DAY_FIRST, "set local timezone = 'Asia/Tokyo'"]],
    ["SET TIME ZONE", ["set local time zone 'Asia/Tokyo'"]],
    ["a quoted name after a comment", [`/* a */ set local "DateStyle" = 'SQL, DMY'`]],
    ["a parameter", [[SET_CONFIG, "DateStyle", "SQL, DMY"]]],
    ["an expression", ["select set_config('date' || 'style', 'SQL, DMY', true)"]],
    ["a function", ["select set_local('datestyle', 'SQL, DMY')"]],
    ["a function, with the zone", ["select set_local('timezone', 'America/Chicago')"]],
    ["RESET ALL", [DAY_FIRST, "reset all"]],
    ["ROLLBACK TO", ["savepoint a", DAY_FIRST, "rollback to a"]],
  ];
  // A session in ISO sends steps together, and cannot know what a function among them sets.
  test.each([
    ...CHANGES.map(([how, before]) => ({ datestyle: "SQL, MDY", how, before })),
    ...CHANGES.filter(([how]) => how !== "a function")
      .map(([how, before]) => ({ datestyle: "ISO, MDY", how, before })),
  ])(
    "pipelined steps that start in $datestyle follow a DateStyle change by $how",
    async (given) => {
      const { datestyle, before } = given;
      const connection = await postgres({
        url: cluster.primary.url(),
        connection: { datestyle, timezone: "UTC" },
      }).connect({ timeoutMs: 10_000 });
      const steps = ["begin", ...before, "select timestamptz '2026-03-04 10:00Z' as v"].map(
        (one) => {
          const [text, ...params] = typeof one === "string" ? [one] : one;
          return { text, params, options: { prepare: true } };
        },
      );
      const outcome = await connection.runSteps?.(steps);
      await connection.close();
      expect(outcome?.failure).toBe(undefined);
      expect(outcome?.answers.at(-1)?.rows).toEqual([{ v: new Date("2026-03-04T10:00Z") }]);
    },
  );

  test.each([
    ["a script that sets the order", "set local datestyle = 'SQL, DMY'; select date '2026-03-04'"],
    ["an abbreviation before 1970", "select timestamptz '1900-01-01 00:00Z'"],
  ])("an ambiguous date is an error: %s", async (_, text) => {
    await using db = open({ datestyle: "SQL, MDY", timezone: "Europe/Amsterdam" });
    await expect(db.query(text)).rejects.toThrow("set datestyle = 'ISO'");
  });

  test("every byte value round-trips with bytea_output = escape", async () => {
    await using db = open({ bytea_output: "escape" });
    const bytes = Buffer.concat([
      Buffer.from("\\x41\\101"),
      Buffer.from(Array.from({ length: 256 }, (_, i) => i)),
    ]);
    expect(await first(db, "select $1::bytea[] as v", [bytes, Buffer.alloc(0)])).toEqual([
      bytes,
      Buffer.alloc(0),
    ]);
  });

  test.each(["postgres_verbose", "iso_8601", "sql_standard"])(
    "Kysely gets the same values with IntervalStyle %s as with the default formats",
    async (intervalstyle) => {
      const intervals = [
        "0",
        "1 year 2 mons",
        "-14 mons",
        "-3 days -04:05:06.5",
        "1 year -2 days 00:00:03.000001",
        "-0.25 sec",
        "-1 day +2 hours",
        "-1 mon +1 sec",
      ];
      const read = async (settings: Record<string, string>): Promise<unknown> => {
        await using db = open(settings);
        const kysely = new Kysely({ dialect: new HoldfastDialect(db) });
        const query = sql`select ${intervals}::interval[] as i, date '2026-03-04' as d,
          array[timestamptz '2026-03-04 10:00Z', null] as t, '\\x005c41'::bytea as b`;
        return (await query.execute(kysely)).rows;
      };
      const other = {
        intervalstyle,
        datestyle: "SQL, DMY",
        timezone: "Europe/Berlin",
        bytea_output: "escape",
      };
      expect(await read(other)).toEqual(await read({}));
    },
  );

  test.skipIf(whyNoPooler())(
    "formats set by ALTER DATABASE are parsed behind PgBouncer",
    async () => {
      await cluster.primary.query(`alter database postgres set datestyle = 'SQL, DMY';
      alter database postgres set timezone = 'Europe/Berlin'; alter database postgres set bytea_output = 'escape'`);
      await using pooler = await startPooler(cluster, { mode: "transaction" });
      await using db = open({}, pooler.url());
      const { rows } = await db.query("select $1 as t, $1::text as s, $2 as b", [
        INSTANTS[0],
        Buffer.from([0]),
      ]);
      expect(rows).toEqual([{
        t: INSTANTS[0],
        s: "04/03/2026 11:00:00.123 CET",
        b: Buffer.from([0]),
      }]);
    },
  );
});
