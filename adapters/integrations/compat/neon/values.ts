/**
 * Parameters and results as Neon's driver writes and reads them. Only texts pass the connector, so any connector to
 * PostgreSQL gives the same values.
 *
 * @module
 */

import type { RawRow, Result } from "../../../../mod.ts";
import { flawless, hasMethod, jsonOf } from "../../../../src/model/values/parameter-rule.ts";
import { writeArray } from "../../../shared/postgres/types/arrays.ts";
import { writeDate } from "../../../shared/postgres/types/dates.ts";
import { isDate } from "../../../shared/postgres/types/is-date.ts";
import { columnParsers, rowsOf, valuesOf } from "../../../shared/query-builders/pg-rows.ts";
import { pgColumns } from "../../../shared/query-builders/pg-fields.ts";
import { hexOf } from "../../../shared/web/hex.ts";
import { rowCountOf } from "../statements.ts";
import { types } from "./parsers.ts";
import type { HTTPQueryOptions } from "./types.ts";

/** Throws a `TypeError` for a value that would not arrive whole, such as a `Map`. */
export function parameterText(value: unknown): string | null {
  if (value === undefined || value === null) return null;
  // Neon's driver sends U+FFFD for a lone surrogate since 1.2.2.
  if (typeof value === "string") return value.toWellFormed();
  if (Array.isArray(value)) return writeArray(Array.from(value as unknown[]), parameterText);
  if (typeof flawless(value) !== "object") return `${value as string}`;
  if (ArrayBuffer.isView(value)) return hexOf(value);
  if (isDate(value)) return writeDate(value);
  return hasMethod(value, "toPostgres")
    ? parameterText(value.toPostgres(parameterText))
    : jsonOf(value);
}

/** The rows, or with `fullResults` the object that has them. */
export function resultOf(
  result: Result<RawRow>,
  { arrayMode = false, fullResults, types: own }: HTTPQueryOptions<boolean, boolean>,
): unknown {
  const columns = columnParsers(result.fields, own ?? types);
  const rows = arrayMode
    ? result.rows.map((row) => valuesOf(row, columns))
    : rowsOf(result.fields, result.rows, columns);
  if (!fullResults) return rows;
  const fields = pgColumns(result.fields);
  const [command] = (result.command ?? "").split(" ");
  const rowCount = rowCountOf(result);
  return { fields, rows, command, rowCount, rowAsArray: arrayMode, viaNeonFetch: true };
}
