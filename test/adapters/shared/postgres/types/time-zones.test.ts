/** A `timestamp` is a time in the server session's zone, and midnight in UTC is that day, with every connector. */

import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import { neon } from "../../../../../adapters/connectors/neon/mod.ts";
import { connect } from "../../../../../adapters/connectors/postgres/mod.ts";
import { remote } from "../../../../../adapters/connectors/remote/mod.ts";
import { copyFrom } from "../../../../../adapters/integrations/copy/mod.ts";
import { timeZoneOf } from "../../../../../adapters/shared/postgres/types/time-zone.ts";
import { type Holdfast, sql } from "../../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { startFar } from "../../../connectors/remote/far.ts";
import { CONNECTORS, type EveryConnector, everyConnector } from "./every-connector.ts";

const DAY = new Date("1990-05-20");
const AT = new Date("2026-03-01T12:00:00Z");
const NOON = "select timestamp '2026-03-01 12:00' as value";
const first = async (call: PromiseLike<{ rows: readonly object[] }>): Promise<unknown> =>
  Object.values((await call).rows[0] ?? {})[0];

describe.skipIf(whyNoCluster())("a session in New York, and a process in Berlin", () => {
  let cluster: Cluster;
  let every: EveryConnector;
  beforeAll(async () => {
    vi.stubEnv("TZ", "Europe/Berlin");
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(`create type mood as enum ('ok');
      create table t (id int primary key, born date, at timestamp, instant timestamptz, clock time, note text);
      create procedure add_day(day date) language sql as $$ insert into t (id, born) values (2, day) $$;
      grant all on t to public`);
    every = await everyConnector(cluster, "America/New_York");
  });
  beforeEach(() =>
    cluster.primary.query("truncate t; insert into t (id, born) values (1, '1990-05-20')")
  );
  afterAll(async () => {
    vi.unstubAllEnvs();
    await every?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  describe.each(CONNECTORS)("over %s", (name) => {
    let db: Holdfast;
    beforeAll(() => void (db = connect(every.connector(name))));
    afterAll(() => db.close());
    const declaresDates = name.startsWith("postgres");

    test("a Date, its milliseconds and an array are stored in the session's zone, and read back", async () => {
      for (const value of name === "neon" ? [AT] : [AT, +AT]) {
        const { rows } = await db.sql`
          update t set at = ${value} returning at, at::text as text, (${[
          value,
        ]}::timestamp[])::text as list`;
        expect(rows).toEqual([{
          at: AT,
          text: "2026-03-01 07:00:00",
          list: '{"2026-03-01 07:00:00"}',
        }]);
      }
    });

    test("a new client's first read of now() is the present", async () => {
      await using fresh = connect(every.connector(name));
      const { rows: [row] } = await fresh.sql`select now()::timestamp as wall, now() as instant`;
      expect(row?.["wall"]).toEqual(row?.["instant"]);
    });

    test.each([
      "born = $1",
      "$1 = born",
      "born in ($1)",
      "born between $1 and $1",
      "born >= $1 and born <= $1",
      "born is not distinct from $1",
      "(born, id) = ($1, 1)",
      "(born, id) in (($1, 1))",
      "born = $1::date",
      "born = cast($1 as date)",
      "born = coalesce($1, born + 1)",
      "born = case when id = 1 then $1 else born + 1 end",
      "born = any(array[$1]::date[])",
      "born = any(array_append('{}'::date[], $1))",
      "born in (select (day)::date from (values (0, $1), (coalesce(1, 2), $1)) as c (id, day))",
      "daterange($1, null) @> born and not daterange($1, null) @> born - 1",
    ])("midnight in UTC is that day in %s", async (condition) => {
      expect(await first(db.query(`select count(*)::int from t where ${condition}`, [DAY]))).toBe(
        1,
      );
    });

    test("and in a list, and in an insert from a select", async () => {
      expect(await first(db.sql`select id from t where born = any(${[DAY]})`)).toBe(1);
      const inserted = db
        .sql`insert into t (id, born) select 2, ${DAY} where true returning born::text`;
      expect(await first(inserted)).toBe("1990-05-20");
    });

    test("but it stays that instant for the other types", async () => {
      const { rows } = await db.sql`
        update t set at = ${DAY}, instant = ${DAY} returning at::text, instant::text`;
      expect(rows).toEqual([{ at: "1990-05-19 20:00:00", instant: "1990-05-19 20:00:00-04" }]);
    });

    test("another Date is its day in the session's zone", async () => {
      const evening = new Date("2026-03-02T01:00:00Z");
      expect(await first(db.sql`update t set born = ${evening} returning born::text`)).toBe(
        "2026-03-01",
      );
    });

    test.skipIf(name === "neon")("where nothing gives it a type, it is a timestamptz", async () => {
      const { rows } = await db.sql`select ${DAY} as same, ${DAY} - interval '1 day' as before`;
      expect(rows).toEqual([{ same: DAY, before: new Date("1990-05-19") }]);
    });

    test.runIf(declaresDates)("midnight in UTC works wherever another Date does", async () => {
      for (
        const text of [
          "select date_trunc('day', $1), extract(year from $1), $1 at time zone 'UTC', $1 is null",
          "select coalesce($1, $1), case when true then $1 end, $1 < $1, $1 > '1990-01-01'",
          "select born > $1 - interval '1 day', $1 + interval '1 day' > at from t",
          "select born > $1, count(*) from t group by born > $1",
          "insert into t (id, at) select 2, $1 union select 3, $1",
          "update t set at = x from (values ($1)) v (x)",
        ]
      ) await db.query(text, [DAY]);
      const { rows } = await db.query(
        "update t set born = $1, at = $1, clock = $1, note = $1 where id = 1 " +
          "returning born::text, at::text, clock, note",
        [DAY],
      );
      expect(rows).toEqual([{
        born: "1990-05-20",
        at: "1990-05-19 20:00:00",
        clock: "20:00:00",
        note: "1990-05-19 20:00:00-04",
      }]);
    });

    test.skipIf(name === "remote").each([
      ["asia/tokyo", "03:00"],
      ["-7", "19:00"],
      ["UTC+3", "15:00"],
      ["+05:30", "17:30"],
    ])(
      "the zone %s of a session's settings counts, and ends with the call",
      async (timezone, time) => {
        const session = db.session({ settings: { timezone } }),
          instant = new Date(`2026-03-01T${time}Z`);
        const echo = sql`select (${[instant]}::timestamp[])[1]::text`;
        // The enum makes the driver read the row after a lookup of its type.
        const read = `${NOON}, array['ok'::mood]`;
        expect(await first(session.query(read))).toEqual(instant);
        expect(await first(session.query(echo))).toBe("2026-03-01 12:00:00");
        expect(await session.transaction((tx) => first(tx.query(NOON)))).toEqual(instant);
        expect(
          (await session.batch([sql.raw(NOON), echo])).map(({ rows }) =>
            Object.values(rows[0]!)[0]
          ),
        )
          .toEqual([instant, "2026-03-01 12:00:00"]);
        const mixed = await Promise.all(
          [db, session, db, session].map((one) => first(one.query(NOON))),
        );
        const usual = new Date("2026-03-01T17:00:00Z");
        expect(mixed).toEqual([usual, instant, usual, instant]);
      },
    );

    test("a zone that a batch or a script sets counts for what follows", async () => {
      const inTokyo = new Date("2026-03-01T03:00:00Z");
      for (
        const set of [
          sql`set local time zone 'Asia/Tokyo'`,
          sql`select set_config('TimeZone', ${"Asia/Tokyo"}, true)`,
        ]
      ) {
        const results = await db.batch([
          sql.raw(NOON),
          set,
          sql.raw(NOON),
          sql`select (${[inTokyo]}::timestamp[])[1]::text as value`,
        ]);
        expect([0, 2, 3].map((at) => results[at]?.rows[0]?.["value"]))
          .toEqual([new Date("2026-03-01T17:00:00Z"), inTokyo, "2026-03-01 12:00:00"]);
      }
      expect(await first(db.execute(`set local timezone = 'Asia/Tokyo'; ${NOON}`))).toEqual(
        inTokyo,
      );
    });

    test.runIf(name === "postgres" || name === "neon")(
      "a stream reads in the session's zone",
      async () => {
        expect(await Array.fromAsync(db.stream(NOON))).toEqual([{
          value: new Date("2026-03-01T17:00:00Z"),
        }]);
      },
    );
  });

  test("COPY stores what a parameter does", async () => {
    await using db = connect(every.connector("postgres"));
    await copyFrom(db, { table: "t", columns: ["id", "born", "at", "note"] }, [[2, DAY, DAY, DAY], [
      3,
      +DAY,
      +AT,
      AT,
    ]]);
    expect((await db.sql`select born::text, at::text, note from t where id > 1 order by id`).rows)
      .toEqual([
        { born: "1990-05-20", at: "1990-05-19 20:00:00", note: "1990-05-19 20:00:00-04" },
        { born: "1990-05-20", at: "2026-03-01 07:00:00", note: "2026-03-01 07:00:00-05" },
      ]);
  });

  test("a bulk update from a list of values keeps each day, also with the manual's dates as strings", async () => {
    const serialize = (value: unknown) =>
      value instanceof Date ? value.toISOString() : String(value);
    for (
      const types of [{}, { day: { to: 1082, from: [1082, 1114, 1184], parse: String, serialize } }]
    ) {
      await using db = connect(cluster.primary.url(), { types });
      const update = db.sql`update t set born = c.born::date, instant = c.instant
        from (values (2, ${AT}, ${AT}), (1, ${DAY}, ${DAY})) c (id, born, instant)
        where t.id = c.id returning t.born::text, t.instant::text`;
      expect((await update).rows).toEqual([{
        born: "1990-05-20",
        instant: "1990-05-19 20:00:00-04",
      }]);
      expect(await first(db.sql`update t set born = ${DAY} returning born::text`)).toBe(
        "1990-05-20",
      );
    }
  });

  test("prepared statements read the same in the binary format", async () => {
    await using db = connect(every.connector("postgres"), { pool: { max: 1 } });
    for (let run = 0; run < 8; run++) {
      expect((await db.query(`${NOON}, array[timestamp '2026-07-01 12:00'] as list`)).rows)
        .toEqual([{
          value: new Date("2026-03-01T17:00:00Z"),
          list: [new Date("2026-07-01T16:00:00Z")],
        }]);
    }
  });

  test("a read that is sent with the login is repeated if the zone has changed", async () => {
    const url = `${cluster.primary.url()}?application_name=early`;
    const readAnew = async () => {
      await using db = connect(url);
      return await first(db.sql`select id from t where born = ${DAY}`);
    };
    try {
      for (const zone of ["UTC", "UTC", "UTC", "America/New_York"]) {
        await cluster.primary.query(`alter role all set timezone = '${zone}'`);
        expect(await readAnew()).toBe(1);
      }
    } finally {
      await cluster.primary.query("alter role all set timezone = 'America/New_York'");
    }
  });

  test("a zone that the runtime does not know fails only what needs it, and names the way out", async () => {
    const options = { connection: { timezone: "AAA5BBB,M3.2.0,M11.1.0" } };
    await using db = connect(cluster.primary.url(), options);
    expect(await first(db.sql`update t set born = ${DAY}, instant = ${DAY} returning instant`))
      .toEqual(DAY);
    await expect(db.query(NOON)).rejects.toThrow(/AAA5BBB.*option timestamp/);
    await using inUtc = connect(cluster.primary.url(), { ...options, timestamp: "utc" });
    expect(await first(inUtc.query(NOON))).toEqual(AT);
  });

  test.each([
    ["neon", () => every.connector("neon"), "2026-03-01 07:00:00"],
    ["postgres.js", () => every.connector("postgres.js 3"), "2026-03-01 07:00:00"],
    [
      'timestamp: "local"',
      () => neon({ ...every.double.options(), timestamp: "local" }),
      "2026-03-01 13:00:00",
    ],
  ])("holdfast/remote follows an API over %s", async (_, connector, text) => {
    await using far = await startFar(connector());
    await using db = connect(remote(far.options()));
    const { rows } = await db.sql`update t set at = ${AT} returning at, at::text as text`;
    expect(rows).toEqual([{ at: AT, text }]);
    vi.stubEnv("TZ", "America/New_York");
    expect(await first(db.sql`select id from t where born = ${DAY}`)).toBe(1);
    vi.stubEnv("TZ", "Europe/Berlin");
  });

  test("holdfast/neon learns the zone from the HTTP API's /sql, whose errors hold no values", async () => {
    // A process that has met this zone would assume it.
    vi.resetModules();
    const fresh = await import("../../../../../adapters/connectors/neon/mod.ts");
    await using far = await startFar(cluster);
    await using db = fresh.connect({
      url: "postgres://a:hf_writer@localhost/a",
      sqlUrl: `${far.options().url}/sql`,
    });
    const { rows } = await db.sql`update t set at = ${AT} returning at, at::text as text`;
    expect(rows).toEqual([{ at: AT, text: "2026-03-01 07:00:00" }]);
    expect(await first(db.sql`select id from t where born = ${DAY}`)).toBe(1);
  });

  test("holdfast/neon refuses midnight in UTC where it cannot learn the type", async () => {
    await using db = connect(every.connector("neon"));
    await expect(db.sql`call add_day(${DAY})`).rejects.toMatchObject({
      executed: "no",
      message: expect.stringContaining("cast the parameter"),
    });
    await db.sql`call add_day(${DAY}::date)`;
    expect(await first(db.sql`select born::text from t where id = 2`)).toBe("1990-05-20");
  });

  test("offsets and wall-clock times agree with the server's casts, also where the clock changes", async () => {
    await using db = connect(cluster.primary.url());
    for (
      const name of [
        "Europe/Berlin",
        "America/St_Johns",
        "Australia/Lord_Howe",
        "Pacific/Apia",
        "<+03>-03",
      ]
    ) {
      const { rows } = await db.sql<{ wall: number; instant: Date; text: string }>`
        select extract(epoch from wall)::float8 * 1000 as wall, wall at time zone ${name} as instant
        from generate_series(timestamp '2011-01-01', '2012-01-03', '30 minutes') as wall`;
      const { dateOf } = timeZoneOf(name);
      const other = rows.filter(({ wall, instant }) =>
        +dateOf(Math.floor(wall / 86_400_000), wall % 86_400_000) !== +instant
      );
      expect({ name, other }).toEqual({ name, other: [] });
    }
  });
});
