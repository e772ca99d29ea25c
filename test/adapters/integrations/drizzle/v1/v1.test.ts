/**
 * What only Drizzle 1.x has: `relations`, codecs, modes of `execute()` and snapshots.
 */

import { defineRelations, eq, sql } from "drizzle-orm";
import { int, mysqlTable } from "drizzle-orm/mysql-core";
import * as mysqlCore from "drizzle-orm/mysql-core";
import { drizzle as overPg } from "drizzle-orm/node-postgres";
import { nodePgCodecs } from "drizzle-orm/node-postgres/codecs";
import { migrate as migrateOverPg } from "drizzle-orm/node-postgres/migrator";
import { integer, pgTable, serial, snakeCase, text, timestamp } from "drizzle-orm/pg-core";
import * as pgCore from "drizzle-orm/pg-core";
import { planetscaleServerlessCodecs } from "drizzle-orm/planetscale-serverless/codecs";
import pg from "pg";
import { afterAll, beforeAll, beforeEach, describe, expect, expectTypeOf, test } from "vitest";
import {
  drizzle,
  type HoldfastMySqlDatabase,
  type HoldfastPgDatabase,
} from "../../../../../adapters/integrations/drizzle/mod.ts";
import { mysqlCodecs } from "../../../../../adapters/integrations/drizzle/mysql-codecs.ts";
import { pgCodecs } from "../../../../../adapters/integrations/drizzle/pg-codecs.ts";
import { Pool } from "../../../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../../../mod.ts";
import { run } from "../../../../../scripts/step.ts";
import { laggingGround } from "../../../../support/cluster/lagging.ts";
import { until, whyNoCluster } from "../../../../support/cluster/mod.ts";
import { migrationsOf } from "../migrations.ts";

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

const relations = defineRelations({ users, posts }, (r) => ({
  users: { posts: r.many.posts({ from: r.users.id, to: r.posts.author }) },
}));

const missing = whyNoCluster();
if (missing) console.error(missing);

test("the adapter and its tests type-check against Drizzle 1.x", async () => {
  const books = mysqlTable("books", { id: int().primaryKey() });
  const ofBooks = defineRelations({ books });
  const ids = (orm: HoldfastMySqlDatabase<typeof ofBooks>) => orm.query.books.findMany();
  expectTypeOf<Awaited<ReturnType<typeof ids>>>().toEqualTypeOf<{ id: number }[]>();
  expect(await run("tsc", ["-p", "test/adapters/integrations/drizzle/v1"])).toMatchObject({
    code: 0,
    stdout: "",
  });
}, 300_000);

/** For each type, the names of the steps that it has. */
function stepsOf(codecs: unknown): Record<string, string[]> {
  const types = Object.entries(codecs as Record<string, object>);
  return Object.fromEntries(types.map(([type, steps]) => [type, Object.keys(steps).sort()]));
}

test("the codecs define the same steps for each type as Drizzle's own drivers", () => {
  expect(stepsOf(pgCodecs(pgCore))).toEqual(stepsOf(nodePgCodecs));
  // The adapter reads byte strings in its own way.
  const withoutBytes = (codecs: unknown) =>
    Object.fromEntries(
      Object.entries(stepsOf(codecs)).filter(([type]) => !/binary|blob/.test(type)),
    );
  expect(withoutBytes(mysqlCodecs(mysqlCore))).toEqual(withoutBytes(planetscaleServerlessCodecs));
});

const POINT = "0101000000000000000000F03F0000000000000040";

test.each(
  [
    ["vector", "[1,2.5]", '{"[1,2.5]",NULL}'],
    ["halfvec", "[1,2.5]", '{"[1,2.5]",NULL}'],
    ["sparsevec", "{1:2}/3", '{"{1:2}/3",NULL}'],
    ["geometry(point)", POINT, `{${POINT}:${POINT}}`],
    ["geometry(point):tuple", POINT, `{${POINT}:${POINT}}`],
  ] as const,
)("the extension type %s is decoded as with pg", (type, one, many) => {
  const read = ({ [type]: codec }: typeof nodePgCodecs): unknown[] => [
    codec?.normalize?.(one),
    codec?.normalizeArray?.(many, 1),
  ];
  expect(read(pgCodecs(pgCore) as typeof nodePgCodecs)).toEqual(read(nodePgCodecs));
});

test("a Drizzle release that lacks a required export is rejected with install advice", () => {
  expect(() => pgCodecs({})).toThrow(/needs textToDate.*install drizzle-orm/);
});

