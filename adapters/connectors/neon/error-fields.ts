/**
 * Maps the server error fields of Neon's JSON and of Neon's driver to the field names of holdfast's own driver.
 *
 * @module
 */

import type { ServerFields } from "../../shared/postgres/protocol/error-fields.ts";

const NAMES: readonly (readonly [keyof ServerFields, string])[] = [
  ["severity", "severity"],
  ["code", "code"],
  ["message", "message"],
  ["detail", "detail"],
  ["hint", "hint"],
  ["position", "position"],
  ["schema_name", "schema"],
  ["table_name", "table"],
  ["column_name", "column"],
  ["constraint_name", "constraint"],
  ["routine", "routine"],
  ["where", "where"],
  ["data type_name", "dataType"],
  ["internal_position", "internalPosition"],
  ["internal_query", "internalQuery"],
  ["file", "file"],
  ["line", "line"],
];

/** Extracts the fields that are non-empty strings. Neon sends `""` or `null` for an absent field. */
export function fieldsOf(error: unknown): ServerFields {
  const fields: { -readonly [Name in keyof ServerFields]: string } = {};
  if (typeof error !== "object" || error === null) return fields;
  const values = error as Readonly<Record<string, unknown>>;
  for (const [name, given] of NAMES) {
    const value = values[given];
    if (typeof value === "string" && value !== "") fields[name] = value;
  }
  return fields;
}
