/**
 * Converts raw PostgreSQL results to the shapes that Drizzle expects from a driver.
 *
 * @module
 */

import type { PgQueryResultHKT } from "drizzle-orm/pg-core";
import type { RawRow, Result } from "../../../mod.ts";
import { PG_PARSERS, type PgTypes } from "../../shared/postgres/types/pg-values.ts";
import {
  columnParsers,
  DRIZZLE_TEXT_TYPES,
  rowsOf,
  valuesOf,
} from "../../shared/query-builders/pg-rows.ts";
import type { RawRowOf } from "./release.ts";

/**
 * The result of `db.execute()`, or of a write without `returning()`: an array of rows that also has the main result
 * properties of `pg` and postgres.js, so code written for either driver keeps working.
 */
export type PgRows<R> = R[] & {
  /** The array itself, for code written for `pg`. */
  readonly rows: R[];
  /** The number of rows read or written. */
  readonly rowCount: number;
  /** An alias of `rowCount`, for code written for postgres.js. */
  readonly count: number;
  /** The server's command tag, such as `INSERT`. */
  readonly command: string;
};

/** The higher-kinded type (HKT) through which Drizzle types this driver's results as {@link PgRows}. */
export interface HoldfastPgResultHKT extends PgQueryResultHKT {
  /** The result type for the row type that Drizzle supplies. */
  readonly type: PgRows<RawRowOf<this["row"]>>;
}

/** `pg`'s parsers, except that dates, intervals and `numeric[]` remain text, which Drizzle converts itself. */
export const DATES_AS_TEXT: PgTypes = {
  getTypeParser: (type) => (DRIZZLE_TEXT_TYPES.has(type) ? undefined : PG_PARSERS[type]) ?? String,
};

/** Parses each row into an array of values in column order, which Drizzle maps to the selected fields. */
export function pgValues(
  { fields, rows }: Result<RawRow>,
  types: PgTypes | undefined,
): unknown[][] {
  const readers = columnParsers(fields, types);
  return rows.map((row) => valuesOf(row, readers));
}

export function pgRows(
  { fields, rows, rowsAffected, command = "" }: Result<RawRow>,
  types: PgTypes | undefined,
): PgRows<
  unknown
> {
  const named: unknown[] = rowsOf(fields, rows, columnParsers(fields, types));
  const count = Math.max(rowsAffected, named.length);
  // The extra properties are not enumerable, so the result prints, compares and serializes as a plain array.
  return Object.defineProperties(named, {
    rows: { value: named },
    rowCount: { value: count },
    count: { value: count },
    command: { value: command },
  }) as PgRows<unknown>; // the type of `defineProperties` omits the added properties
}
