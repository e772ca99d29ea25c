/** The option `temporal`: dates are read as Temporal values, and what was read can be written back. */

import { sql as drizzleSql } from "drizzle-orm";
import { date, integer, pgTable, timestamp } from "drizzle-orm/pg-core";
import { Kysely, sql as kyselySql } from "kysely";
import { beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { connect as connectNeon, neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { connect as connectPlanetScale } from "../../../../../adapters/connectors/planetscale/mod.ts";
import {
  connect,
  postgres,
  type ValueOptions,
} from "../../../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../../../adapters/connectors/remote/mod.ts";
import { holdfastApp } from "../../../../../adapters/apps/http/mod.ts";
import { pooled } from "../../../../../adapters/integrations/cloudflare/pool/pooled.ts";
import dropIn from "../../../../../adapters/integrations/compat/postgres/mod.ts";
import { copyFrom } from "../../../../../adapters/integrations/copy/mod.ts";
import { drizzle } from "../../../../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../../../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../../../../adapters/integrations/pg/mod.ts";
import { type Holdfast, OptionError, sql, tokenTableSql } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { countRoundTrips } from "../../../../system/workerd/round-trips.ts";
import { createTokens } from "../../../apps/http/fixture.ts";
import { type Double, startDouble } from "../../../connectors/neon/double.ts";
import { VERSIONS } from "../../../connectors/postgres-js/versions.ts";

const INSTANT = Temporal.Instant.from("2026-03-01T02:00:00.123456Z");
const WALL = Temporal.PlainDateTime.from("2026-03-08T02:30:00.000001"); // New York skips this hour
const DAY = Temporal.PlainDate.from("2026-03-01");

/** Each type's input text, and the text of the value that is read. */
const SAMPLES = {
  timestamptz: [
    ["2026-03-01 02:00:00.123456Z", "Instant 2026-03-01T02:00:00.123456Z"],
    ["2026-11-01 05:30:00.000001Z", "Instant 2026-11-01T05:30:00.000001Z"],
    ["1969-12-31 23:59:59.999999Z", "Instant 1969-12-31T23:59:59.999999Z"],
    ["1850-06-15 12:00:00.5Z", "Instant 1850-06-15T12:00:00.5Z"], // at -04:56:02
    ["0044-03-15 12:00:00.000001Z BC", "Instant -000043-03-15T12:00:00.000001Z"],
    ["12026-03-01 02:00:00.000001Z", "Instant +012026-03-01T02:00:00.000001Z"],
    ["275760-09-13 00:00:00Z", "Instant +275760-09-13T00:00:00Z"],
    ["infinity", Infinity],
  ],
  timestamp: [
    ["2026-03-08 02:30:00.000001", "PlainDateTime 2026-03-08T02:30:00.000001"],
    ["0001-02-29 23:00:00.000001 BC", "PlainDateTime 0000-02-29T23:00:00.000001"],
    ["0099-01-01 00:00:00", "PlainDateTime 0099-01-01T00:00:00"],
    ["12026-03-01 02:00:00.5", "PlainDateTime +012026-03-01T02:00:00.5"],
    ["-infinity", -Infinity],
  ],
  date: [
    ["2026-03-04", "PlainDate 2026-03-04"],
    ["4713-01-01 BC", "PlainDate -004712-01-01"],
    ["275760-09-13", "PlainDate +275760-09-13"],
    ["infinity", Infinity],
  ],
} as const;
const TYPES = Object.keys(SAMPLES) as (keyof typeof SAMPLES)[];

/** Replaces each Temporal value with its class and its text. */
function shown(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(shown);
  if (typeof value !== "object" || value === null || value instanceof Date) return value;
  const [, name] = /Temporal\.(\w+)/.exec(Object.prototype.toString.call(value)) ?? [];
  if (name) return `${name} ${value as unknown as string}`;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, shown(one)]));
}

