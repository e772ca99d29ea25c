/**
 * Four of the workloads through Kysely and Drizzle 1.0, over holdfast and over their own drivers.
 *
 * @module
 */

import { eq, gte, sql } from "drizzle-orm-1";
import { drizzle as drizzleOverPg } from "drizzle-orm-1/node-postgres";
import * as column from "drizzle-orm-1/pg-core";
import { drizzle as drizzleOverOwn } from "drizzle-orm-1/postgres";
import { createPool } from "drizzle-orm-1/postgres/client/compat-kysely";
import { type Dialect, Kysely, PostgresDialect } from "kysely";
import type pg from "pg";
import { drizzle } from "../../adapters/integrations/drizzle/mod.ts";
import { HoldfastDialect } from "../../adapters/integrations/kysely/mod.ts";
import { Pool } from "../../adapters/integrations/pg/mod.ts";
import {
  type DriverSettings,
  HOLDFAST,
  openHoldfast,
  openPg,
  PIPELINED_WRITES,
} from "./drivers.ts";
import {
  checkCount,
  checkRows,
  firstKey,
  hasKey,
  hasName,
  isProduct,
  type Product,
  PRODUCT_COLUMNS,
} from "./tables.ts";

/** "Drizzle, prepared" builds each read once, with `.prepare()`. */
export type Builder = "Kysely" | "Drizzle" | "Drizzle, prepared";

type Rows = PromiseLike<readonly unknown[]>;

interface Queries {
  byKey(id: number): Rows;
  page(id: number): Rows;
  insert(id: number): Promise<number | null>;
  transaction(id: number): Rows;
}

/** Returns a query builder's operations over the driver `name`, keyed by workload. */
export async function operationsOf(
  builder: Builder,
  name: string,
  target: DriverSettings,
): Promise<Readonly<Record<string, () => Promise<void>>>> {
  const queries = builder === "Kysely"
    ? kyselyQueries(await dialectOf(name, target))
    : drizzleQueries(await drizzleOf(name, target), builder === "Drizzle, prepared");
  return {
    "select by key": async (id = firstKey()) => checkRows(await queries.byKey(id), id, 1, hasName),
    "page of 50 rows": async (id = firstKey(50)) =>
      checkRows(await queries.page(id), id, 50, isProduct),
    insert: async () => checkCount(await queries.insert(firstKey()), 1),
    transaction: async (id = firstKey()) => checkRows(await queries.transaction(id), id, 1, hasKey),
  };
}

async function poolOf(name: string, target: DriverSettings): Promise<pg.Pool> {
  if (name === "pg") return await openPg(target, false);
  return new Pool(await openHoldfast(target, false), { max: target.max, prepare: true });
}

async function dialectOf(name: string, target: DriverSettings): Promise<Dialect> {
  if (name === HOLDFAST || name === PIPELINED_WRITES) {
    return new HoldfastDialect(await openHoldfast(target, name === PIPELINED_WRITES));
  }
  return new PostgresDialect({
    // The types of Drizzle's pool are not written for exactOptionalPropertyTypes.
    pool: name === "Drizzle's driver" ? createPool(target) as never : await poolOf(name, target),
  });
}

interface Tables {
  readonly products: Product;
  readonly stock: { readonly id: number; readonly units: number };
  readonly visits: { readonly product: number; readonly source: string };
}

function kyselyQueries(dialect: Dialect): Queries {
  const db = new Kysely<Tables>({ dialect });
  return {
    byKey: (id) => db.selectFrom("products").select(["id", "name"]).where("id", "=", id).execute(),
    page: (id) =>
      db.selectFrom("products").select(PRODUCT_COLUMNS).where("id", ">=", id).orderBy("id").limit(
        50,
      ).execute(),
    insert: async (product) => {
      const [result] = await db.insertInto("visits").values({ product, source: "search" })
        .execute();
      return Number(result?.numInsertedOrUpdatedRows);
    },
    transaction: (id) =>
      db.transaction().execute(async (tx) => {
        const rows = await tx.selectFrom("stock").select(["id", "units"]).where("id", "=", id)
          .execute();
        await tx.updateTable("stock").set({ units: id }).where("id", "=", id).execute();
        return rows;
      }),
  };
}

type Drizzle = ReturnType<typeof drizzleOverPg>;

/** Opens Drizzle over the driver `name`. The casts are safe: the types differ only in members that are unused here. */
async function drizzleOf(name: string, target: DriverSettings): Promise<Drizzle> {
  const config = { jit: true, logger: false };
  if (name === HOLDFAST || name === PIPELINED_WRITES) {
    return drizzle(await openHoldfast(target, name === PIPELINED_WRITES), config) as never;
  }
  return name === "Drizzle's driver"
    ? drizzleOverOwn({ connection: { ...target, txGuard: false }, ...config }) as never
    : drizzleOverPg({ client: await poolOf(name, target), ...config });
}

const products = column.pgTable("products", {
  id: column.integer(),
  name: column.text(),
  sold: column.integer(),
  price: column.numeric(),
  added: column.timestamp({ withTimezone: true }),
  listed: column.boolean(),
  details: column.jsonb(),
  code: column.uuid(),
  weight: column.doublePrecision(),
  tags: column.text().array(),
});
const stock = column.pgTable("stock", { id: column.integer(), units: column.integer() });
const visits = column.pgTable("visits", { product: column.integer(), source: column.text() });

function drizzleQueries(db: Drizzle, isPrepared: boolean): Queries {
  const key = sql.placeholder("id");
  const byKey = (id: number | typeof key) =>
    db.select({ id: products.id, name: products.name }).from(products).where(eq(products.id, id));
  const page = (id: number | typeof key) =>
    db.select().from(products).where(gte(products.id, id)).orderBy(products.id).limit(50);
  const prepared = { byKey: byKey(key).prepare("by_key"), page: page(key).prepare("page") };
  return {
    byKey: isPrepared ? (id) => prepared.byKey.execute({ id }) : byKey,
    page: isPrepared ? (id) => prepared.page.execute({ id }) : page,
    insert: async (product) =>
      (await db.insert(visits).values({ product, source: "search" })).rowCount,
    transaction: (id) =>
      db.transaction(async (tx) => {
        const rows = await tx.select().from(stock).where(eq(stock.id, id));
        await tx.update(stock).set({ units: id }).where(eq(stock.id, id));
        return rows;
      }),
  };
}
