/** One program for each library that runs on PlanetScale's driver. Each is given the driver, or its drop-in. */

import type { Client, Config } from "@planetscale/database";
import { PrismaPlanetScale } from "@prisma/adapter-planetscale";
import { relations, sql } from "drizzle-orm";
import * as orm1 from "drizzle-orm-1";
import * as core1 from "drizzle-orm-1/mysql-core";
import { drizzle as drizzle1 } from "drizzle-orm-1/planetscale-serverless";
import { migrate as migrate1 } from "drizzle-orm-1/planetscale-serverless/migrator";
import * as core from "drizzle-orm/mysql-core";
import { drizzle } from "drizzle-orm/planetscale-serverless";
import { migrate } from "drizzle-orm/planetscale-serverless/migrator";
import { CompiledQuery, Kysely } from "kysely";
import { PlanetScaleDialect } from "kysely-planetscale";
import { jsonArrayFrom } from "kysely/helpers/mysql";
import { Migrator } from "kysely/migration";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { migrationsOf } from "../drizzle/migrations.ts";

/** A library's own calls. */
export interface Library {
  migrate(): Promise<unknown>;
  addUser: (name: string) => Promise<unknown>;
  /** In a transaction: adds a post, awaits `between`, and adds a second one. */
  addPosts: (title: string, between?: () => Promise<void>) => Promise<unknown>;
  usersWithPosts(): Promise<unknown>;
}

/** Kysely's dialect takes only a configuration. */
export type Open = (client: Client, config: Config) => Library;

export const SCHEMA: readonly string[] = [
  "create table users (id int auto_increment primary key, name varchar(50) not null unique, at datetime(3), doc json)",
  "create table posts (author int not null, title varchar(50) not null)",
];

const at = new Date("2026-01-02T03:04:05.678Z"), doc = { list: [1, "é"] };

function overDrizzle(client: Client): Library {
  const users = core.mysqlTable("users", {
    id: core.int().autoincrement().primaryKey(),
    name: core.varchar({ length: 50 }).notNull(),
    at: core.datetime({ fsp: 3 }),
    doc: core.json(),
  });
  const posts = core.mysqlTable("posts", { author: core.int().notNull(), title: core.text() });
  const ofUsers = relations(users, ({ many }) => ({ posts: many(posts) }));
  const ofPosts = relations(posts, ({ one }) => ({
    user: one(users, { fields: [posts.author], references: [users.id] }),
  }));
  const db = drizzle(client, { schema: { users, posts, ofUsers, ofPosts } });
  return {
    async migrate() {
      using folder = migrationsOf(SCHEMA);
      await migrate(db, folder);
      return (await db.execute(sql`select hash from __drizzle_migrations`)).rows;
    },
    addUser: (name) => db.insert(users).values({ name, at, doc }).$returningId(),
    addPosts: (title, between) =>
      db.transaction(async (tx) => {
        await tx.insert(posts).values({ author: 1, title });
        await between?.();
        return await tx.transaction((inner) => inner.insert(posts).values({ author: 2, title }));
      }),
    usersWithPosts: () => db.query.users.findMany({ with: { posts: true }, orderBy: users.id }),
  };
}

function overDrizzle1(client: Client): Library {
  const posts = core1.mysqlTable("posts", (t) => ({ author: t.int().notNull(), title: t.text() }));
  const users = core1.mysqlTable(
    "users",
    (t) => ({ id: t.serial().primaryKey(), name: t.text(), at: t.datetime(), doc: t.json() }),
  );
  const db = drizzle1({
    client,
    relations: orm1.defineRelations({ users, posts }, (r) => ({
      users: { posts: r.many.posts({ from: r.users.id, to: r.posts.author }) },
    })),
  });
  return {
    async migrate() {
      using empty = migrationsOf([]);
      const migrationsFolder = join(empty.migrationsFolder, "v1");
      const one = join(migrationsFolder, "20261101000000_one");
      mkdirSync(one, { recursive: true });
      writeFileSync(join(one, "migration.sql"), SCHEMA.join("\n--> statement-breakpoint\n"));
      await migrate1(db, { migrationsFolder });
      return (await db.execute(orm1.sql`select hash from __drizzle_migrations`)).rows;
    },
    addUser: (name) => db.insert(users).values({ name, at, doc }).$returningId(),
    addPosts: (title, between) =>
      db.transaction(async (tx) => {
        await tx.transaction((inner) => inner.insert(posts).values({ author: 1, title }));
        await between?.();
        return await tx.insert(posts).values({ author: 2, title });
      }),
    usersWithPosts: () =>
      db.query.users.findMany({ with: { posts: true }, orderBy: { id: "asc" } }),
  };
}

interface Tables {
  users: { id?: number; name: string; at: Date; doc: string };
  posts: { author: number; title: string };
}

function overKysely(_: Client, config: Config): Library {
  const db = new Kysely<Tables>({ dialect: new PlanetScaleDialect(config) });
  const up = async (): Promise<void> => {
    for (const text of SCHEMA) await db.executeQuery(CompiledQuery.raw(text));
  };
  const provider = { getMigrations: () => Promise.resolve({ one: { up } }) };
  return {
    migrate: () => new Migrator({ db, provider }).migrateToLatest(),
    addUser: (name) =>
      db.insertInto("users").values({ name, at, doc: JSON.stringify(doc) }).execute(),
    addPosts: (title, between) =>
      db.transaction().setIsolationLevel("read committed").execute(async (tx) => {
        await tx.insertInto("posts").values({ author: 1, title }).execute();
        await between?.();
        return await tx.insertInto("posts").values({ author: 2, title }).execute();
      }),
    usersWithPosts: () =>
      db.selectFrom("users").selectAll().orderBy("id").select((users) =>
        jsonArrayFrom(users.selectFrom("posts").select("title").whereRef("author", "=", "users.id"))
          .as("posts")
      ).execute(),
  };
}

/** The calls that Prisma's client makes to its adapter. That has no migrations. */
function overPrisma(client: Client): Library {
  const adapter = new PrismaPlanetScale(client).connect();
  const query = (text: string, ...args: string[]) => ({
    sql: text,
    args,
    argTypes: args.map(() => ({ scalarType: "string", arity: "scalar" } as const)),
  });
  return {
    async migrate() {
      for (const text of SCHEMA) await (await adapter).executeRaw(query(text));
      return (await adapter).getConnectionInfo();
    },
    addUser: async (name) =>
      (await adapter).queryRaw(query(
        "insert into users (name, at, doc) values (?, ?, ?)",
        name,
        "2026-01-02 03:04:05.678",
        JSON.stringify(doc),
      )),
    async addPosts(title, between) {
      const tx = await (await adapter).startTransaction("READ COMMITTED");
      try {
        await tx.executeRaw(query("insert into posts values (1, ?)", title));
        await between?.();
        await tx.executeRaw(query("insert into posts values (2, ?)", title));
      } catch (error) {
        await tx.rollback();
        throw error;
      }
      await tx.commit();
    },
    usersWithPosts: async () =>
      await Promise.all(
        ["users join posts on author = id order by id, title", "users where id = 0"]
          .map(async (from) => (await adapter).queryRaw(query(`select * from ${from}`))),
      ),
  };
}

export const LIBRARIES: Readonly<Record<string, Open>> = {
  "Drizzle 0.45": overDrizzle,
  "Drizzle 1": overDrizzle1,
  Kysely: overKysely,
  Prisma: overPrisma,
};
