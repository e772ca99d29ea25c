/**
 * What only Drizzle 0.x has: `schema`, `cache` and `casing`.
 */

import { eq, relations } from "drizzle-orm";
import { Cache } from "drizzle-orm/cache/core";
import { int, mysqlTable } from "drizzle-orm/mysql-core";
import { integer, pgTable, serial, text, timestamp } from "drizzle-orm/pg-core";
import { afterAll, beforeAll, beforeEach, describe, expect, expectTypeOf, test } from "vitest";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import {
  drizzle,
  drizzleMySql,
  type HoldfastPgDatabase,
} from "../../../../adapters/integrations/drizzle/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import { laggingGround } from "../../../support/cluster/lagging.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { planetscaleGround } from "../../connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../connectors/planetscale/mysql.ts";

const users = pgTable("users", {
  id: serial().primaryKey(),
  name: text().notNull().unique(),
  joined: timestamp({ withTimezone: true }).notNull().defaultNow(),
});

const posts = pgTable("posts", {
  id: serial().primaryKey(),
  author: integer().notNull().references(() => users.id),
  title: text().notNull(),
});

const TABLES = [
  `create table users (id serial primary key, name text not null unique, joined timestamptz not null default now())`,
  `create table posts (id serial primary key, author int not null references users, title text not null)`,
];

const schema = {
  users,
  posts,
  ofUsers: relations(users, ({ many }) => ({ posts: many(posts) })),
  ofPosts: relations(posts, ({ one }) => ({
    author: one(users, { fields: [posts.author], references: [users.id] }),
  })),
};

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing !== undefined)("Drizzle 0.x over PostgreSQL", () => {
  const ground = laggingGround(TABLES, 0);
  let db: Holdfast;
  beforeAll(() => {
    db = ground.holdfast();
  });
  beforeEach(async () => {
    await ground.cluster.primary.query("truncate users, posts restart identity");
    await ground.cluster.waitCaughtUp();
  });
  afterAll(() => db.close());

  test("relational queries work directly and in a transaction, a savepoint and a batch", async () => {
    const orm: HoldfastPgDatabase<typeof schema> = drizzle({ client: db, schema });
    await orm.insert(users).values([{ name: "Ada" }, { name: "Bob" }]);
    await orm.insert(posts).values([{ author: 1, title: "one" }, { author: 1, title: "two" }]);
    const all = (on: Pick<typeof orm, "query">) =>
      on.query.users.findMany({ with: { posts: true }, orderBy: users.id });
    const found = await all(orm);
    expectTypeOf(found[0]?.posts).toEqualTypeOf<(typeof posts.$inferSelect)[] | undefined>();
    expect(found.map((user) => user.posts.map(({ title }) => title))).toEqual([["one", "two"], []]);
    expect(found[0]?.joined).toBeInstanceOf(Date);
    expect(await orm.transaction(all)).toEqual(found);
    expect(await orm.transaction((tx) => tx.transaction(all))).toEqual(found);
    expect(await orm.batch([all(orm)])).toEqual([found]);
  });

  test("casing: snake_case maps camelCase keys to column names", async () => {
    const cased = pgTable("cased", { firstName: text() });
    const orm = drizzle(db, { casing: "snake_case" });
    await orm.execute("create table cased as select 'Ada' as first_name");
    expect(await orm.select().from(cased)).toEqual([{ firstName: "Ada" }]);
  });

  test("a Drizzle cache serves reads, also in a batch, until it is invalidated", async () => {
    const kept = new Map<string, unknown[]>();
    class Kept extends Cache {
      override strategy = () => "all" as const;
      override get = (key: string) => Promise.resolve(kept.get(key));
      override put = (key: string, rows: unknown) => {
        kept.set(key, rows as unknown[]);
        return Promise.resolve();
      };
      override onMutate = () => Promise.resolve(kept.clear());
    }
    const cached = drizzle(db.session(), { schema, cache: new Kept() });
    const all = () => cached.select({ name: users.name }).from(users);
    await cached.insert(users).values({ name: "Ada" });
    expect(await all()).toEqual([{ name: "Ada" }]);
    await ground.cluster.primary.query("delete from users");
    const [known, counted] = await cached.batch([
      all(),
      cached.select({ id: users.id }).from(users),
    ]);
    expect([known, counted]).toEqual([[{ name: "Ada" }], []]);
    await cached.$cache.invalidate({ tables: users });
    expect(await all()).toEqual([]);
  });
});

describe.skipIf(whyNoMysql())("Drizzle 0.x over PlanetScale", () => {
  const ground = planetscaleGround([
    "create table shelves as select 1 as id",
    "create table books as select 7 as id, 1 as shelf_id",
  ]);

  test("relational queries need no lateral join, also in a transaction", async () => {
    const shelves = mysqlTable("shelves", { id: int().primaryKey() });
    const books = mysqlTable("books", { id: int().primaryKey(), shelfId: int() });
    const ofShelves = relations(shelves, ({ many }) => ({ books: many(books) }));
    const ofBooks = relations(books, ({ one }) => ({
      shelf: one(shelves, { fields: [books.shelfId], references: [shelves.id] }),
    }));
    await using db = createHoldfast({
      endpoints: [{ id: "a", connector: planetscale(ground.double.url()) }],
    });
    const orm = drizzleMySql(db, {
      schema: { shelves, books, ofShelves, ofBooks },
      casing: "snake_case",
    });
    const first = (on: Pick<typeof orm, "query">) =>
      on.query.shelves.findFirst({ where: eq(shelves.id, 1), with: { books: true } });
    expect((await first(orm))?.books).toEqual([{ id: 7, shelfId: 1 }]);
    expect((await orm.transaction(first))?.books).toEqual([{ id: 7, shelfId: 1 }]);
  });
});
