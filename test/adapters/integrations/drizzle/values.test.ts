/**
 * What Drizzle reads and writes through holdfast is what it reads and writes through postgres.js and `pg`.
 */

import { sql } from "drizzle-orm";
import { drizzle as overPg } from "drizzle-orm/node-postgres";
import {
  bigint,
  boolean,
  char,
  date,
  doublePrecision,
  inet,
  integer,
  interval,
  json,
  jsonb,
  line,
  numeric,
  pgEnum,
  pgTable,
  point,
  real,
  serial,
  smallint,
  text,
  time,
  timestamp,
  uuid,
  varchar,
} from "drizzle-orm/pg-core";
import { drizzle as overPostgresJs } from "drizzle-orm/postgres-js";
import { npmVersion } from "drizzle-orm/version";
import pg from "pg";
import postgresJs from "postgres";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { drizzle, type HoldfastPgDatabase } from "../../../../adapters/integrations/drizzle/mod.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { laggingGround } from "../../../support/cluster/lagging.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const isV0 = npmVersion.startsWith("0.");

/** `int[][]`, which the two releases spell differently. */
function grid() {
  type Builder = { array(dimensions?: string): Builder };
  const column = integer() as Builder;
  const nested = isV0 ? column.array().array() : column.array("[][]");
  return (nested as ReturnType<typeof jsonb>).$type<number[][]>();
}

/** One column of each kind that Drizzle reads in a way of its own. */
const mood = pgEnum("mood", ["ok", "sad"]);

const kinds = pgTable("kinds", {
  id: serial().primaryKey(),
  small: smallint(),
  int: integer(),
  bigNumber: bigint({ mode: "number" }),
  bigBigint: bigint({ mode: "bigint" }),
  price: numeric({ precision: 12, scale: 2 }),
  priceNumber: numeric({ mode: "number" }),
  real: real(),
  double: doublePrecision(),
  yes: boolean(),
  text: text(),
  letters: varchar({ length: 20 }),
  char: char({ length: 3 }),
  id2: uuid(),
  doc: jsonb(),
  old: json(),
  day: date(),
  dayDate: date({ mode: "date" }),
  at: timestamp(),
  atText: timestamp({ mode: "string" }),
  moment: timestamp({ withTimezone: true, precision: 3 }),
  momentText: timestamp({ withTimezone: true, mode: "string" }),
  time: time(),
  while: interval(),
  mood: mood(),
  from: inet(),
  point: point(),
  pointXy: point({ mode: "xy" }),
  line: line(),
  ints: integer().array(),
  texts: text().array(),
  prices: numeric().array(),
  moments: timestamp({ withTimezone: true }).array(),
  grid: grid(),
  moods: mood().array(),
  docs: jsonb().array(),
  bigs: bigint({ mode: "bigint" }).array(),
  numbers: numeric({ mode: "number" }).array(),
  days: date().array(),
  ats: timestamp().array(),
  whiles: interval().array(),
  lineAbc: line({ mode: "abc" }),
});

const MOMENT = new Date("2026-07-01T10:00:00.123Z");
const ROWS: readonly (typeof kinds.$inferInsert)[] = [
  {
    small: 7,
    int: 8,
    bigNumber: 9,
    bigBigint: 9_007_199_254_740_993n,
    price: "1.50",
    priceNumber: 2.5,
    real: 1.5,
    double: 0.1,
    yes: true,
    text: "it's",
    letters: "a",
    char: "abc",
    id2: "7f7d1f5e-0d0f-4a53-8b57-1c2f9d8f5a10",
    doc: { a: [1, null, "x"] },
    old: [1, 2],
    day: "2026-11-23",
    dayDate: MOMENT,
    at: MOMENT,
    atText: "2026-11-23 10:00:00",
    moment: MOMENT,
    momentText: "2026-11-23 10:00:00+02",
    time: "10:00",
    while: "1 day 02:00:00",
    mood: "sad",
    from: "10.0.0.1",
    point: [1, 2],
    pointXy: { x: 1.5, y: 2 },
    line: [1, 2, 3],
    ints: [1, 2],
    texts: ['a"b', "c,d", "NULL", ""],
    prices: ["1.50", "2"],
    moments: [MOMENT],
    grid: [[1, 2], [3, 4]],
    moods: ["ok", "sad"],
    docs: [{ a: 1 }],
    bigs: [9_007_199_254_740_993n],
    numbers: [1.5],
    days: ["2026-11-23"],
    ats: [MOMENT],
    whiles: ["1 day"],
    lineAbc: { a: 1, b: 2, c: 3 },
  },
  { doc: "text", old: "5", ints: [], texts: [] },
  { doc: 5, old: true },
  {},
];

