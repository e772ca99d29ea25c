/** The values and types of postgres.js 4 in `holdfast/compat/postgres`. */

import postgres4 from "postgres-4";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import postgres from "../../../../adapters/integrations/compat/postgres/mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { TestServer } from "./postgres-server.ts";
import { shown, template } from "./statements.ts";

/** The types of the two tags differ, and refuse some of these calls. */
// oxlint-disable-next-line typescript/no-explicit-any -- see above
type Tag = any;

const IN_NEW_YORK = { connection: { TimeZone: "America/New_York" } };
const AT = new Date("2026-03-01T02:00:00.123Z");

const pair = {
  to: "pair",
  from: ["pair"],
  serialize: ({ a, b }: { a: number; b: number }) => `(${a},${b})`,
  parse: (text: string) => text.slice(1, -1).split(",").map(Number),
};

describe.skipIf(whyNoCluster())("holdfast/compat/postgres", () => {
  const server = new TestServer(0);
  const open = (options: object = {}): Tag => server.open(options);
  const open4 = (options: object = {}): Tag => {
    const sql = postgres4(server.url, options);
    onTestFinished(() => sql.end({ timeout: 0 }));
    return sql;
  };
  beforeAll(() =>
    server.cluster.primary.migrate(
      `create type pair as (a int, b int); create type mood as enum ('OK');
      create domain day as date; create table docs (doc jsonb, note text)`,
    )
  );

  /** Runs it three times, because later runs have the statement's types from the first. */
  async function cast(sql: Tag, value: unknown, type: string): Promise<string> {
    const text = template("select (", `::${type})::text as stored`), all = new Set<string>();
    for (let run = 0; run < 3; run++) all.add((await sql(text, value))[0].stored);
    expect(all.size).toBe(1);
    return [...all].join();
  }

  test.each<[string, unknown]>([
    ["timestamptz", Temporal.Instant.from("2026-03-01T02:00:00.123456Z")],
    ["timestamptz", Temporal.Instant.from("-000043-03-15T12:00:00Z")],
    ["timestamptz", Temporal.ZonedDateTime.from("1850-06-15T12:30:00[Europe/Paris]")],
    ["timestamp", Temporal.PlainDateTime.from("+012026-03-01T02:00:00.5")],
    ["date", Temporal.PlainDate.from("0000-03-01").withCalendar("gregory")],
    ["day", Temporal.PlainDate.from("0000-03-01")],
    ["time", Temporal.PlainTime.from("02:00:00.000001")],
    ["interval", Temporal.Duration.from("-P1Y2W3DT4H5.5S")],
    ["jsonb", Temporal.PlainDate.from("2026-03-01")],
    ["jsonb", Buffer.from("12")],
    ["json", { inner: [Buffer.of(1), Uint8Array.of(2)] }],
    ["text", { a: [1, { b: null }] }],
    ["text", [[1, 2], [3, null]]],
    ["text", [{ a: "," }]],
    ["text[]", [{ a: 1 }]],
    ["boolean", "yes"],
    ["boolean", 1],
  ])("writes for %s the value %o as postgres.js 4 does", async (type, value) => {
    const ours = open(IN_NEW_YORK), theirs = open4(IN_NEW_YORK);
    const typed = (sql: Tag) => Buffer.isBuffer(value) ? sql.json(value) : value;
    expect(await cast(ours, typed(ours), type)).toBe(await cast(theirs, typed(theirs), type));
    if (type === "day" || Array.isArray(value)) return;
    expect(await cast(ours, [value], `${type}[]`)).toBe(await cast(theirs, [value], `${type}[]`));
  });

  test("keeps the instant of Temporal's value in a timestamp, and its zone in a text", async () => {
    const sql = open(IN_NEW_YORK);
    const zoned = Temporal.ZonedDateTime.from("2026-03-01T03:00:00.123456+01:00[Europe/Paris]");
    for (const value of [zoned, zoned.toInstant()]) {
      expect(await cast(sql, value, "timestamp")).toBe("2026-02-28 21:00:00.123456");
    }
    expect(await cast(sql, zoned, "text")).toBe(zoned.toString());
  });

  test.each([
    new Uint8Array([0, 1, 2, 3]).buffer.slice(1, 3),
    new DataView(Uint8Array.of(0, 1, 2, 3).buffer, 1, 2),
    Int8Array.of(1, 2),
    Uint16Array.of(0x0201),
  ])("writes the bytes of %o for bytea", async (bytes) => {
    expect(await cast(open(), bytes, "bytea")).toBe("\\x0102");
  });

  test("stores bytes in a column for JSON as postgres.js 4 does, and refuses those that JSON would lose", async () => {
    const insert = (sql: Tag, doc: unknown) =>
      sql`insert into docs ${sql({ doc })} returning doc::text`;
    expect(await insert(open(), Buffer.from("12"))).toEqual([
      ...await insert(open4(), Buffer.from("12")),
    ]);
    const sql = open();
    await expect(insert(sql, sql.json(new ArrayBuffer(1)))).rejects.toThrow("would be lost");
  });

  test("joins a flat list for a text as postgres.js 3 does, except in a table of values", async () => {
    const sql = open(), row = [["a,b", "c"], { d: 1 }, [Buffer.from("\\")]];
    expect(await cast(sql, [1, "b"], "text")).toBe("1,b");
    expect(await sql`select a::text[], b::jsonb, c::bytea[] from (values ${sql([row])}) v(a, b, c)`)
      .toEqual([{ a: row[0], b: row[1], c: row[2] }]);
  });

  test("stores no object in a text that postgres.js 4 would take for a row", async () => {
    const sql = open(), objects = sql([{ text: "a" }]);
    await expect(sql`insert into docs (note) values ${objects}`).rejects.toThrow(
      "name the columns",
    );
    expect(await sql`insert into docs (doc) values ${objects} returning doc`).toEqual([{
      doc: { text: "a" },
    }]);
  });

  test("fails with a RangeError for an invalid Date", async () => {
    await expect(open()`select ${new Date(NaN)}`).rejects.toThrow(RangeError);
  });

  test("fails with the very error of a custom type's serializer", async () => {
    class NoPoint extends Error {}
    const serialize = (): never => {
      throw new NoPoint();
    };
    const sql = open({ types: { point: { to: 600, serialize }, text: { to: 25, serialize } } });
    await expect(sql`select ${{ x: 1 }}::point`).rejects.toThrow(NoPoint);
    await expect(sql`select ${"point"}::text`).rejects.toThrow(NoPoint);
  });

  test("sends a string of the type unknown as it is", async () => {
    const sql = open();
    expect(await cast(sql, sql.typed('"x"', 705), "jsonb")).toBe('"x"');
  });

  test.each([false, true, undefined])(
    "with transform.json: %s, converts keys as postgres.js 4 does",
    async (json) => {
      const doc = { oneKey: [{ other_key: 1, thirdKey: AT }] };
      const run = async (sql: Tag) =>
        shown([
          ...await sql`select ${doc}::jsonb::text a, ${sql.json([doc])} b, ${[
            doc,
          ]}::jsonb[]::text c`,
        ]);
      expect(await run(open({ transform: { ...postgres.camel, json } })))
        .toBe(await run(open4({ transform: { ...postgres4.camel, json } })));
    },
  );

  test("with infer: false, stores and reads each value as postgres.js 4 does", async () => {
    const ours = open({ ...IN_NEW_YORK, infer: false }), theirs = open4(IN_NEW_YORK);
    const cases: [unknown, string][] = [
      [AT, "text varchar date timestamp timestamptz jsonb day"],
      [true, "text boolean jsonb"],
      [10n, "text int numeric"],
      [Buffer.from("é"), "text bytea jsonb"],
      ["2026-03-01T02:00:00+05:00", "text date timestamp timestamptz"],
      [[AT], "text text[] timestamp[] date[] jsonb"],
      [[true, "no"], "text boolean[]"],
      [Temporal.Instant.from("2026-03-01T02:00:00Z"), "timestamp date"],
    ].flatMap(([value, types]) =>
      (types as string).split(" ").map((type) => [value, type] as [unknown, string])
    );
    for (const [value, type] of cases) {
      const read = async (sql: Tag) =>
        shown([...await sql(template("select ", `::${type} a, `, " b"), value, value)]);
      expect(await cast(ours, value, type), `${shown(value)} as ${type}`).toBe(
        await cast(theirs, value, type),
      );
      if (!(value instanceof Temporal.Instant)) {
        expect(await read(ours), `${shown(value)} read as ${type}`).toBe(await read(theirs));
      }
    }
  });

  test("with infer: true, gives Temporal's values and lists their types", async () => {
    const sql = open({ infer: true }), day = Temporal.PlainDate.from("2026-03-01");
    expect(
      await sql`select pg_typeof(${day})::text a, pg_typeof(${[day]})::text b, ${[true]} c, ${[
        1,
      ]}::int[] d`,
    )
      .toEqual([{ a: "date", b: "date[]", c: [true], d: [1] }]);
  });

  describe.each([1, 10])("with types by name and max: %i", (max) => {
    test("reads and writes them and their arrays, from the first statement on", async () => {
      const one = { a: 1, b: 2 };
      const mood = {
        to: "public.mood",
        from: ["public.mood"],
        serialize: (text: string) => text.toUpperCase(),
      };
      const run = async (sql: Tag) => [
        ...await sql`select ${sql.typed.pair(one)} a, ${sql.typed(one, "pair")} b, ${[
          one,
          null,
        ]}::pair[] c,
          ${"ok"}::mood d, ${sql.typed("1", "int4")}::int e`,
      ];
      const options = { max, types: { pair, mood } }, sql = open(options);
      const theirs = open4(options);
      // postgres.js 4 leaves the values of its first statement without these types.
      await theirs`select 1`;
      expect(await run(sql)).toEqual(await run(theirs));
      expect(await sql.begin(run)).toEqual(await run(sql));
      expect(await sql`select ${sql.array([sql.typed.pair(one)])} a`).toEqual([{ a: [[1, 2]] }]);
    });

    test("applies one for a built-in type to the first statement", async () => {
      const instant = {
        to: "timestamptz",
        from: ["timestamptz"],
        serialize: () => "2000-01-01Z",
        parse: String,
      };
      const sql = open({ max, types: { instant }, connection: { TimeZone: "UTC" } });
      expect(await sql`select ${AT} a`).toEqual([{ a: "2000-01-01 00:00:00+00" }]);
    });

    test("does not apply them to the next tag of the same connections", async () => {
      expect(await open({ max, types: { pair } })`select '(1,2)'::pair a`).toEqual([{ a: [1, 2] }]);
      expect(await open({ max })`select '(1,2)'::pair a`).toEqual([{ a: "(1,2)" }]);
    });

    test("looks a missing one up again", async () => {
      const name = `later${max}`,
        sql = open({ max, types: { later: { from: [name], parse: () => "parsed" } } });
      await expect(sql`select 1`).rejects.toMatchObject({ code: "TYPE_NOT_FOUND" });
      await server.cluster.primary.migrate(`create type ${name} as enum ('a')`);
      expect(await sql`select 'a'::${sql(name)} a`).toEqual([{ a: "parsed" }]);
    });
  });

  test("keeps the order of the calls that wait for the lookup", async () => {
    const sql = open({ max: 1, types: { pair } });
    const all = await Promise.all([1, 2, 3, 4].map(() => sql`select nextval('numbers')::int n`));
    const numbers = all.map(([{ n }]) => n as number);
    expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
  });
});
