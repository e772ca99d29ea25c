/** One program for each library that takes Neon's tag. Each runs over the driver and over `holdfast/compat/neon`. */

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type * as model from "@neondatabase/serverless";
import { PrismaNeonHttp } from "@prisma/adapter-neon";
import * as orm from "drizzle-orm";
import * as orm1 from "drizzle-orm-1";
import { drizzle as drizzle1 } from "drizzle-orm-1/neon-http";
import { migrate as migrate1 } from "drizzle-orm-1/neon-http/migrator";
import * as pg1 from "drizzle-orm-1/pg-core";
import { drizzle } from "drizzle-orm/neon-http";
import { migrate } from "drizzle-orm/neon-http/migrator";
import * as pg from "drizzle-orm/pg-core";
import { Kysely, sql as kyselySql } from "kysely";
import { NeonDialect } from "kysely-neon";
import { jsonArrayFrom } from "kysely/helpers/postgres";
import { Migrator } from "kysely/migration";
import type { NeonQueryFunction } from "../../../../adapters/integrations/compat/neon/mod.ts";
import { serverError } from "./statements.ts";

export type Tag = NeonQueryFunction<false, false> | model.NeonQueryFunction<false, false>;

/** A library on one tag. */
export interface Program {
  /** Migrates twice, and returns the answers of its other calls. */
  run(folder: string): Promise<unknown[]>;
  /** Stores an author. */
  write(id: number): PromiseLike<unknown>;
}

const MIGRATION = [
  `create table authors (id int primary key, born date, seen timestamp, "at" timestamptz, details jsonb)`,
  "create table books (id int primary key, author int references authors, title text)",
];
const MIGRATION_FILE = MIGRATION.join(";\n--> statement-breakpoint\n");

const AT = new Date("2026-03-01T23:30:00.123Z");
const ANN = { id: 1, born: "1990-01-31", seen: AT, at: AT, details: { tags: ["a", null], at: 1 } };
const TYPED = `select born, seen, "at", details, interval '1 day 2 s' span, array[born] days,
  array[seen] times, array["at"] instants, array[interval '1 s'] spans, array[1.10] amounts, 1::int8 big
  from authors where id = 1`;

