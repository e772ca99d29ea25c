/**
 * What Kysely reads and writes through holdfast is what it reads and writes through `pg`.
 */

import { CompiledQuery, Kysely, PostgresDialect, sql } from "kysely";
import pg from "pg";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { laggingGround } from "../../../support/cluster/lagging.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** A value of each type that `pg` reads as something else than text, and some that it does not. */
const LITERALS = [
  "true",
  "'\\x00ff'::bytea",
  "9007199254740993::int8",
  "7::int2",
  "7::int4",
  "1.5::float4",
  "1.50::numeric",
  `'{"a": [1, null]}'::json`,
  `'{"a": [1, null]}'::jsonb`,
  "'null'::jsonb",
  `'"[1]"'::jsonb`,
  `' {"a": 1}'::json`,
  "'-infinity'::timestamp",
  "'0044-03-15 10:00 BC'::timestamptz",
  "'1969-12-31 23:59:59.9995+00'::timestamptz",
  "'NaN'::float8",
  "md5('a')::uuid",
  "array[md5('a')::uuid]",
  "array[1::oid]",
  "array[1::int2]",
  "array['ä'::varchar]",
  "'2026-11-23'::date",
  "'2026-11-23 10:00:00.123'::timestamp",
  "'2026-11-23 10:00:00.123+00'::timestamptz",
  "'infinity'::timestamptz",
  "'0044-03-15 BC'::date",
  "'1 year 2 days 03:04:05.678'::interval",
  "'(1,2)'::point",
  "'<(1,2),3>'::circle",
  "'10:00'::time",
  "'a'::xml",
  "'1'::money",
  "array[1, null]",
  "array['a,b', null, 'NULL', '\"']",
  "array[1.5::float8]",
  "array[true, false]",
  "array[1.50, null]",
  "array['2026-11-23'::date]",
  "array['2026-11-23 10:00+00'::timestamptz]",
  `array['{"a": 1}'::jsonb]`,
  "array['\\x00ff'::bytea]",
  "array[9007199254740993::int8]",
  "array[array[1, 2], array[3, 4]]",
  "array['ok'::mood]",
  "'ok'::mood",
  "int4range(1, 5)",
  "'1.2.3.4'::inet",
  "gen_random_uuid() is not null",
  "null",
];

