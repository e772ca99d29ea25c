/** Drizzle reads MySQL's columns as with mysql2, and a row that is read and saved stays the same. */

import { Buffer } from "node:buffer";
import * as drizzleOrm from "drizzle-orm";
import { eq, max, sql } from "drizzle-orm";
import * as core from "drizzle-orm/mysql-core";
import { drizzle as overMysql2 } from "drizzle-orm/mysql2";
import { drizzle as overPlanetscale } from "drizzle-orm/planetscale-serverless";
import { npmVersion } from "drizzle-orm/version";
import { createConnection } from "mysql2/promise";
import {
  afterAll,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { Client } from "../../../../adapters/integrations/compat/planetscale/mod.ts";
import {
  drizzleMySql,
  type HoldfastMySqlDatabase,
} from "../../../../adapters/integrations/drizzle/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { planetscaleGround } from "../../connectors/planetscale/ground.ts";
import { APP, IS_MYSQL, LOCAL, whyNoMysql } from "../../connectors/planetscale/mysql.ts";
import { type Far, startFar } from "../../connectors/remote/far.ts";

const isV0 = npmVersion.startsWith("0.");

/** Calls an export that only one release of Drizzle has. */
const call = (module: object, name: string, ...args: unknown[]): never =>
  (Reflect.get(module, name) as (...given: unknown[]) => never)(...args);

const hexText = core.customType<{ data: string; driverData: Buffer }>({
  dataType: () => "varbinary(8)",
  fromDriver: (bytes) => bytes.toString("hex"),
  toDriver: (hex) => Buffer.from(hex, "hex"),
});

const BLOBS = isV0 ? [] : ["tinyblob", "blob", "mediumblob", "longblob"];
const blobs = (mode: string): Record<string, ReturnType<typeof core.text>> =>
  Object.fromEntries(BLOBS.map((name) => [`${name}_${mode}`, call(core, name, { mode })]));

const tokens = core.mysqlTable("tokens", {
  id: core.int(),
  fixed: core.binary({ length: 100 }),
  code: core.varbinary({ length: 100 }),
  ...blobs("string"),
  ...blobs("buffer"),
});
const BYTE_COLUMNS = Object.entries(drizzleOrm.getTableColumns(tokens)).slice(1);

/** Each type of `mysql-core` in each mode, with a stored value. */
const KINDS = {
  serial: [core.serial(), "7"],
  tinyint: [core.tinyint(), "-128"],
  smallint: [core.smallint(), "32767"],
  mediumint: [core.mediumint(), "8388607"],
  int: [core.int({ unsigned: true }), "4294967295"],
  big: [core.bigint({ mode: "bigint" }), "9007199254740993"],
  bigNumber: [core.bigint({ mode: "number" }), "9007199254740991"],
  decimal: [core.decimal({ precision: 30, scale: 2 }), "12345678901234567890.10"],
  decimalNumber: [core.decimal({ precision: 4, scale: 2, mode: "number" }), "0.25"],
  decimalBig: [core.decimal({ precision: 30, mode: "bigint" }), "12345678901234567891"],
  float: [core.float(), "0.1"],
  double: [core.double(), "0.30000000000000004"],
  real: [core.real(), "1e300"],
  boolean: [core.boolean(), "true"],
  char: [core.char({ length: 3 }), "'ä'"],
  varchar: [core.varchar({ length: 9 }), String.raw`'it''s \\'`],
  tinytext: [core.tinytext(), "'😀'"],
  text: [core.text(), String.raw`'a\0b'`],
  mediumtext: [core.mediumtext(), "''"],
  longtext: [core.longtext(), "'?'"],
  enum: [core.mysqlEnum(["a", "b"]), "'b'"],
  binary: [core.binary({ length: 4 }), "'ab'"],
  varbinary: [core.varbinary({ length: 20 }), "'Töken-7f3a'"],
  custom: [hexText(), "x'00ff31'"],
  date: [core.date(), "'2026-03-08'"],
  dateText: [core.date({ mode: "string" }), "'2026-03-08'"],
  datetime: [core.datetime({ fsp: 3 }), "'2026-03-08 02:30:00.123'"],
  datetimeText: [core.datetime({ fsp: 6, mode: "string" }), "'2026-03-08 02:30:00.123456'"],
  timestamp: [core.timestamp({ fsp: 3 }), "'2026-03-08 02:30:00.123'"],
  timestampText: [core.timestamp({ fsp: 6, mode: "string" }), "'2026-03-08 02:30:00.123456'"],
  time: [core.time({ fsp: 6 }), "'-838:00:00.000001'"],
  year: [core.year(), "2026"],
  // MariaDB's JSON is a text.
  ...IS_MYSQL && { json: [core.json(), `'{"a": [1, "ü", null]}'`] as const },
} as const;
const kinds = core.mysqlTable(
  "kinds",
  Object.fromEntries(Object.entries(KINDS).map(([name, [column]]) => [name, column])),
);

function createTable(table: core.MySqlTable): string {
  const { name, columns } = core.getTableConfig(table);
  return `create table ${name} (${
    columns.map((one) => `\`${one.name}\` ${one.getSQLType()}`).join()
  })`;
}

/** A token has itself as a relation. */
function relational(): object {
  if (!isV0) {
    type Helpers = { one: { tokens(join: object): unknown }; tokens: { id: unknown } };
    const toItself = (r: Helpers) => ({
      tokens: { same: r.one.tokens({ from: r.tokens.id, to: r.tokens.id }) },
    });
    return { relations: call(drizzleOrm, "defineRelations", { tokens }, toItself) };
  }
  const toItself = ({ one }: { one: (table: object, join: object) => unknown }) => ({
    same: one(tokens, { fields: [tokens.id], references: [tokens.id] }),
  });
  return { schema: { tokens, ofTokens: call(drizzleOrm, "relations", tokens, toItself) } };
}

const TEXT = "\uFEFFTöken-7f3a".padEnd(97, "x"), NO_TEXT = Buffer.alloc(100, "00ff31c3", "hex");

describe.skipIf(whyNoMysql())("Drizzle's values over MySQL, in New York", () => {
  const ground = planetscaleGround([createTable(kinds), createTable(tokens)]);
  const query = (text: string) => ground.pair.primary.query(text);
  let far: Far;
  beforeAll(async () => {
    vi.stubEnv("TZ", "America/New_York");
    far = await startFar(planetscale(ground.double.url()));
  });
  beforeEach(async () => {
    await query("delete from kinds");
    await query("delete from tokens");
    await query(
      `insert into kinds values (${Object.values(KINDS).map(([, text]) => text).join()})`,
    );
  });
  afterAll(async () => {
    vi.unstubAllEnvs();
    await far?.close();
  });

  /** Stores the same bytes in every column, and returns the row that Drizzle should give. */
  async function storeToken(value: string | Buffer): Promise<object> {
    const bytes = Buffer.from(value);
    const literals = BYTE_COLUMNS.map(() => `x'${bytes.toString("hex")}'`);
    await query(`insert into tokens values (1, ${literals.join()})`);
    const entries = BYTE_COLUMNS.map(([name]) => [name, name.endsWith("buffer") ? bytes : value]);
    return { id: 1, ...Object.fromEntries(entries) };
  }

  describe.each(["planetscale", "remote"])("over %s", (name) => {
    let db: Holdfast, orm: HoldfastMySqlDatabase;
    beforeAll(() => {
      const connector = name === "remote"
        ? remote({ ...far.options(), dialect: "mysql" })
        : planetscale(ground.double.url());
      db = createHoldfast({ endpoints: [{ id: "p", role: "primary", connector }], alerts: false });
      orm = drizzleMySql(db, relational());
    });
    afterAll(() => db.close());

    test("every type is read as with mysql2, and saved unchanged", async () => {
      const { port } = ground.pair.primary;
      const client = await createConnection({ ...LOCAL, ...APP, port, supportBigNumbers: true });
      onTestFinished(() => client.end());
      const expected = await overMysql2({ client }).select().from(kinds);
      const rows = await orm.select().from(kinds), before = await db.query("select * from kinds");
      expect(rows).toEqual(expected);
      await orm.delete(kinds);
      await orm.insert(kinds).values(rows);
      expect((await db.query("select * from kinds")).rows).toEqual(before.rows);
    });

    test("a Date in a template finds the row", async () => {
      const time = new Date("2026-03-08T02:30:00.123Z"), day = new Date("2026-03-08");
      const where = sql`${kinds["datetime"]} = ${time} and ${kinds["timestamp"]} in (${
        sql.param([time])
      }) and ${kinds["date"]} = ${day}`;
      expect(await orm.$count(kinds, where)).toBe(1);
    });

    describe.each([["UTF-8 is a string", TEXT], ["other bytes stay bytes", NO_TEXT]])(
      "%s",
      (_, value) => {
        test("in a column, a subquery and an aggregate, and is saved unchanged", async () => {
          const row = await storeToken(value);
          const rows = await orm.select().from(tokens);
          expect(rows).toEqual([row]);
          expect(await orm.select().from(orm.select().from(tokens).as("inner"))).toEqual([row]);
          expect(
            await orm.select({ a: max(tokens.code), b: max(tokens.code).as("b") }).from(tokens),
          )
            .toEqual([{ a: value, b: value }]);
          await orm.update(tokens).set({ ...rows[0], id: 2 })
            .where(eq(tokens.code, rows[0]!.code!));
          expect(await orm.select().from(tokens)).toEqual([{ ...row, id: 2 }]);
        });

        // MariaDB lacks the subqueries of relational queries.
        test.skipIf(!IS_MYSQL)("in a relational query", async () => {
          const row = await storeToken(value);
          const finder = Reflect.get(orm.query, "tokens") as { findMany(config: object): unknown };
          expect(await finder.findMany({ with: { same: true } })).toEqual([{ ...row, same: row }]);
        });
      },
    );
  });

  // The codecs of Drizzle 1 for this driver make zeros and ones of any value.
  test.skipIf(!isV0)("Drizzle's own driver reads text from bytes over the drop-in", async () => {
    const row = await storeToken(TEXT);
    const orm = overPlanetscale({ client: new Client({ url: ground.double.url() }) });
    expect(await orm.select().from(tokens)).toEqual([row]);
    expect(await orm.transaction((tx) => tx.select().from(tokens))).toEqual([row]);
  });
});