function writeFiles(folder: string, files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

/** Drizzle wraps the driver's error. */
function failure(error: Error): object {
  return serverError(error.name === "NeonDbError" ? error : error.cause as Error);
}

export function drizzleProgram(tag: Tag): Program {
  const authors = pg.pgTable("authors", {
    id: pg.integer().primaryKey(),
    born: pg.date(),
    seen: pg.timestamp(),
    at: pg.timestamp({ withTimezone: true }),
    details: pg.jsonb(),
  });
  const books = pg.pgTable("books", { id: pg.integer(), author: pg.integer(), title: pg.text() });
  const ofAuthors = orm.relations(authors, ({ many }) => ({ books: many(books) }));
  const ofBooks = orm.relations(books, ({ one }) => ({
    by: one(authors, { fields: [books.author], references: [authors.id] }),
  }));
  const db = drizzle(tag, { schema: { authors, books, ofAuthors, ofBooks } });
  const write = (id: number) => db.insert(authors).values({ id });
  const book = (id: number) => db.insert(books).values({ id, author: 1, title: "A" }).returning();
  async function run(migrationsFolder: string): Promise<unknown[]> {
    const beforeDrizzle = await db.$client`select '2026-03-01'::date as day`;
    writeFiles(migrationsFolder, {
      "meta/_journal.json": JSON.stringify({ entries: [{ tag: "a", when: 1, breakpoints: true }] }),
      "a.sql": MIGRATION_FILE,
    });
    for (const _ of [1, 2]) await migrate(db, { migrationsFolder });
    return [
      beforeDrizzle,
      await db.insert(authors).values(ANN).returning(),
      await Promise.all([2, 3, 4].map((id) => db.batch([book(id), book(id + 10)]))),
      await db.batch([book(5), write(1)]).catch(failure),
      await write(1).catch(failure),
      await db.query.authors.findMany({ with: { books: { orderBy: books.id } } }),
      await db.query.books.findFirst({ with: { by: true }, orderBy: books.id }),
      await db.batch([db.select().from(authors), db.query.authors.findFirst()]),
      await db.select({ last: orm.sql`max(${authors.seen})` }).from(authors),
      await db.$count(books),
      (await db.update(books).set({ title: "B" })).rowCount,
      (await db.execute(TYPED)).rows,
      await db.$client.query(TYPED),
    ];
  }
  return { run, write };
}

export function drizzle1Program(tag: Tag): Program {
  const at = pg1.timestamp({ withTimezone: true });
  const dates = { born: pg1.date(), seen: pg1.timestamp(), at };
  const authors = pg1.pgTable("authors", { id: pg1.integer(), ...dates, details: pg1.jsonb() });
  const books = pg1.pgTable("books", { id: pg1.integer(), author: pg1.integer() });
  const relations = orm1.defineRelations({ authors, books }, (r) => ({
    authors: { books: r.many.books({ from: r.authors.id, to: r.books.author }) },
  }));
  const db = drizzle1({ client: tag, relations });
  const write = (id: number) => db.insert(authors).values({ id });
  const book = (id: number) => db.insert(books).values({ id, author: 1 }).returning();
  async function run(migrationsFolder: string): Promise<unknown[]> {
    writeFiles(migrationsFolder, { "20260301000000_a/migration.sql": MIGRATION_FILE });
    for (const _ of [1, 2]) await migrate1(db, { migrationsFolder });
    return [
      await db.insert(authors).values(ANN).returning(),
      await Promise.all([2, 3, 4].map((id) => db.batch([book(id), book(id + 10)]))),
      await db.batch([book(5), write(1)]).catch(failure),
      await write(1).catch(failure),
      await db.query.authors.findMany({ with: { books: { orderBy: { id: "asc" } } } }),
      await db.batch([db.select().from(authors), db.query.authors.findFirst()]),
      await db.select({ last: orm1.sql`max(${authors.seen})`, n: orm1.sql`count(*)` })
        .from(authors),
      await db.$count(books),
      (await db.update(books).set({ author: 1 })).rowCount,
      (await db.execute(TYPED)).rows,
      await db.$client.query(TYPED),
    ];
  }
  return { run, write };
}

interface Tables {
  authors: { id: number; born?: string; seen?: Date; at?: Date; details?: object };
  books: { id: number; author: number };
}

export function kyselyProgram(neon: Tag): Program {
  const db = new Kysely<Tables>({ dialect: new NeonDialect({ neon }) });
  const write = (id: number) => db.insertInto("authors").values({ id }).execute();
  const first = {
    async up() {
      for (const text of MIGRATION) await kyselySql.raw(text).execute(db);
    },
  };
  const migrator = new Migrator({ db, provider: { getMigrations: async () => ({ first }) } });
  const run = async () => [
    await migrator.migrateToLatest(),
    await migrator.migrateToLatest(),
    await db.insertInto("authors").values(ANN).returningAll().execute(),
    await db.insertInto("books").values([{ id: 1, author: 1 }]).execute(),
    await write(1).catch(failure),
    await db.selectFrom("authors").selectAll().select((eb) =>
      jsonArrayFrom(eb.selectFrom("books").select("books.id").whereRef("author", "=", "authors.id"))
        .as("books")
    ).execute(),
    await db.transaction().execute(async () => 1).catch(String),
    (await kyselySql.raw(TYPED).execute(db)).rows,
  ];
  return { run, write };
}

/** Without a tag, the adapter uses Neon's driver. With one, it is as `docs/neon.md` advises. */
export function prismaProgram(url: string, tag?: Tag): Program {
  const adapter = new PrismaNeonHttp(url, {}).connect()
    .then((one) => Object.assign(one, tag && { client: tag.query }));
  const statement = (sql: string, ...args: unknown[]) => ({
    sql,
    args,
    argTypes: args.map((one) =>
      ({ scalarType: one instanceof Date ? "datetime" : "unknown", arity: "scalar" }) as const
    ),
  });
  const write = async (id: number) =>
    await (await adapter).executeRaw(statement("insert into authors values ($1)", id));
  async function run(): Promise<unknown[]> {
    const db = await adapter;
    for (const text of MIGRATION) await db.executeRaw(statement(text));
    const insert = "insert into authors values ($1, $2, $3, $4, $5) returning *";
    return [
      await db.queryRaw(statement(insert, ...Object.values(ANN))),
      await write(1).catch(failure),
      await db.queryRaw(statement("select array[1.10] amounts, 1::int8 big, '\\x01'::bytea bytes")),
      await db.startTransaction().catch(String),
    ];
  }
  return { run, write };
}
