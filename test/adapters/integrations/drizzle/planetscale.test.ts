/**
 * Drizzle over MySQL at PlanetScale: a primary and its replica, beside Drizzle's own driver for it.
 */

import { cast, Client } from "@planetscale/database";
import { eq, sql } from "drizzle-orm";
import {
  bigint,
  boolean,
  date,
  datetime,
  decimal,
  int,
  json,
  mysqlTable,
  timestamp,
  varbinary,
  varchar,
} from "drizzle-orm/mysql-core";
import { drizzle as overPlanetscale } from "drizzle-orm/planetscale-serverless";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect, planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import {
  drizzleMySql,
  type HoldfastMySqlDatabase,
  migrate,
} from "../../../../adapters/integrations/drizzle/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { planetscaleGround } from "../../connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../connectors/planetscale/mysql.ts";
import { migrationsOf } from "./migrations.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

const users = mysqlTable("users", {
  id: int().autoincrement().primaryKey(),
  name: varchar({ length: 100 }).notNull().unique(),
  big: bigint({ mode: "bigint" }),
  price: decimal({ precision: 10, scale: 2 }),
  on: boolean(),
  at: datetime({ fsp: 3 }),
  moment: timestamp(),
  doc: json(),
  raw: varbinary({ length: 10 }),
  day: date(),
  count: bigint({ mode: "number" }),
  rate: decimal({ mode: "number", precision: 4, scale: 2 }),
});
const posts = mysqlTable("posts", {
  id: int().autoincrement().primaryKey(),
  author: int().notNull(),
  title: varchar({ length: 100 }).notNull(),
});

describe.skipIf(missing)(`Drizzle over PlanetScale ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    `create table users (id int auto_increment primary key, name varchar(100) not null unique, big bigint,
      price decimal(10, 2), \`on\` boolean, at datetime(3), moment timestamp null, doc json, raw varbinary(10),
      day date, count bigint, rate decimal(4, 2))`,
    "create table posts (id int auto_increment primary key, author int not null, title varchar(100) not null)",
  ]);
  let db: Holdfast;
  let orm: HoldfastMySqlDatabase;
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
    orm = drizzleMySql(db);
  });
  afterAll(() => db.close());

  test("reads go to the replica, and a read after a write sees the write", async () => {
    const who = sql`select @@server_id as id from users union all select @@server_id limit 1`;
    expect((await orm.execute(who)).rows).toEqual([{ id: "2" }]);
    const values = {
      name: "Ada",
      big: 9_007_199_254_740_993n,
      price: "1.50",
      on: true,
      at: new Date("2026-11-23T10:00:00.123Z"),
      moment: new Date("2026-11-23T10:00:00Z"),
      doc: { a: [1] },
      raw: "101",
      day: new Date("2026-11-23"),
      count: 7,
      rate: 0.25,
    };
    const written = await orm.insert(users).values(values);
    expect([written.insertId, written.rowsAffected, written[0].insertId]).toEqual(["1", 1, 1]);
    const mine = await orm.select().from(users);
    expect(mine).toMatchObject([{
      name: "Ada",
      big: values.big,
      price: "1.50",
      on: true,
      at: values.at,
    }]);
    const client = new Client({ url: ground.double.url() });
    expect(mine).toEqual(await overPlanetscale({ client }).select().from(users));
    expect(await orm.insert(users).values([{ name: "Bob" }, { name: "Cid" }]).$returningId())
      .toEqual([{ id: 2 }, { id: 3 }]);
    expect(await orm.$count(users)).toBe(3);
  });

  test("a join with duplicate column names returns the values of both tables", async () => {
    await orm.insert(posts).values({ author: 1, title: "one" });
    const [joined] = await orm.select().from(posts).innerJoin(users, eq(users.id, posts.author));
    expect([joined?.posts.title, joined?.users.name]).toEqual(["one", "Ada"]);
  });

  test("of concurrent nested transactions, only the successful ones keep their rows", async () => {
    await orm.transaction((tx) =>
      Promise.allSettled(["a", "b", "c"].map((title) =>
        tx.transaction(async (inner) => {
          await inner.insert(posts).values({ author: 9, title });
          if (title === "a") inner.rollback();
        })
      ))
    );
    const kept = await orm.select().from(posts).where(eq(posts.author, 9)).orderBy(posts.id);
    expect(kept.map(({ title }) => title)).toEqual(["b", "c"]);
  });

  test("the connector's cast applies as with Drizzle's own driver, also in a transaction", async () => {
    const own: typeof cast = (field, value) =>
      value === null ? "none" : field.type === "INT64" ? BigInt(value) : cast(field, value);
    const options = { url: ground.double.url(), cast: own };
    await using client = connect(options);
    const ours = drizzleMySql(client), theirs = overPlanetscale({ client: new Client(options) });
    const fields = { n: sql`count(*)`, again: sql`count(*)`, last: sql`max(title)` };
    const expected = await theirs.select(fields).from(posts).where(sql`false`);
    expect(expected).toMatchObject([{ last: "none" }]);
    expect(await ours.select(fields).from(posts).where(sql`false`)).toEqual(expected);
    expect(await ours.transaction((tx) => tx.select(fields).from(posts).where(sql`false`))).toEqual(
      expected,
    );
    const count = sql`select count(*) as n from posts`;
    expect((await ours.execute(count)).rows).toEqual((await theirs.execute(count)).rows);
  });

  test("migrations run once although replication is stopped", async () => {
    using config = migrationsOf(["insert into posts (author, title) values (5, 'migrated')"]);
    await ground.pair.replica.query("stop replica");
    try {
      for (let i = 0; i < 2; i++) await migrate(drizzleMySql(db.session()), config);
    } finally {
      await ground.pair.replica.query("start replica");
    }
    await ground.pair.waitCaughtUp();
    expect(await orm.$count(posts, eq(posts.author, 5))).toBe(1);
  });

  test("a transaction commits although a nested transaction rolls back", async () => {
    await orm.transaction(async (tx) => {
      await tx.insert(users).values({ name: "Dan" });
      await expect(tx.transaction(async (inner) => {
        await inner.insert(users).values({ name: "Eve" });
        throw new Error("no");
      })).rejects.toThrow("no");
    }, { isolationLevel: "read committed" });
    const names = (await orm.select({ name: users.name }).from(users)).map(({ name }) => name);
    expect(names).toContain("Dan");
    expect(names).not.toContain("Eve");
    await expect(orm.insert(users).values({ name: "Dan" })).rejects.toMatchObject({
      cause: { code: "QUERY" },
    });
  });

  test("withConsistentSnapshot is refused", async () => {
    await expect(orm.transaction(async () => {}, { withConsistentSnapshot: true } as never))
      .rejects.toThrow("withConsistentSnapshot cannot be applied");
  });
});
