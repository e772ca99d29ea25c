/**
 * Converts MySQL results to the shapes that Drizzle expects from a driver.
 *
 * @module
 */

import type { MySqlQueryResultHKT } from "drizzle-orm/mysql-core";
import type { Field, Result, Row } from "../../../mod.ts";
import { setColumn } from "../../shared/postgres/types/set-column.ts";
import type { RawRowOf } from "./release.ts";

/** The first element of a write's result, with the field names of `mysql2`'s `ResultSetHeader`. */
export interface MySqlHeader {
  /** The generated `AUTO_INCREMENT` value, or 0 if the statement generated none. */
  readonly insertId: number;
  /** The number of rows written. */
  readonly affectedRows: number;
}

/**
 * The result of `db.execute()` or of a write. It has the shapes of both `mysql2` (`[header]`, `[rows, fields]`) and
 * PlanetScale's driver (`rows`, `insertId`, `rowsAffected`), so code written for either driver keeps working.
 */
export type MySqlRows<R> = [R[] & MySqlHeader, readonly Field[]] & {
  /** The rows, as objects keyed by column name. */
  readonly rows: R[];
  /** The generated `AUTO_INCREMENT` value, or `"0"` if the statement generated none. */
  readonly insertId: string;
  /** The number of rows written. */
  readonly rowsAffected: number;
};

/** The higher-kinded type (HKT) through which Drizzle types this driver's results as {@link MySqlRows}. */
export interface HoldfastMySqlResultHKT extends MySqlQueryResultHKT {
  /** The result type for the row type that Drizzle supplies. */
  readonly type: MySqlRows<RawRowOf<this["row"]>>;
}

/** The codecs of Drizzle 1.x read bigints, decimals and times from text, so its own driver exempts them from `cast`. */
export function rowsForCodecs(
  { fields, rows }: Result<readonly unknown[]>,
): (readonly unknown[])[] {
  if (!fields.some(({ uncast }) => uncast)) return rows;
  return rows.map((row, at) => fields.map(({ uncast }, i) => uncast ? uncast(at) : row[i]));
}

export function mysqlRows(result: Result<readonly unknown[]>): MySqlRows<Row> {
  const { fields, rowsAffected, lastInsertId = "0" } = result;
  const rows = result.rows.map((values) => {
    const row: Row = {};
    for (const [i, { name }] of fields.entries()) setColumn(row, name, values[i]);
    return row;
  });
  const first = Object.defineProperties(rows, {
    insertId: { value: Number(lastInsertId) },
    affectedRows: { value: rowsAffected },
  });
  return Object.defineProperties([first, fields], {
    rows: { value: rows },
    insertId: { value: String(lastInsertId) },
    rowsAffected: { value: rowsAffected },
  }) as MySqlRows<Row>; // the type of `defineProperties` omits the added properties
}
