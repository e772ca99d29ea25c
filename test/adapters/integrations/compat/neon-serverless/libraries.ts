/** One small shop for each library that takes Neon's `Pool`. Nothing here is cast. */

import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { PrismaNeon } from "@prisma/adapter-neon";
import type { SqlQuery } from "@prisma/driver-adapter-utils";
import { relations } from "drizzle-orm";
import { drizzle } from "drizzle-orm/neon-serverless";
import { migrate } from "drizzle-orm/neon-serverless/migrator";
import * as core from "drizzle-orm/pg-core";
import { defineRelations } from "drizzle-orm-1";
import { drizzle as drizzle1 } from "drizzle-orm-1/neon-serverless";
import { migrate as migrate1 } from "drizzle-orm-1/neon-serverless/migrator";
import * as core1 from "drizzle-orm-1/pg-core";
import { Kysely, PostgresDialect, sql } from "kysely";
import { jsonArrayFrom } from "kysely/helpers/postgres";
import { Migrator } from "kysely/migration";
import type * as DropIn from "../../../../../adapters/integrations/compat/neon-serverless/mod.ts";

/** The driver or its drop-in. */
export interface Entry {
  readonly Pool: typeof DropIn.Pool;
  readonly prismaAdapter: (factory: PrismaNeon) => PrismaNeon;
}

export interface Shop {
  /** `folder` is empty, and takes the library's migration files. */
  migrate(folder: string): Promise<unknown>;
  add(id: number): PromiseLike<unknown>;
  /** A transaction that adds an order, awaits `between`, and adds the order's item. */
  order(id: number, between: () => Promise<void>): Promise<unknown>;
  /** The orders with their items. */
  list(): PromiseLike<unknown>;
  end(): Promise<unknown>;
}

const TABLES = [
  "create table orders (id int primary key, at timestamptz, local timestamp, day date, doc jsonb)",
  "create table items (order_id int references orders)",
];
const MIGRATION = TABLES.join(";\n--> statement-breakpoint\n");
const AT = new Date("2026-03-01T12:30:00.123Z");
const VALUES = { at: AT, local: AT, day: "2026-03-01", doc: { tags: ["é", null], n: 1.5 } };