async function first(call: PromiseLike<{ rows: readonly object[] }>): Promise<unknown> {
  return Object.values((await call).rows[0] ?? {})[0];
}

describe("the option", () => {
  const url = "postgres://app:secret@ep-a.neon.tech/shop", temporal = true;

  test("is refused in a runtime without Temporal", () => {
    vi.stubGlobal("Temporal", undefined);
    onTestFinished(() => void vi.unstubAllGlobals());
    for (const open of [connect, connectNeon]) {
      expect(() => open(url, { temporal })).toThrow(OptionError);
      expect(() => open({ url, temporal })).toThrow("a runtime that has Temporal");
    }
  });

  test.each<[string, () => unknown]>([
    ["PlanetScale", () => connectPlanetScale("mysql://u:p@a.psdb.cloud/d", { temporal } as never)],
    ["remote", () => connect(remote({ url: "https://a.test", token: "t", temporal } as never))],
    ["postgres.js", () => connect(VERSIONS[0]!.postgresJs(url, { temporal } as never))],
    ["the drop-in for postgres.js", () => dropIn(url, { temporal } as never)],
    [
      "Neon with types",
      () => connectNeon(url, { temporal, types: { getTypeParser: () => String } }),
    ],
    ["endpoints that differ", () => connect([postgres({ url, temporal }), postgres(url)])],
    ["drivers that differ", () => connect([postgres(url), neon({ url, temporal })])],
    ["a pool object", () => {
      const by = { getByName() {} } as never;
      return connect(pooled(postgres({ url, temporal }), { by, endpoint: "shop" }));
    }],
  ])("is refused by %s", (_, open) => {
    expect(open).toThrow(OptionError);
    expect(open).toThrow("temporal");
  });

  test("counts as not set if it is false", async () => {
    await using db = connect([postgres({ url, temporal: false }), neon(url)]);
    expect(db).toBeDefined();
  });
});