describe.skipIf(missing !== undefined)("Kysely's values over PostgreSQL", () => {
  const ground = laggingGround([
    "create type mood as enum ('ok', 'sad')",
    `create table kept (id serial primary key, t text, n numeric, i int, big int8, b bool, raw bytea, doc jsonb,
      old json, day date, at timestamp, moment timestamptz, ints int[], texts text[], moments timestamptz[], f float8)`,
  ]);
  let db: Holdfast;
  let ours: Kysely<{ kept: Record<string, unknown> }>;
  let theirs: typeof ours;
  beforeAll(() => {
    db = ground.holdfast();
    ours = new Kysely({ dialect: new HoldfastDialect(db) });
    const pool = new pg.Pool({ connectionString: ground.cluster.primary.url() });
    theirs = new Kysely({ dialect: new PostgresDialect({ pool }) });
  });
  afterAll(async () => {
    await db.close();
    await theirs.destroy();
  });

  test.each(LITERALS)("%s is read as pg reads it", async (literal) => {
    const query = sql`select ${sql.raw(literal)} as value`;
    const [mine, usual] = await Promise.all([query.execute(ours), query.execute(theirs)]);
    expect(mine.rows).toEqual(usual.rows);
    const [got] = mine.rows as { value: unknown }[];
    const [expected] = usual.rows as { value: unknown }[];
    expect(got?.value?.constructor.name).toBe(expected?.value?.constructor.name);
  });

  test("a prepared statement with many rows is read as pg reads it, also in a transaction", async () => {
    const columns = LITERALS.map((literal, i) => `${literal} as c${i}`).join();
    const query = sql`select ${sql.raw(columns)} from generate_series(1, ${20}::int)`;
    const { rows } = await query.execute(theirs);
    // Later runs have the binary format.
    const repeat = async (on: typeof ours): Promise<void> => {
      for (let run = 0; run < 5; run++) expect((await query.execute(on)).rows).toEqual(rows);
    };
    await repeat(ours);
    await ours.transaction().execute(repeat);
  });

  test("Kysely applies the connector's types, and raw rows of the same query stay strings", async () => {
    const types = { int: { to: 23, from: [23], parse: BigInt, serialize: String } };
    const connector = postgres(ground.cluster.primary.url(), { types });
    await using own = createHoldfast({
      endpoints: [{ id: "a", role: "primary", connector }],
      pool: { max: 1 },
    });
    const text = "select $1::int as a_b, array[2] as c, true as d";
    const kysely = new Kysely({ dialect: new HoldfastDialect(own) });
    for (let run = 0; run < 5; run++) {
      expect((await kysely.executeQuery(CompiledQuery.raw(text, [1]))).rows).toEqual([{
        a_b: 1n,
        c: [2n],
        d: true,
      }]);
      expect((await own.query(text, [1], { raw: true })).rows).toEqual([["1", "{2}", "t"]]);
    }
  });

  test("parameters are stored as pg stores them", async () => {
    const moment = new Date("2026-07-01T10:00:00.123Z");
    const given: readonly Record<string, unknown>[] = [
      { t: "a", n: "1.50", i: 7, big: 9_007_199_254_740_993n, b: true, raw: Buffer.from("\0ÿ") },
      { doc: JSON.stringify({ a: 1 }), old: JSON.stringify([1]) },
      { doc: { a: { b: [1] } }, old: { c: null } },
      { doc: '"text"', t: "{1,2}" },
      { day: moment, at: moment, moment, moments: [moment, null] },
      { day: "2026-11-23", at: "2026-11-23 10:00", moment: "2026-11-23 10:00+02" },
      { ints: [1, null, 3], texts: ['a"b', "c,d", null, "NULL", ""], f: 0.1 },
      { i: null, t: undefined, n: 12.25, texts: [] },
    ];
    for (const values of given) {
      await ours.insertInto("kept").values(values).execute();
      await theirs.insertInto("kept").values(values).execute();
    }
    const stored = await theirs.selectFrom("kept").selectAll().orderBy("id").execute();
    expect(stored).toHaveLength(2 * given.length);
    for (let i = 0; i < stored.length; i += 2) {
      expect({ ...stored[i], id: 0 }).toEqual({ ...stored[i + 1], id: 0 });
    }
    // holdfast reads from the replica, and waits for its own writes only.
    await ground.cluster.waitCaughtUp();
    expect(await ours.selectFrom("kept").selectAll().orderBy("id").execute()).toEqual(stored);
  });

  test("row counts match pg's, and special or duplicate column names are handled", async () => {
    for (const one of [ours, theirs]) {
      const inserted = await one.insertInto("kept").values({ t: "n" }).executeTakeFirst();
      expect(inserted.numInsertedOrUpdatedRows).toBe(1n);
      const updated = await one.updateTable("kept").set({ i: 1 }).where("t", "=", "n")
        .executeTakeFirst();
      expect(updated.numUpdatedRows).toBeGreaterThan(0n);
      const raw = await sql`select 1 as "__proto__", 2 as a, 3 as a`.execute(one);
      expect(raw.numAffectedRows).toBeUndefined();
      expect(Object.entries(raw.rows[0] ?? {})).toContainEqual(["a", 3]);
    }
  });

  test("the types option overrides how a column is parsed", async () => {
    const types = {
      getTypeParser: (type: number) => type === 20 ? BigInt : pg.types.getTypeParser(type, "text"),
    };
    const own = new Kysely({ dialect: new HoldfastDialect(db.session(), { types }) });
    const { rows } = await sql`select 7::int8 as a, 7::int4 as b, null as c`.execute(own);
    expect(rows).toEqual([{ a: 7n, b: 7, c: null }]);
  });
});
