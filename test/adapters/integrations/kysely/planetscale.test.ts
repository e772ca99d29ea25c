/**
 * Kysely over MySQL at PlanetScale: a primary and its replica.
 */

import { type Generated, Kysely, sql } from "kysely";
import { type Migration, Migrator } from "kysely/migration";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { connect, planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { HoldfastDialect } from "../../../../adapters/integrations/kysely/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { planetscaleGround } from "../../connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../connectors/planetscale/mysql.ts";

interface Database {
  readonly people: {
    readonly id: Generated<number>;
    readonly name: string;
    readonly at: Date | null;
    readonly born?: string;
    readonly doc?: string;
  };
}

const missing = whyNoMysql();
if (missing) console.error(missing);

describe.skipIf(missing)(`Kysely over PlanetScale ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    `create table people (id int auto_increment primary key, name varchar(100) not null unique, at datetime(3),
      born date, doc json)`,
  ]);
  let db: Holdfast;
  let kysely: Kysely<Database>;
  beforeAll(() => {
    const url = ground.double.url();
    db = createHoldfast({
      endpoints: [
        { id: "primary", role: "primary", connector: planetscale(url) },
        { id: "replica", role: "replica", connector: planetscale({ url, target: "replica" }) },
      ],
      readPreference: "secondaryPreferred",
      alerts: false,
    });
  });
  beforeEach(async () => {
    await ground.pair.primary.query("truncate people");
    await ground.pair.waitCaughtUp();
    kysely = new Kysely<Database>({ dialect: new HoldfastDialect(db.session()) });
  });
  afterAll(() => db.close());

  test("the connector's cast applies, also if it rewrites a timestamp as a text", async () => {
    await using own = connect({
      url: ground.double.url(),
      cast: ({ type }, value) =>
        type === "DATETIME" ? `${value?.replace(" ", "T")}Z` : Number(value),
    });
    const { rows } = await sql`select count(*) as n, cast('2026-07-01 10:00' as datetime) as at`
      .execute(new Kysely({ dialect: new HoldfastDialect(own) }));
    expect(rows).toEqual([{ n: 1, at: "2026-07-01T10:00:00Z" }]);
  });

  const add = (name: string, on: Kysely<Database> = kysely) =>
    on.insertInto("people").values({ name, at: null }).executeTakeFirstOrThrow();
  const names = async (on: Kysely<Database> = kysely): Promise<string[]> =>
    (await on.selectFrom("people").select("name").orderBy("id").execute()).map((one) => one.name);
  const server = sql<
    { id: number }
  >`select @@server_id as id from people union all select @@server_id limit 1`;

  test("reads from the replica, writes to the primary, and reads its own writes", async () => {
    expect((await server.execute(kysely)).rows).toEqual([{ id: "2" }]);
    const { insertId, numInsertedOrUpdatedRows } = await add("Ada");
    expect([insertId, numInsertedOrUpdatedRows]).toEqual([1n, 1n]);
    expect(await names()).toEqual(["Ada"]);
    const changed = await kysely.updateTable("people").set({ name: "Bob" }).executeTakeFirst();
    expect(changed.numUpdatedRows).toBe(1n);
  });

  test("a timestamp round-trips as a Date, and a date as a string", async () => {
    const at = new Date("2026-11-23T10:00:00.123Z");
    const values = { name: "Ada", at, born: "1815-12-10", doc: JSON.stringify({ a: [1] }) };
    await kysely.insertInto("people").values(values).execute();
    expect(await kysely.selectFrom("people").selectAll().executeTakeFirst()).toMatchObject({
      id: 1,
      at,
      born: "1815-12-10",
    });
  });

  test("supports transactions, isolation levels and savepoints", async () => {
    await expect(
      kysely.transaction().setIsolationLevel("read committed").execute(async (tx) => {
        await add("Ada", tx);
        throw new Error("no");
      }),
    ).rejects.toThrow("no");
    const tx = await kysely.startTransaction().execute();
    await add("Ada", tx);
    const marked = await tx.savepoint("a").execute();
    await add("Bob", marked);
    await (await marked.rollbackToSavepoint("a").execute()).commit().execute();
    expect(await names()).toEqual(["Ada"]);
    await expect(add("Ada")).rejects.toMatchObject({ code: "QUERY", sqlState: "1062" });
  });

  test("stream() returns all rows with a small chunk size", async () => {
    for (const name of ["a", "b", "c"]) await add(name);
    const read: string[] = [];
    for await (const { name } of kysely.selectFrom("people").select("name").stream(2)) {
      read.push(name);
    }
    expect(read.sort()).toEqual(["a", "b", "c"]);
  });

  test("migrations run under their lock", async () => {
    const migrations: Record<string, Migration> = {
      "1": {
        up: (on) => on.schema.createTable("pets").addColumn("id", "integer").execute(),
        down: (on) => on.schema.dropTable("pets").execute(),
      },
    };
    const provider = { getMigrations: () => Promise.resolve(migrations) };
    const migrator = new Migrator({ db: kysely, provider });
    expect(await migrator.migrateToLatest()).toMatchObject({ results: [{ status: "Success" }] });
    const tables = await kysely.introspection.getTables();
    expect(tables.map(({ name }) => name)).toContain("pets");
    expect((await migrator.migrateDown()).error).toBeUndefined();
  });

  test("an option that the dialect cannot apply is refused", () => {
    const create = (options: object) => () => new HoldfastDialect(db, options);
    expect(create({ types: { getTypeParser: () => String } })).toThrow("the option cast");
    expect(create({ onCreateConnection() {} })).toThrow(
      "cannot apply the option onCreateConnection",
    );
    expect(create({ types: undefined, cursor: class {} })).not.toThrow();
  });
});
