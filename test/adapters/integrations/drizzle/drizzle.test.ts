/**
 * Drizzle over a primary and a replica that lags: where its statements run, and what its users rely on. It runs with
 * Drizzle 0.45 and with 1.0 (`vitest.config.ts`); what only one has is in `v0.test.ts` and `v1/`.
 */

import { DrizzleQueryError, eq, sql, TransactionRollbackError } from "drizzle-orm";
import { integer, pgTable, serial, text, timestamp } from "drizzle-orm/pg-core";
import { afterAll, beforeAll, beforeEach, describe, expect, expectTypeOf, test } from "vitest";
import {
  drizzle,
  type HoldfastPgDatabase,
  migrate,
} from "../../../../adapters/integrations/drizzle/mod.ts";
import { type Holdfast, UsageError } from "../../../../mod.ts";
import { laggingGround } from "../../../support/cluster/lagging.ts";
import { until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { readThroughFailover } from "../../../support/cluster/read-through-failover.ts";
import { migrationsOf } from "./migrations.ts";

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

type Database = HoldfastPgDatabase;

const missing = whyNoCluster();
if (missing) console.error(missing);

/** Whether a replica runs it; it reads a table, and so counts as a read. */
const WHO = sql`select pg_is_in_recovery() as replica from users
  union all select pg_is_in_recovery() limit 1`;

describe.skipIf(missing !== undefined)("Drizzle over a primary and a lagging replica", () => {
  const ground = laggingGround(TABLES);
  let db: Holdfast;
  let orm: Database;
  beforeAll(() => {
    db = ground.holdfast();
  });
  beforeEach(async () => {
    await ground.cluster.primary.query("truncate users, posts restart identity");
    await ground.cluster.waitCaughtUp();
    orm = drizzle(db.session());
  });
  afterAll(() => db.close());

  type On = Pick<Database, "execute" | "insert" | "select">;
  const onReplica = async (on: On = orm): Promise<boolean | undefined> =>
    (await on.execute<{ replica: boolean }>(WHO))[0]?.replica;
  const add = (name: string, on: On = orm) => on.insert(users).values({ name }).returning();
  const names = async (on: On = orm): Promise<string[]> =>
    (await on.select().from(users).orderBy(users.id)).map(({ name }) => name);

  test("of concurrent nested transactions, only the successful ones keep their rows", async () => {
    const told = await orm.transaction((tx) =>
      Promise.allSettled(["a", "b", "c"].map((name) =>
        tx.transaction(async (inner) => {
          await add(name, inner);
          await add(`${name} through the outer tx`, tx);
          if (name === "a") inner.rollback();
        })
      ))
    );
    expect(told.map(({ status }) => status)).toEqual(["rejected", "fulfilled", "fulfilled"]);
    expect(await names()).toEqual(["b", "b through the outer tx", "c", "c through the outer tx"]);
  });

  test("reads go to the replica, and a read after a write sees the write", async () => {
    await until(() => onReplica(), { what: "reads on the replica" });
    for (let i = 0; i < 20; i++) {
      const [added] = await add(`u${i}`);
      const [found] = await orm.select().from(users).where(eq(users.id, added?.id ?? 0));
      expect(found).toEqual(added);
    }
    await until(() => onReplica(), { what: "reads on the replica again" });
  });

  test("drizzle(db) and drizzle({ client: db }) both read their own writes", async () => {
    for (const one of [drizzle(db), drizzle({ client: db })]) {
      await add("Ada", one);
      expect(await names(one)).toContain("Ada");
      await one.delete(users);
      expect(one.$client).toBe(db);
    }
  });

  test("a join with duplicate column names and a count return correct results", async () => {
    await orm.insert(users).values([{ name: "Ada" }, { name: "Bob" }]);
    await orm.insert(posts).values([{ author: 1, title: "one" }, { author: 1, title: "two" }]);
    const joined = await orm.select().from(users).leftJoin(posts, eq(posts.author, users.id))
      .orderBy(users.id, posts.id);
    expect(joined.map((row) => [row.users.id, row.posts?.id])).toEqual([[1, 1], [1, 2], [
      2,
      undefined,
    ]]);
    expect(await orm.$count(posts, eq(posts.author, 1))).toBe(2);
  });

  test("a prepared statement binds its placeholders at execution", async () => {
    await add("Ada");
    const byName = orm.select().from(users).where(eq(users.name, sql.placeholder("name")))
      .prepare("by_name");
    expect(await byName.execute({ name: "Ada" })).toHaveLength(1);
    expect(await byName.execute({ name: "Bob" })).toHaveLength(0);
  });

  test("a prepared query and a transaction run in the session that is current when they run", async () => {
    await add("Ada");
    await ground.cluster.waitCaughtUp();
    const shared = drizzle(db);
    const where = shared.select({ replica: sql<boolean>`pg_is_in_recovery()` }).from(users).prepare(
      "where",
    );
    const ask = (readPreference: "primary" | "secondary") =>
      db.withSession(async () => [
        (await where.execute())[0]?.replica,
        await shared.transaction(onReplica, { accessMode: "read only" }),
      ], { readPreference });
    expect(await Promise.all([ask("primary"), ask("secondary")])).toEqual([[false, false], [
      true,
      true,
    ]]);
  });

  test("a transaction runs atomically on the primary, and a nested one rolls back separately", async () => {
    const got = await orm.transaction(async (tx) => {
      await add("Ada", tx);
      expect(await onReplica(tx)).toBe(false);
      await expect(tx.transaction(async (inner) => {
        await add("Bob", inner);
        await add("Bob", inner);
      })).rejects.toThrow(DrizzleQueryError);
      await tx.transaction(async (inner) => {
        await add("Cid", inner);
        await inner.transaction((innermost) => add("Dan", innermost));
      });
      expect(await names(tx)).toHaveLength(3);
      return await tx.execute<{ level: string }>(
        sql`select current_setting('transaction_isolation') as level`,
      );
    }, { isolationLevel: "serializable" });
    expect(got.rows).toEqual([{ level: "serializable" }]);
    await expect(orm.transaction(async (tx) => {
      await add("Eve", tx);
      tx.rollback();
    })).rejects.toThrow(TransactionRollbackError);
    expect(await names()).toEqual(["Ada", "Cid", "Dan"]);
  });

  test("a read-only transaction may be on the replica", async () => {
    const config = { accessMode: "read only", isolationLevel: "repeatable read" } as const;
    expect(await until(() => orm.transaction(onReplica, config), { what: "the replica" })).toBe(
      true,
    );
  });

  test("a batch of mixed queries runs as one transaction", async () => {
    const results = await orm.batch([
      orm.insert(users).values({ name: "Ada" }).returning({ id: users.id }),
      orm.insert(posts).values({ author: 1, title: "one" }),
      orm.select().from(users),
      orm.select({ title: posts.title }).from(posts),
      orm.execute<{ n: number }>(sql`select count(*)::int as n from users`),
    ]);
    expectTypeOf(results[0]).toEqualTypeOf<{ id: number }[]>();
    expect(results[0]).toEqual([{ id: 1 }]);
    expect(results[1].rowCount).toBe(1);
    expect(results[2]).toMatchObject([{ name: "Ada", joined: expect.any(Date) }]);
    expect(results[3]).toEqual([{ title: "one" }]);
    expect(results[4].rows).toEqual([{ n: 1 }]);

    const failing = orm.batch([
      orm.insert(users).values({ name: "Bob" }),
      orm.insert(users).values({ name: "Ada" }).returning({ id: users.id }),
      orm.insert(users).values({ name: "Cid" }),
    ]);
    await expect(failing).rejects.toMatchObject({
      query: expect.stringContaining("returning"),
      cause: { constraint: "users_name_key" },
    });
    expect(await names()).toEqual(["Ada"]);
    // Nothing of it is left for the next one.
    expect(await orm.select().from(users)).toHaveLength(1);
  });

  test("a failed query is a DrizzleQueryError with the holdfast error as its cause", async () => {
    await add("Ada");
    const error: unknown = await add("Ada").catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(DrizzleQueryError);
    expect(error).toMatchObject({
      cause: { code: "QUERY", sqlState: "23505", constraint: "users_name_key" },
    });
  });

  test("migrations run once despite a lagging replica, and later reads see the tables", async () => {
    using config = migrationsOf(["create table pets (id int);", "insert into pets values (1);"]);
    for (let i = 0; i < 2; i++) await migrate(drizzle(db.session()), config);
    await migrate(orm, config);
    expect((await orm.execute(sql`select id from pets`)).rows).toEqual([{ id: 1 }]);
  });

  test("a logger receives each statement once, also in a transaction and in a batch", async () => {
    const heard: unknown[] = [];
    const logged = drizzle(db, { logger: { logQuery: (_, params) => heard.push(...params) } });
    await add("Ada", logged);
    await logged.transaction((tx) => add("Bob", tx));
    await logged.batch([add("Cid", logged)]);
    expect(heard).toEqual(["Ada", "Bob", "Cid"]);
  });

  test("no read fails while the primary is killed and the replica is promoted", async () => {
    const { cluster } = ground;
    await using own = ground.holdfast();
    const reading = drizzle(own);
    await add("Ada", reading);
    await readThroughFailover(cluster, {
      read: async () => expect(await names(reading)).toEqual(["Ada"]),
      isOnReplica: () => onReplica(reading),
      write: () => reading.update(users).set({ name: "Ada" }),
    });
  });
});

test("drizzle() throws a UsageError for a MySQL client", () => {
  const mysql = { dialect: "mysql" } as Holdfast;
  expect(() => drizzle(mysql)).toThrow(UsageError);
});