describe.skipIf(missing !== undefined)("Drizzle's values over PostgreSQL", () => {
  const ground = laggingGround([
    "create type mood as enum ('ok', 'sad')",
    `create table kinds (id serial primary key, small int2, int int, "bigNumber" int8, "bigBigint" int8,
    price numeric(12, 2), "priceNumber" numeric, real real, double float8, yes bool, text text, letters varchar(20),
    char char(3), id2 uuid, doc jsonb, old json, day date, "dayDate" date, at timestamp, "atText" timestamp,
    moment timestamptz(3), "momentText" timestamptz, time time, while interval, mood mood, "from" inet, point point,
    "pointXy" point, line line, ints int[], texts text[], prices numeric[], moments timestamptz[], grid int[][],
    moods mood[], docs jsonb[], bigs int8[], numbers numeric[], days date[], ats timestamp[], whiles interval[],
    "lineAbc" line)`,
  ], 0);
  let db: Holdfast;
  let ours: HoldfastPgDatabase;
  let pool: pg.Pool;
  let client: postgresJs.Sql;
  beforeAll(() => {
    db = ground.holdfast();
    ours = drizzle(db);
    const url = ground.cluster.primary.url();
    pool = new pg.Pool({ connectionString: url });
    client = postgresJs(url);
  });
  afterAll(async () => {
    await Promise.all([db.close(), pool.end(), client.end()]);
  });

  test("the connector's types apply where those of a pg pool do", async () => {
    const url = ground.cluster.primary.url();
    await using own = connect({ url, types: { bigint: postgresJs.BigInt } });
    const types = new pg.TypeOverrides();
    types.setTypeParser(20, BigInt);
    const typed = new pg.Pool({ connectionString: url, types });
    const [mine, usual] = [drizzle(own), overPg({ client: typed })];
    const count = sql`select count(*) from kinds`, fields = { n: sql`count(*)` };
    const expected = [
      [await usual.execute(count)].flat()[0]?.rows,
      await usual.select(fields).from(kinds),
    ];
    await typed.end();
    expect([await mine.execute(count), await mine.select(fields).from(kinds)]).toEqual(expected);
  });

  test("every column type is stored and read as with pg and postgres.js", async () => {
    const [byPg, byPostgresJs] = [overPg({ client: pool }), overPostgresJs({ client })];
    for (const row of ROWS) {
      await ours.insert(kinds).values(row);
      await byPostgresJs.insert(kinds).values(row);
    }
    const mine = await ours.select().from(kinds).orderBy(kinds.id);
    expect(mine).toHaveLength(2 * ROWS.length);
    expect(mine).toEqual(await byPostgresJs.select().from(kinds).orderBy(kinds.id));
    expect(mine).toEqual(await byPg.select().from(kinds).orderBy(kinds.id));
    // Later runs have the binary format.
    for (let run = 0; run < 4; run++) {
      expect(await ours.select().from(kinds).orderBy(kinds.id)).toEqual(mine);
    }
    const native = new Pool(db);
    expect(mine).toEqual(await overPg({ client: native }).select().from(kinds).orderBy(kinds.id));
    await native.end();
    for (let i = 0; i < mine.length; i += 2) {
      expect({ ...mine[i], id: 0 }).toEqual({ ...mine[i + 1], id: 0 });
    }
    expect(mine[0]).toMatchObject({ moment: MOMENT, price: "1.50", grid: [[1, 2], [3, 4]] });
  });

  test("the result of execute() has the shapes of both pg and postgres.js", async () => {
    const query =
      sql`select 1 as one, to_timestamp(0) as at, '{"a": 1}'::jsonb as doc, 7::int8 as big`;
    type Row = { one: number; at: unknown };
    const mine = await ours.execute<Row>(query);
    const [other] = await overPostgresJs({ client }).execute<Row>(query);
    const { rows, rowCount } = await overPg({ client: pool }).execute<Row>(query);
    expect(mine).toEqual([{ ...other, at: mine[0]?.at }]);
    expect(mine.rows).toEqual(rows);
    expect(typeof mine[0]?.at).toBe(isV0 ? "string" : "object");
    expect([mine.rowCount, mine.count, mine.command]).toEqual([rowCount, 1, "SELECT"]);
    expect(JSON.stringify(mine)).toBe(JSON.stringify(rows));
    const written = await ours.update(kinds).set({ int: 1 });
    expect(written.rowCount).toBe(await ours.$count(kinds));
    expect(written).toEqual([]);
  });
});
