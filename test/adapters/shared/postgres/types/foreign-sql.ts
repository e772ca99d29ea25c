/**
 * What other libraries put into their `sql` templates, and data that only looks like it.
 *
 * @module
 */

import { neon } from "@neondatabase/serverless";
import { sql as drizzle0 } from "drizzle-orm";
import * as core0 from "drizzle-orm/pg-core";
import { sql as drizzle1 } from "drizzle-orm-1";
import * as core1 from "drizzle-orm-1/pg-core";
import { expressionBuilder, sql as kysely } from "kysely";
import postgres3 from "postgres";
import postgres4 from "postgres-4";

/** Nothing connects to it. */
const UNUSED = "postgres://app:secret@db.invalid/shop";

function ofDrizzle(sql: typeof drizzle0, core: typeof core0): object {
  const table = core.pgTable("t", { n: core.integer() });
  const builder = new core.QueryBuilder().select().from(table);
  return {
    sql: sql`now()`,
    raw: sql.raw("now()"),
    aliased: sql`1`.as("n"),
    identifier: sql.identifier("n"),
    placeholder: sql.placeholder("n"),
    param: sql.param(1),
    column: table.n,
    table,
    alias: core.alias(table, "a"),
    view: core.pgView("v").as(builder),
    builder,
    subquery: builder.as("s"),
  };
}

function ofPostgresJs(sql: postgres3.Sql): object {
  return { sql: sql`now()`, unsafe: sql.unsafe("now()"), name: sql("n"), row: sql({ n: 1 }) };
}

const eb = expressionBuilder<{ t: { n: number } }, "t">();

export const FOREIGN_SQL: readonly (readonly [string, unknown])[] = Object.entries({
  "Drizzle 0": ofDrizzle(drizzle0, core0),
  "Drizzle 1": ofDrizzle(drizzle1 as never, core1 as never),
  Kysely: {
    sql: kysely`now()`,
    ref: kysely.ref("n"),
    aliased: kysely`1`.as("n"),
    expression: eb("n", "=", 1),
    aggregate: eb.fn.countAll(),
    builder: eb.selectFrom("t").selectAll(),
  },
  "postgres.js 3": ofPostgresJs(postgres3(UNUSED)),
  "postgres.js 4": ofPostgresJs(postgres4(UNUSED) as never),
  Neon: { sql: neon(UNUSED)`now()`, unsafe: neon(UNUSED).unsafe("now()") },
}).flatMap(([library, kinds]) =>
  Object.entries(kinds).map(([kind, value]) => [`${library}: ${kind}`, value] as const)
);

export const LIKE_FOREIGN_SQL: readonly unknown[] = [
  JSON.parse(JSON.stringify(drizzle0`now()`)),
  { constructor: { name: "UnsafeRawSql" }, sql: "now()", getSQL: 1, toOperationNode: 1 },
  new class Report {
    sql = "select 1";
    getSQL = () => this.sql;
  }(),
  new class Money {
    toJSON = () => ({ cents: 1 });
    toOperationNode = () => kysely`1`.toOperationNode();
  }(),
];