function write(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

function poolOf({ Pool }: Entry, connectionString: string): InstanceType<Entry["Pool"]> {
  return new Pool({ connectionString }).on("error", () => {});
}

function overDrizzle(entry: Entry, url: string): Shop {
  const orders = core.pgTable("orders", {
    id: core.integer().primaryKey(),
    at: core.timestamp({ withTimezone: true }),
    local: core.timestamp(),
    day: core.date(),
    doc: core.jsonb(),
  });
  const items = core.pgTable("items", { orderId: core.integer("order_id") });
  const ofOrders = relations(orders, ({ many }) => ({ items: many(items) }));
  const ofItems = relations(items, ({ one }) => ({
    order: one(orders, { fields: [items.orderId], references: [orders.id] }),
  }));
  const db = drizzle(poolOf(entry, url), { schema: { orders, items, ofOrders, ofItems } });
  return {
    migrate(migrationsFolder) {
      const entries = [{ tag: "first", when: 1, breakpoints: true }];
      write(join(migrationsFolder, "meta/_journal.json"), JSON.stringify({ entries }));
      write(join(migrationsFolder, "first.sql"), MIGRATION);
      return migrate(db, { migrationsFolder });
    },
    add: (id) => db.insert(orders).values({ id, ...VALUES }).returning(),
    order: (id, between) =>
      db.transaction(async (tx) => {
        await tx.insert(orders).values({ id, ...VALUES });
        await between();
        await tx.transaction((inner) => inner.insert(items).values({ orderId: id }));
      }),
    list: () => db.query.orders.findMany({ with: { items: true }, orderBy: orders.id }),
    end: () => db.$client.end(),
  };
}

function overDrizzle1(entry: Entry, url: string): Shop {
  const items = core1.pgTable("items", { orderId: core1.integer("order_id") });
  const orders = core1.pgTable("orders", (column) => ({
    id: column.integer().primaryKey(),
    at: column.timestamp({ withTimezone: true }),
    local: column.timestamp(),
    day: column.date(),
    doc: column.jsonb(),
  }));
  const related = defineRelations({ orders, items }, (r) => ({
    orders: { items: r.many.items({ from: r.orders.id, to: r.items.orderId }) },
  }));
  const db = drizzle1({ client: poolOf(entry, url), relations: related });
  return {
    migrate(migrationsFolder) {
      write(join(migrationsFolder, "20260301000000_first/migration.sql"), MIGRATION);
      return migrate1(db, { migrationsFolder });
    },
    order: (id, between) =>
      db.transaction(async (tx) => {
        await tx.insert(orders).values({ id, ...VALUES });
        await between();
        await tx.insert(items).values({ orderId: id });
      }, { isolationLevel: "repeatable read" }),
    add: (id) => db.insert(orders).values({ id, ...VALUES }).returning(),
    list: () => db.query.orders.findMany({ with: { items: true }, orderBy: { id: "asc" } }),
    end: () => db.$client.end(),
  };
}

function overKysely(entry: Entry, url: string): Shop {
  const db = new Kysely<{ orders: { id: number } & typeof VALUES; items: { order_id: number } }>({
    dialect: new PostgresDialect({ pool: poolOf(entry, url) }),
  });
  const up = async (on: Kysely<unknown>): Promise<void> => {
    for (const table of TABLES) await sql.raw(table).execute(on);
  };
  const provider = { getMigrations: () => Promise.resolve({ first: { up } }) };
  return {
    migrate: () => new Migrator({ db, provider }).migrateToLatest(),
    add: (id) => db.insertInto("orders").values({ id, ...VALUES }).returningAll().execute(),
    order: (id, between) =>
      db.transaction().execute(async (tx) => {
        await tx.insertInto("orders").values({ id, ...VALUES }).execute();
        await between();
        await tx.insertInto("items").values({ order_id: id }).execute();
      }),
    list: () =>
      db.selectFrom("orders").selectAll().orderBy("id").select((of) =>
        jsonArrayFrom(of.selectFrom("items").select("order_id").whereRef("order_id", "=", "id")).as(
          "items",
        )
      ).execute(),
    end: () => db.destroy(),
  };
}

/** A statement as Prisma's client hands it to its adapter. */
function statement(text: string, ...args: (string | number)[]): SqlQuery {
  return {
    sql: text,
    args,
    argTypes: args.map(() => ({ scalarType: "unknown", arity: "scalar" })),
  };
}

async function overPrisma({ prismaAdapter }: Entry, connectionString: string): Promise<Shop> {
  const adapter = await prismaAdapter(new PrismaNeon({ connectionString })).connect();
  const insert = (id: number) =>
    statement(
      "insert into orders values ($1, $2, $3, $4, $5) returning *",
      id,
      AT.toISOString(),
      AT.toISOString(),
      VALUES.day,
      JSON.stringify(VALUES.doc),
    );
  return {
    async migrate() {
      for (const table of TABLES) {
        await adapter.executeRaw(statement(table.replace("table", "table if not exists")));
      }
    },
    add: (id) => adapter.queryRaw(insert(id)),
    async order(id, between) {
      const tx = await adapter.startTransaction();
      try {
        await tx.executeRaw(insert(id));
        await between();
        await tx.executeRaw(statement("insert into items values ($1)", id));
      } catch (error) {
        await tx.executeRaw(statement("ROLLBACK"));
        await tx.rollback();
        throw error;
      }
      await tx.executeRaw(statement("COMMIT"));
      await tx.commit();
    },
    list: () =>
      adapter.queryRaw(
        statement("select * from orders left join items on order_id = id order by id"),
      ),
    end: () => adapter.dispose(),
  };
}

export const LIBRARIES: readonly [string, (entry: Entry, url: string) => Shop | Promise<Shop>][] = [
  ["Drizzle 0.45", overDrizzle],
  ["Drizzle 1.0", overDrizzle1],
  ["Kysely", overKysely],
  ["Prisma's adapter", overPrisma],
];
