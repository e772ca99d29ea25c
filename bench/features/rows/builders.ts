/**
 * Drizzle and Kysely over holdfast, beside the same over their usual drivers.
 *
 * @module
 */

import type { PgDatabase, PgQueryResultHKT } from "drizzle-orm/pg-core";
import type { Kysely } from "kysely";
import type { Pool } from "pg";
import type { Sql } from "postgres";
import { checkCount } from "../../workloads/tables.ts";
import { checkItems, openDropIn, openHoldfast, openPostgresJs3 } from "../clients.ts";
import { entriesOf, type Entry } from "../data.ts";
import {
  type Feature,
  type Open,
  type Operation,
  overClients,
  type Servers,
  USUAL_SIZES,
} from "../feature.ts";
import { type NeonTag, openDropInTag, openNeonTag } from "./neon.ts";

type Drizzle = Pick<PgDatabase<PgQueryResultHKT>, "select">;
type Builder = Kysely<{ items: { id: number }; entries: Entry }>;

async function openPg({ url }: Servers): Promise<Pool> {
  const { Pool } = await import("pg");
  return new Pool({ connectionString: url });
}

async function openHoldfastPg({ url }: Servers): Promise<Pool> {
  const { Pool } = await import("../../../adapters/integrations/pg/mod.ts");
  return new Pool({ connectionString: url });
}

function drizzleOverPg(open: Open<Pool>): Open<Drizzle> {
  return async (servers) =>
    (await import("drizzle-orm/node-postgres")).drizzle({ client: await open(servers) });
}

function drizzleOverSql(open: Open<Sql>): Open<Drizzle> {
  return async (servers) =>
    (await import("drizzle-orm/postgres-js")).drizzle({ client: await open(servers) });
}

function drizzleOverNeon(open: Open<NeonTag>): Open<Drizzle> {
  return async (servers) =>
    (await import("drizzle-orm/neon-http")).drizzle({ client: await open(servers) });
}

async function holdfastDrizzle(servers: Servers): Promise<Drizzle> {
  const { drizzle } = await import("../../../adapters/integrations/drizzle/mod.ts");
  return drizzle(await openHoldfast(servers));
}

async function drizzleRead(orm: Drizzle): Promise<Operation> {
  const { lte } = await import("drizzle-orm");
  const column = await import("drizzle-orm/pg-core");
  const items = column.pgTable("items", {
    id: column.integer(),
    name: column.text(),
    price: column.doublePrecision(),
    active: column.boolean(),
    at: column.timestamp({ withTimezone: true }),
  });
  return async (size) =>
    checkItems(await orm.select().from(items).where(lte(items.id, size)), size);
}

async function holdfastKysely(servers: Servers): Promise<Builder> {
  const { Kysely } = await import("kysely");
  const { HoldfastDialect } = await import("../../../adapters/integrations/kysely/mod.ts");
  return new Kysely({ dialect: new HoldfastDialect(await openHoldfast(servers)) });
}

async function kyselyOverPg(servers: Servers): Promise<Builder> {
  const { Kysely, PostgresDialect } = await import("kysely");
  return new Kysely({ dialect: new PostgresDialect({ pool: await openPg(servers) }) });
}

function kyselyRead(db: Builder): Operation {
  return async (size) =>
    checkItems(await db.selectFrom("items").selectAll().where("id", "<=", size).execute(), size);
}

function kyselyInsert(db: Builder): Operation {
  return async (size) => {
    const result = await db.insertInto("entries").values(entriesOf(size)).executeTakeFirst();
    checkCount(Number(result.numInsertedOrUpdatedRows), size);
  };
}

const ON_PG = { rival: "on pg", sizes: USUAL_SIZES };

export const BUILDER_FEATURES: readonly Feature[] = [
  {
    ...ON_PG,
    title: "Drizzle on holdfast/pg",
    open: overClients(drizzleRead, drizzleOverPg(openHoldfastPg), drizzleOverPg(openPg)),
  },
  {
    title: "Drizzle on compat/postgres",
    rival: "on postgres.js 3",
    sizes: USUAL_SIZES,
    open: overClients(drizzleRead, drizzleOverSql(openDropIn), drizzleOverSql(openPostgresJs3)),
  },
  {
    title: "Drizzle on compat/neon",
    rival: "on Neon",
    sizes: USUAL_SIZES,
    open: overClients(drizzleRead, drizzleOverNeon(openDropInTag), drizzleOverNeon(openNeonTag)),
  },
  {
    ...ON_PG,
    title: "holdfast/drizzle",
    open: overClients(drizzleRead, holdfastDrizzle, drizzleOverPg(openPg)),
  },
  {
    ...ON_PG,
    title: "holdfast/kysely: read",
    open: overClients(kyselyRead, holdfastKysely, kyselyOverPg),
  },
  {
    ...ON_PG,
    title: "holdfast/kysely: insert",
    open: overClients(kyselyInsert, holdfastKysely, kyselyOverPg),
  },
];
