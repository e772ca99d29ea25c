/** Drizzle returns the values that a test has scripted. It runs with Drizzle 0.x and 1.x. */

import * as orm from "drizzle-orm";
import * as mysql from "drizzle-orm/mysql-core";
import * as pg from "drizzle-orm/pg-core";
import { expect, test } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { rows, scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { drizzle, drizzleMySql } from "../../../../adapters/integrations/drizzle/mod.ts";
import { isV1 } from "../../../../adapters/integrations/drizzle/release.ts";
import type { Dialect, Row } from "../../../../mod.ts";

const AT = new Date("2026-03-01T12:00:00.123Z");
const answering = (dialect: Dialect, ...all: Row[]) =>
  connect(scripted({ dialect, answer: () => rows(...all) }));

/** Each column with a value for it. */
const OF_POSTGRES = {
  id: [pg.integer(), 1],
  admin: [pg.boolean(), false],
  joined: [pg.timestamp({ withTimezone: true }), AT],
  seen: [pg.timestamp(), AT],
  born: [pg.date({ mode: "date" }), new Date("2000-01-02")],
  day: [pg.date(), "2000-01-02"],
  tags: [pg.text().array(), ["a", 'b,"c', null]],
  none: [pg.text().array(), []],
  flags: [pg.boolean().array(), [true, false]],
  times: [pg.timestamp().array(), [AT]],
  counts: [pg.integer().array(), [1, 2]],
  embedding: [pg.vector({ dimensions: 2 }), [0.5, 2]],
  place: [pg.point(), [1, 2]],
  document: [pg.jsonb(), { a: [1, false], b: null }],
  list: [pg.jsonb(), [1, { a: 2 }]],
  big: [pg.bigint({ mode: "bigint" }), 9_007_199_254_740_993n],
  ratio: [pg.doublePrecision(), 0.5],
  price: [pg.numeric(), "19.90"],
  bytes: [pg.customType({ dataType: () => "bytea" })(), Buffer.from([0, 255])],
  note: [pg.text(), null],
} as const;

const OF_MYSQL = {
  id: [mysql.int(), 1],
  admin: [mysql.boolean(), true],
  banned: [mysql.boolean(), false],
  joined: [mysql.timestamp(), AT],
  seen: [mysql.datetime(), AT],
  born: [mysql.date(), new Date("2000-01-02")],
  document: [mysql.json(), { a: [1, false] }],
  big: [mysql.bigint({ mode: "bigint" }), 9_007_199_254_740_993n],
  price: [mysql.decimal(), "19.90"],
  note: [mysql.text(), null],
} as const;

const part = (all: Record<string, readonly unknown[]>, at: number): never =>
  Object.fromEntries(Object.entries(all).map(([name, pair]) => [name, pair[at]])) as never;

const users = pg.pgTable("users", part(OF_POSTGRES, 0) as { id: ReturnType<typeof pg.integer> });
const user: Row = part(OF_POSTGRES, 1);

test("PostgreSQL: in a select, a transaction, a batch and execute()", async () => {
  await using db = answering("postgres", user);
  const database = drizzle(db);
  expect(await database.select().from(users)).toEqual([user]);
  expect(await database.transaction((tx) => tx.select().from(users))).toEqual([user]);
  expect(await database.batch([database.select().from(users)])).toEqual([[user]]);
  expect([...await database.execute(orm.sql`select * from users`)]).toEqual([user]);
});

test("MySQL: in a select", async () => {
  const row: Row = part(OF_MYSQL, 1);
  await using db = answering("mysql", row);
  const table = mysql.mysqlTable("users", part(OF_MYSQL, 0));
  expect(await drizzleMySql(db).select().from(table)).toEqual([row]);
});

test("a value in the form of a driver is still converted", async () => {
  await using ofPg = answering("postgres", { at: "2026-03-01 12:00:00.123", big: 5 });
  const table = pg.pgTable("t", { at: pg.timestamp(), big: pg.bigint({ mode: "bigint" }) });
  expect(await drizzle(ofPg).select().from(table)).toEqual([{ at: AT, big: 5n }]);
  await using ofMysql = answering("mysql", { on: 1, bits: Uint8Array.of(0x31, 0x30) });
  const other = mysql.mysqlTable("t", { on: mysql.boolean(), bits: mysql.binary() });
  expect(await drizzleMySql(ofMysql).select().from(other)).toEqual([{ on: true, bits: "10" }]);
});

test("a custom type still converts its JSON", async () => {
  const keys = pg.customType<{ data: string[]; driverData: object }>({
    dataType: () => "jsonb",
    fromDriver: Object.keys,
  });
  await using db = answering("postgres", { keys: { a: 1 } });
  expect(await drizzle(db).select().from(pg.pgTable("t", { keys: keys() })))
    .toEqual([{ keys: ["a"] }]);
});

/** The configuration for users with posts, whose API differs between the releases. */
function related(users: { id: unknown }, posts: { author: unknown }): object {
  // oxlint-disable-next-line typescript/no-explicit-any -- the types are those of one release
  type Untyped = any;
  const { defineRelations, relations } = { ...orm } as Untyped;
  if (isV1(pg)) {
    const define = (r: Untyped) => ({
      users: { posts: r.many.posts({ from: r.users.id, to: r.posts.author }) },
      posts: { user: r.one.users({ from: r.posts.author, to: r.users.id }) },
    });
    return { relations: defineRelations({ users, posts }, define) };
  }
  const ofUsers = relations(users, (r: Untyped) => ({ posts: r.many(posts) }));
  const ofPosts = relations(posts, (r: Untyped) => ({
    user: r.one(users, { fields: [posts.author], references: [users.id] }),
  }));
  return { schema: { users, posts, ofUsers, ofPosts } };
}

interface Relational {
  readonly query: { readonly users: { findMany(config: object): Promise<unknown> } };
}

test.each(["postgres", "mysql"] as const)("%s: in a relational query", async (dialect) => {
  const isPg = dialect === "postgres";
  const own: Row = isPg ? user : part(OF_MYSQL, 1);
  const config = isPg
    ? related(users, pg.pgTable("posts", { author: pg.integer(), at: pg.timestamp() }))
    : related(
      mysql.mysqlTable("users", part(OF_MYSQL, 0) as { id: ReturnType<typeof mysql.int> }),
      mysql.mysqlTable("posts", { author: mysql.int(), at: mysql.datetime() }),
    );
  const row = () => ({ ...own, posts: [{ author: 1, at: AT, user: { ...own } }] });
  await using db = answering(dialect, row());
  const { query } =
    (isPg ? drizzle(db, config) : drizzleMySql(db, config)) as unknown as Relational;
  for (let round = 0; round < 2; round++) {
    expect(await query.users.findMany({ with: { posts: { with: { user: true } } } }))
      .toEqual([row()]);
  }
});