describe.skipIf(whyNoCluster())("a session in New York, and a process in Berlin", () => {
  let cluster: Cluster, double: Double;
  beforeAll(async () => {
    vi.stubEnv("TZ", "Europe/Berlin");
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`alter role all set timezone = 'America/New_York';
      create domain moment as timestamptz;
      create table t (id int, "timestamptz" timestamptz, "timestamp" timestamp, "date" date, moment moment);
      ${tokenTableSql("postgres")}`);
    double = await startDouble(cluster.primary.port);
    return async () => {
      vi.unstubAllEnvs();
      await double.close();
      await cluster.stop();
    };
  }, 60_000);
  beforeEach(() => cluster.primary.query("truncate t, holdfast_token"));

  function client(options: ValueOptions = {}, driver = "postgres"): Holdfast {
    const all = { temporal: true, ...options };
    const db = driver === "neon"
      ? connect(neon({ ...double.options(), ...all as object }))
      : connect(cluster.primary.url(), all);
    onTestFinished(() => db.close());
    return db;
  }

  describe.each(["postgres", "neon"])("over %s", (driver) => {
    test.each(TYPES)("a %s is read, and finds and stores the same value", async (type) => {
      const db = client({}, driver), column = sql.identifier(type);
      for (const [text, expected] of SAMPLES[type]) {
        await db.query(`truncate t; insert into t (id, "${type}") values (1, '${text}')`);
        const value = await first(db.sql`select ${column} from t`);
        const list = await first(db.sql`select array[[${column}, null]] from t`);
        expect(shown([value, list])).toEqual([expected, [[expected, null]]]);
        await db.sql`insert into t ${sql.insert({ id: 2, [type]: value })}`;
        const found = await first(db.sql`
          select count(*)::int from t where (${column}, id) <= (${value}, 2) and ${column} = ${value}
            and ${column} = any(${list}) and ${column} ${sql.in([value])}
            and (${column}, 0) ${sql.in([sql`(${value}, 0)`])}`);
        expect({ text, found }).toEqual({ text, found: 2 });
      }
    });

    test("an insert of more than 65,535 values keeps them", async () => {
      const db = client({}, driver);
      const row = { timestamptz: INSTANT, timestamp: WALL, date: DAY, moment: INSTANT };
      const early = { ...row, timestamp: WALL.with({ year: -43 }), date: Infinity };
      const asDate = { ...row, timestamp: INSTANT, date: INSTANT };
      const rows = [asDate, early, ...Array.from({ length: 16_400 }, () => row)];
      await db.sql`insert into t ${sql.insert(rows)}`;
      const stored = await db.sql`
        select distinct "timestamptz", "timestamp", "date", moment from t order by 2`;
      const local = INSTANT.toZonedDateTimeISO("America/New_York");
      const cast = { ...row, timestamp: local.toPlainDateTime(), date: local.toPlainDate() };
      expect(shown(stored.rows)).toEqual(shown([early, cast, row]));
    });

    test.each(
      [
        [undefined, "2026-02-28 21:00:00.123456", "2026-02-28"],
        ["utc", "2026-03-01 02:00:00.123456", "2026-03-01"],
        ["local", "2026-03-01 03:00:00.123456", "2026-03-01"],
      ] as const,
    )("with timestamp: %s, an instant is stored as a Date is", async (zone, time, day) => {
      const db = client(zone && { timestamp: zone }, driver);
      const stored = async (value: unknown): Promise<unknown> =>
        await first(db.sql`
          insert into t ("timestamp", "date") values (${value}, ${value})
          returning array["timestamp"::text, "date"::text, (${[value]}::timestamp[])[1]::text]`);
      expect(await stored(INSTANT)).toEqual([time, day, time]);
      expect(await stored(INSTANT.toZonedDateTimeISO("Asia/Tokyo"))).toEqual([time, day, time]);
      const cut = time.slice(0, -3);
      expect(await stored(new Date(INSTANT.epochMilliseconds))).toEqual([cut, day, cut]);
      expect(shown(await first(db.sql`select ${WALL}::timestamp`))).toBe(shown(WALL));
    });

    test.each([
      "timestamptz '275760-09-13 00:00:00.000001Z'",
      "timestamp '294276-01-01'",
      "date '5874897-12-31'",
    ])(
      "%s is an error",
      async (literal) => {
        await expect(client({}, driver).query(`select ${literal}`)).rejects.toThrow(
          "too late for Temporal",
        );
      },
    );

    test("a time stays a string", async () => {
      expect(await first(client({}, driver).sql`select time '24:00'`)).toBe("24:00:00");
    });

    test("a statement, a batch and a function with a key replay the same values", async () => {
      const row = { timestamptz: INSTANT, timestamp: WALL, date: DAY };
      const insert = sql`insert into t ${
        sql.insert(row)
      } returning "timestamptz", "timestamp", "date"`;
      const others = [INSTANT.toZonedDateTimeISO("Asia/Tokyo"), Temporal.Duration.from("-P1DT2H")];
      for (const db of [client({}, driver), client({}, driver)]) {
        const one = await db.query(insert, [], { idempotencyKey: "statement" });
        const [batched] = await db.batch([insert], { idempotencyKey: "batch" });
        const returned = await db.transaction(
          async (tx) => [(await tx.query(insert)).rows, others],
          { idempotencyKey: "function" },
        );
        expect(shown([one.rows, batched?.rows, returned]))
          .toEqual(shown([[row], [row], [[row], others]]));
      }
      expect(await cluster.primary.query("select from t")).toHaveLength(3);
    });
  });

  test("a value has its type without a cast, and an interval stays a string", async () => {
    const { rows } = await client().sql`
      select ${INSTANT} - interval '1 day' as a, ${WALL} as b, ${DAY} + 1 as c,
        interval '1 day -1 hour' as d`;
    expect(shown(rows)).toEqual(shown([
      {
        a: INSTANT.subtract({ hours: 24 }),
        b: WALL,
        c: DAY.add({ days: 1 }),
        d: "1 day -01:00:00",
      },
    ]));
  });

  test.each(["ISO, DMY", "SQL, DMY", "SQL, MDY", "Postgres, DMY", "Postgres, MDY", "German"])(
    "DateStyle %s gives the same values, also from a prepared statement",
    async (datestyle) => {
      const db = client({ connection: { datestyle } });
      const values = [INSTANT, WALL, DAY, WALL.with({ year: -43 }), DAY.with({ year: 12026 })];
      const query = sql`select ${sql.join(values)}, array[${INSTANT}]`;
      for (let run = 0; run < 4; run++) {
        const { rows } = await db.query(query, [], { rowMode: "array" });
        expect(shown(rows)).toEqual(shown([[...values, [INSTANT]]]));
      }
    },
  );

  test("an offset that the DateStyle does not show is an error", async () => {
    const db = client({ connection: { datestyle: "German" } });
    await expect(db.sql`select timestamptz '1850-06-15 12:00Z'`).rejects.toThrow("DateStyle");
  });

  test("a stream and copyFrom keep the values", async () => {
    const db = client(), columns = ["timestamptz", "timestamp", "date", "moment"];
    const row = [INSTANT, WALL.with({ year: 0 }), DAY, INSTANT];
    await copyFrom(db, { table: "t", columns }, [row, [null, INSTANT, null, null]]);
    const streamed = [];
    const query = sql`
      select "timestamptz", "timestamp", "date", moment from t
      where moment = ${INSTANT} or "timestamp" = ${INSTANT} order by 2`;
    for await (const one of db.stream(query)) streamed.push(Object.values(one));
    const cast = [null, "PlainDateTime 2026-02-28T21:00:00.123456", null, null];
    expect(shown(streamed)).toEqual([shown(row), cast]);
  });

  test("the option types has priority", async () => {
    const day = { to: 1082, from: [1082], parse: String, serialize: () => "2000-01-01" };
    const { rows } = await client({ types: { day } }).sql`
      select ${DAY} as day, array[${DAY}] as days, ${INSTANT} as at`;
    expect(shown(rows)).toEqual([{ day: "2000-01-01", days: ["2000-01-01"], at: shown(INSTANT) }]);
  });

  test.each([true, false])(
    "it takes the round trips of a Date, with prepare: %s",
    async (prepare) => {
      await using trips = await countRoundTrips(cluster.primary.port);
      const countsOf = async (at: unknown, temporal: boolean): Promise<number[]> => {
        await using db = connect({ url: trips.via(cluster.primary.url()), prepare }, { temporal });
        await db.sql`select 1`;
        // Clients share what they know of a text.
        const own = sql.identifier(`${prepare}_${temporal}`), counts = [];
        const queries = [
          sql`select "timestamp" as ${own} from t where ("timestamptz", id) < (${at}, ${1})`,
          sql`insert into t (id, "timestamp") values (${1}, ${at}) returning "date" as ${own}`,
          sql`select id as ${own} from t where "timestamptz" = any(${[at]})`,
        ];
        for (const query of [...queries, ...queries, ...queries]) {
          trips.count = 0;
          await db.query(query);
          counts.push(trips.count);
        }
        return counts;
      };
      expect(await countsOf(INSTANT, true))
        .toEqual(await countsOf(new Date(INSTANT.epochMilliseconds), false));
    },
  );

  test("a key is refused for a parameter or a request that differs by a microsecond", async () => {
    const db = client();
    const calls = [
      (at: unknown) =>
        db.query(sql`insert into t (moment) values (${at})`, [], { idempotencyKey: "a" }),
      (at: unknown) =>
        db.query(sql`insert into t (moment) select unnest(${[at]}::timestamptz[])`, [], {
          idempotencyKey: "b",
        }),
      (at: unknown) => db.transaction(async () => 1, { idempotencyKey: "c", request: { at } }),
    ];
    for (const call of calls) {
      await call(INSTANT);
      await call(Temporal.Instant.from(INSTANT));
      await expect(call(INSTANT.add({ microseconds: 1 }))).rejects.toThrow(/another|other/);
    }
  });

  test("a runtime without Temporal says why it cannot replay a function's value", async () => {
    const db = client({ temporal: false });
    const call = () => db.transaction(async () => DAY, { idempotencyKey: "day" });
    await call();
    vi.stubGlobal("Temporal", undefined);
    onTestFinished(() => void vi.unstubAllGlobals());
    await expect(call()).rejects.toThrow("cannot parse: use the runtime");
  });

  test("an error does not show a Temporal parameter", async () => {
    const error = await client().sql`select ${WALL}::text::int`.catch((thrown: Error) => thrown);
    expect((error as Error).message).toContain("invalid input syntax");
    expect((error as Error).message).not.toContain("02:30");
  });

  test("Kysely, Drizzle and holdfast/pg return what they do without it", async () => {
    await client().sql`insert into t values (1, ${INSTANT}, ${WALL}, ${DAY})`;
    const t = pgTable("t", {
      id: integer(),
      timestamptz: timestamp({ withTimezone: true }),
      timestamp: timestamp(),
      date: date(),
    });
    const readBy = async (db: Holdfast): Promise<unknown[]> => {
      const kysely = new Kysely({ dialect: new HoldfastDialect(db) }), rows = [];
      // The later runs are prepared, and may get binary results.
      for (let run = 0; run < 4; run++) {
        rows.push(
          (await kyselySql`select * from t`.execute(kysely)).rows,
          await drizzle(db).select().from(t),
          (await drizzle(db).execute(drizzleSql`select * from t`)).rows,
          (await new Pool(db).query("select * from t where id = $1", [1])).rows,
        );
      }
      return rows;
    };
    expect(shown(await readBy(client()))).toEqual(shown(await readBy(client({ temporal: false }))));
  });

  test("holdfast/remote gets its own values from an API on such a client", async () => {
    const { tokens, entries } = await createTokens();
    const app = holdfastApp(client(), { tokens: entries });
    const fetch = async (input: string | URL | Request, init?: RequestInit) =>
      await app.request(input, init);
    await using db = connect(remote({ url: "https://api.test", token: tokens.admin, fetch }));
    const at = new Date(INSTANT.epochMilliseconds);
    const { rows } = await db.sql`select ${at}::timestamptz as a, ${at}::timestamp as b`;
    expect(rows).toEqual([{ a: at, b: at }]);
  });

  test.each(TYPES)("the JSON of a %s from the HTTP API finds its row", async (type) => {
    const db = client(), { tokens, entries } = await createTokens();
    const app = holdfastApp(db, { tokens: entries });
    const post = async (text: string, params: unknown[] = []): Promise<unknown> => {
      const response = await app.request("/query", {
        method: "POST",
        headers: { authorization: `Bearer ${tokens.admin}`, "content-type": "application/json" },
        body: JSON.stringify({ statement: text, params }),
      });
      return await first(response.json());
    };
    for (const [text] of SAMPLES[type]) {
      await db.query(`truncate t; insert into t (id, "${type}") values (1, '${text}')`);
      const value = await post(`select "${type}" from t`);
      const id = await post(`select id from t where "${type}" = $1`, [value]);
      expect({ text, id }).toEqual({ text, id: 1 });
    }
  });

  test("without the option, a timestamp ignores an instant's offset and the process's zone", async () => {
    const db = client({ temporal: false }), late = WALL.with({ year: 12026 });
    const stored = (value: unknown) => first(db.sql`select ${value}::timestamp::text`);
    expect(await stored(INSTANT)).toBe("2026-03-01 02:00:00.123456");
    expect(await stored(late)).toBe("12026-03-08 02:30:00.000001");
    expect(await stored(String(late))).toBe("12026-03-08 02:30:00.000001");
  });
});
