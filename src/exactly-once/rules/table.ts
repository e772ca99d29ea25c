/**
 * The table of idempotency keys: its DDL, and every statement on it.
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import { quoteName } from "../../model/values/spelling.ts";

/** The default name of the table. */
export const TOKEN_TABLE = "holdfast_token";

/**
 * Valid names: an identifier, optionally with its schema, short enough for the name of the index.
 */
export const TABLE_NAME: RegExp = /^(?:[A-Za-z_]\w{0,47}\.)?[A-Za-z_]\w{0,47}$/;

/**
 * The columns. Later versions may only add columns that are nullable or have a default: until the
 * last process of an earlier version has ended, it writes to the same table.
 */
const COLUMNS: Readonly<Record<Dialect, Readonly<Record<string, string>>>> = {
  postgres: {
    id: "text primary key",
    print: "text",
    outcome: "text",
    at: "timestamptz not null default now()",
    seen_at: "timestamptz",
  },
  mysql: {
    id: "varchar(255) character set ascii collate ascii_bin not null primary key",
    print: "varchar(64) character set ascii collate ascii_bin",
    outcome: "mediumtext character set utf8mb4",
    at: "timestamp(6) not null default current_timestamp(6)",
    seen_at: "timestamp(6) null",
  },
};

/** A column that the database reports. */
export interface PresentColumn {
  readonly name: string;
  /** 1: an index begins with it. */
  readonly indexed: unknown;
}

/**
 * The statements that create the table, or bring the table of an earlier version up to date; none
 * if nothing is to be done. Each is run on its own.
 *
 * @param present the columns that exist; none: there is no table
 */
export function tokenTableStatements(
  dialect: Dialect,
  table: string,
  present: readonly PresentColumn[] = [],
): readonly string[] {
  const name = quoted(dialect, table);
  // A BRIN index on PostgreSQL: the rows lie in the order of their time, so the smallest kind of index finds the old ones.
  const index = dialect === "mysql"
    ? `alter table ${name} add key ${MYSQL_INDEX} (at)`
    : `create index if not exists ${
      quoted(dialect, `${ownName(table)}_at`)
    } on ${name} using brin (at)`;
  const columns = Object.entries(COLUMNS[dialect]);
  if (present.length > 0) {
    const missing = columns.filter(([column]) => present.every((one) => one.name !== column));
    const isIndexed = present.some((one) => one.name === "at" && Number(one.indexed) === 1);
    return [
      ...missing.map(([column, type]) => `alter table ${name} add column ${column} ${type}`),
      ...(isIndexed ? [] : [index]),
    ];
  }
  const lines = columns.map(([column, type]) => `  ${column} ${type}`);
  if (dialect === "mysql") lines.push(`  key ${MYSQL_INDEX} (at)`);
  const create = `create table if not exists ${name} (\n${lines.join(",\n")}\n)`;
  return dialect === "mysql" ? [create] : [create, index];
}

const MYSQL_INDEX = "holdfast_at";

/** Asks for the columns of the table, found by the same search path as in the other statements. */
export function tokenTableQuestion(
  dialect: Dialect,
  table: string,
): { readonly text: string; readonly params: readonly string[] } {
  if (dialect === "postgres") {
    return {
      text: `select a.attname::text as name, exists (select from pg_catalog.pg_index i
  where i.indrelid = a.attrelid and i.indkey[0] = a.attnum and i.indisvalid)::int as indexed
from pg_catalog.pg_attribute a
where a.attrelid = pg_catalog.to_regclass($1) and a.attnum > 0 and not a.attisdropped`,
      params: [quoted(dialect, table)],
    };
  }
  return {
    text: `select column_name as name, column_key <> '' as indexed from information_schema.columns
where table_schema = ${table.includes(".") ? "?" : "database()"} and table_name = ?`,
    params: table.split("."),
  };
}

/**
 * Returns the DDL of the token table for exactly-once writes as one script, for a migration.
 *
 * @param table the option `tokens.table`
 */
export function tokenTableSql(dialect: Dialect, table: string = TOKEN_TABLE): string {
  if (!TABLE_NAME.test(table)) throw new RangeError("A table's name is an identifier");
  return tokenTableStatements(dialect, table).map((text) => `${text};\n`).join("");
}

/** Every statement on the table. The comments name the parameters in their order. */
export interface TokenTexts {
  /** The table's name, quoted. */
  readonly table: string;
  /**
   * id, print, outcome. Fails if the key exists; waits for a transaction that is just inserting it.
   */
  readonly insert: string;
  /** outcome, id. */
  readonly keep: string;
  /**
   * id → print, outcome, if one statement can do both. It changes the row, so that its commit waits
   * for the synchronous replicas.
   */
  readonly touch: string;
  /** id. As `touch`, without rows. */
  readonly seen: string;
  /** id → print, outcome, after a `touch` that returns no rows. */
  readonly find: string;
  /** Age in milliseconds, the most rows to delete. */
  readonly prune: string;
}

/** The statements for one table. */
export function tokenTexts(dialect: Dialect, table: string): TokenTexts {
  const name = quoted(dialect, table);
  const isMysql = dialect === "mysql";
  const [first, second, third] = isMysql ? ["?", "?", "?"] : ["$1", "$2", "$3"];
  const now = isMysql ? "current_timestamp(6)" : "now()";
  const seen = `update ${name} set seen_at = ${now} where id = ${first}`;
  return {
    table: name,
    insert: `insert into ${name} (id, print, outcome) values (${first}, ${second}, ${third})`,
    keep: `update ${name} set outcome = ${first} where id = ${second}`,
    touch: isMysql ? seen : `${seen} returning print, outcome`,
    seen,
    find: `select print, outcome from ${name} where id = ${first}`,
    prune: isMysql
      ? `delete from ${name} where at < ${now} - interval (? * 1000) microsecond order by at limit ?`
      : `delete from ${name} where ctid = any (array(select ctid from ${name} ` +
        "where at < now() - $1::float8 * interval '1 millisecond' limit $2::int))",
  };
}

/**
 * Whether an error's message about a missing table or a violated key names this table, and not
 * `my_${table}`.
 */
export function names(table: string, message: string): boolean {
  return new RegExp(`(?<!\\w)${ownName(table)}(?:_pkey)?(?!\\w)`).test(message);
}

/** Whether the table that an error names is this one. */
export function isNamed(table: string, name: string, schema: string | undefined): boolean {
  return schema !== undefined && table.includes(".")
    ? table === `${schema}.${name}`
    : name === ownName(table);
}

function ownName(table: string): string {
  return table.split(".").at(-1) ?? table;
}

function quoted(dialect: Dialect, table: string): string {
  return table.split(".").map((part) => quoteName(part, dialect)).join(".");
}