describe.skipIf(missing !== undefined)("Drizzle 1.x over PostgreSQL", () => {
  const ground = laggingGround(TABLES);
  let db: Holdfast;
  beforeAll(() => {
    db = ground.holdfast();
  });
  beforeEach(async () => {
    await ground.cluster.primary.query("truncate users, posts restart identity");
    await ground.cluster.waitCaughtUp();
  });
  afterAll(() => db.close());

  test.each([false, true])(
    "relational queries work in a transaction, a savepoint and a batch (jit: %s)",
    async (jit) => {
      const orm: HoldfastPgDatabase<typeof relations> = drizzle({ client: db, relations, jit });
      await orm.insert(users).values([{ name: "Ada" }, { name: "Bob" }]);
      await orm.insert(posts).values([{ author: 1, title: "one" }, { author: 1, title: "two" }]);
      const all = (on: Pick<typeof orm, "query">) =>
        on.query.users.findMany({ with: { posts: true }, orderBy: { id: "asc" } });
      const found = await all(orm);
      expectTypeOf(found[0]?.posts).toEqualTypeOf<(typeof posts.$inferSelect)[] | undefined>();
      expect(found.map((user) => user.posts.map(({ title }) => title))).toEqual([
        ["one", "two"],
        [],
      ]);
      expect(found[0]?.joined).toBeInstanceOf(Date);
      expect(await orm.transaction(all)).toEqual(found);
      expect(await orm.transaction((tx) => tx.transaction(all))).toEqual(found);
      expect(await orm.batch([all(orm)])).toEqual([found]);
      const bob = await drizzle(db, { relations }).query.users.findFirst({
        where: { name: "Bob" },
      });
      expectTypeOf(bob?.id).toEqualTypeOf<number | undefined>();
      expect(bob?.id).toBe(2);
    },
  );

  test("execute() in each mode and call() return the same values as with pg", async () => {
    const pool = new pg.Pool({ connectionString: ground.cluster.primary.url() });
    const [ours, theirs] = [drizzle(db), overPg({ client: pool })];
    const query = sql`select '2026-07-01 10:00+02'::timestamptz as at, '2026-07-01'::date as day,
      '{1.5}'::numeric[] as prices`;
    await ours.execute(
      "create procedure moment(inout at timestamptz default null) language sql as $$ select to_timestamp(0) $$",
    );
    const moment = pgCore.procedure("moment", {}, () => ({ at: "" }));
    try {
      expect(await ours.execute(query, "arrays")).toEqual(await theirs.execute(query, "arrays"));
      expect(await ours.execute(query, "objects")).toEqual(await theirs.execute(query, "objects"));
      const { rows } = await ours.execute(query);
      expectTypeOf(rows).toEqualTypeOf<Record<string, unknown>[]>();
      expect(rows).toEqual(await theirs.execute(query, "objects"));
      expect(await ours.call(moment)).toEqual(await theirs.call(moment));
    } finally {
      await pool.end();
    }
  });

  test("a read-only transaction can import another transaction's snapshot", async () => {
    const orm = drizzle(db.session());
    await until(async () => {
      const [row] = await orm.execute(
        sql`select pg_is_in_recovery() as replica, count(*) from users`,
      );
      return row?.replica;
    }, { what: "reads on the replica" });
    await orm.transaction(async (first) => {
      const [row] = await first.execute<{ id: string }>(sql`select pg_export_snapshot() as id`);
      await ground.cluster.primary.query("insert into users (name) values ('Ada')");
      await ground.cluster.waitCaughtUp();
      const seen = await orm.transaction((second) => second.$count(users), {
        isolationLevel: "repeatable read",
        accessMode: "read only",
        snapshot: row?.id ?? "",
      });
      expect(seen).toBe(0);
    }, { isolationLevel: "repeatable read" });
  });

  test("codecs, paramsInErrors and a table's casing take effect", async () => {
    const cased = snakeCase.table("cased", { firstName: text() });
    const loud = drizzle(db, {
      codecs: { text: { normalize: (value: string) => value.toUpperCase() } },
      paramsInErrors: true,
    });
    await loud.execute("create table cased as select 'Ada' as first_name");
    expect(await loud.select().from(cased)).toEqual([{ firstName: "ADA" }]);
    const twice = [{ name: "Ada" }, { name: "Ada" }];
    await expect(loud.insert(users).values(twice)).rejects.toMatchObject({
      params: ["Ada", "Ada"],
    });
    await expect(drizzle(db).insert(users).values(twice)).rejects.toMatchObject({
      params: undefined,
    });
  });

  test("drizzle-orm/node-postgres runs over holdfast/pg", async () => {
    const pool = new Pool(db);
    const orm = overPg({ client: pool, relations });
    using config = migrationsOf(["insert into users (name) values ('Ada')"]);
    for (let i = 0; i < 2; i++) await migrateOverPg(orm, config);
    await orm.transaction(async (tx) => {
      await tx.insert(posts).values({ author: 1, title: "one" });
      await expect(tx.transaction(async (inner) => {
        await inner.delete(posts);
        inner.rollback();
      })).rejects.toThrow("Rollback");
    }, { isolationLevel: "serializable" });
    expect(await orm.query.users.findMany({ with: { posts: true } })).toMatchObject([
      { name: "Ada", joined: expect.any(Date), posts: [{ title: "one" }] },
    ]);
    await expect(orm.insert(users).values({ name: "Ada" })).rejects.toMatchObject({
      cause: { code: "23505", constraint: "users_name_key" },
    });
    const where = orm.select({ replica: sql<boolean>`pg_is_in_recovery()` }).from(users)
      .where(eq(users.id, sql.placeholder("id"))).prepare();
    await until(async () => (await where.execute({ id: 1 }))[0]?.replica, { what: "the replica" });
    await pool.end();
  });
});
