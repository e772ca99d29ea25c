/**
 * Converts holdfast results to the `QueryResult` that Kysely's built-in drivers return.
 *
 * @module
 */

import type { QueryResult } from "kysely";
import type { RawRow, Result, Row } from "../../../mod.ts";
import { type PgColumnParser, rowsOf } from "../../shared/query-builders/pg-rows.ts";

/** The fields of a holdfast result that the conversion needs. */
export type ConvertibleResult<R> = Pick<
  Result<R>,
  "rows" | "fields" | "rowsAffected" | "command" | "kind" | "lastInsertId"
>;

/** The PostgreSQL command tags for which Kysely reports `numAffectedRows`. */
const WRITE_COMMANDS: ReadonlySet<string> = new Set(["INSERT", "UPDATE", "DELETE", "MERGE"]);

export function pgResult<R>(
  { command = "", fields, rows, rowsAffected }: ConvertibleResult<RawRow>,
  parsers: readonly PgColumnParser[],
): QueryResult<R> {
  // The caller declares the row type `R`, which is not checked at run time.
  const named = rowsOf(fields, rows, parsers) as R[];
  return WRITE_COMMANDS.has(command)
    ? { rows: named, numAffectedRows: BigInt(rowsAffected) }
    : { rows: named };
}

/** MySQL's type codes for TIMESTAMP and DATETIME (`field_types.h`). */
const TIMESTAMP_TYPES: ReadonlySet<number> = new Set([7, 12]);

export function mysqlResult<R>(
  { kind, fields, rows, rowsAffected, lastInsertId }: ConvertibleResult<Row>,
): QueryResult<R> {
  const insertId = BigInt(lastInsertId ?? 0);
  if (kind === "command") {
    return {
      rows: [],
      numAffectedRows: BigInt(rowsAffected),
      ...(insertId === 0n ? undefined : { insertId }),
    };
  }
  for (const { name, type } of fields) {
    if (!TIMESTAMP_TYPES.has(type)) continue;
    for (const row of rows) row[name] = parseUtcTimestamp(row[name]);
  }
  return { rows: rows as R[] };
}

/**
 * Parses a timestamp as UTC, the time zone of PlanetScale's servers. NULL and values that the connector's `cast` option
 * has already converted are returned unchanged.
 */
function parseUtcTimestamp(value: unknown): unknown {
  return typeof value === "string" && /^\d{4}-\d\d-\d\d [\d:.]+$/.test(value)
    ? new Date(`${value.replace(" ", "T")}Z`)
    : value;
}
