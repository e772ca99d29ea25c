/**
 * The clients that several features share, with default options, and their plain reads and inserts.
 *
 * @module
 */

import type { Sql } from "postgres";
import type { Holdfast } from "../../mod.ts";
import { checkCount, checkRows } from "../workloads/tables.ts";
import { entriesOf, ENTRY_COLUMNS, listOf, oncePerSize, READ_ITEMS } from "./data.ts";
import type { Operation, Servers } from "./feature.ts";

export const POSTGRES_JS = "postgres.js 4";

/** Runs statements with any driver. */
export interface Statements {
  /** Resolves to the rows. `isOneOff` stops postgres.js from preparing the statement; holdfast gets no hint. */
  read(text: string, values: unknown[], isOneOff?: boolean): PromiseLike<readonly unknown[]>;
  /** Resolves to the number of rows written. */
  write(text: string, values: unknown[]): PromiseLike<number | null>;
}

export async function openHoldfast({ url }: Servers): Promise<Holdfast> {
  return (await import("../../adapters/connectors/postgres/mod.ts")).connect(url);
}

/** The types of versions 3 and 4 and of the drop-in differ, but not in what is used here. */
export async function openPostgresJs({ url }: Servers): Promise<Sql> {
  return (await import("postgres-4")).default(url) as never;
}

export async function openPostgresJs3({ url }: Servers): Promise<Sql> {
  return (await import("postgres")).default(url);
}

export async function openDropIn({ url }: Servers): Promise<Sql> {
  return (await import("../../adapters/integrations/compat/postgres/mod.ts")).default(url) as never;
}

export function overHoldfast(db: Pick<Holdfast, "query">): Statements {
  return {
    read: async (text, values) => (await db.query(text, values as never)).rows,
    write: async (text, values) => (await db.query(text, values as never)).rowsAffected,
  };
}

export function overSql(sql: Pick<Sql, "unsafe">): Statements {
  return {
    read: (text, values, isOneOff) => sql.unsafe(text, values as never, { prepare: !isOneOff }),
    write: async (text, values) =>
      (await sql.unsafe(text, values as never, { prepare: true })).count,
  };
}

export async function holdfastStatements(servers: Servers): Promise<Statements> {
  return overHoldfast(await openHoldfast(servers));
}

export async function postgresJsStatements(servers: Servers): Promise<Statements> {
  return overSql(await openPostgresJs(servers));
}

/** Checks the first `size` rows of `items`. */
export function checkItems(rows: readonly unknown[], size: number): void {
  checkRows<{ readonly name: string }>(rows, 1, size, (row, id) => row.name === `name ${id}`);
}

export function readItems(client: Pick<Statements, "read">, text: string = READ_ITEMS): Operation {
  return async (size) => checkItems(await client.read(text, [size]), size);
}

/** Inserts all rows by one statement, with a parameter for each value. */
export function insertEntries(
  client: Pick<Statements, "write">,
  placeholder: (position: number) => string = (position) => `$${position}`,
): Operation {
  const width = ENTRY_COLUMNS.length;
  const tuple = (row: number): string =>
    `(${listOf(width, (column) => placeholder(width * row + column + 1)).join(",")})`;
  const statementOf = oncePerSize((size) => ({
    text: `insert into entries values ${listOf(size, tuple).join(",")}`,
    values: entriesOf(size).flatMap((entry) => ENTRY_COLUMNS.map((column) => entry[column])),
  }));
  return async (size) => {
    const { text, values } = statementOf(size);
    checkCount(await client.write(text, values), size);
  };
}
