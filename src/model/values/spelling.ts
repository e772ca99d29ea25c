/**
 * How names and bytes are written in SQL.
 *
 * @module
 */

import type { Dialect } from "../statement.ts";

/** A name as a quoted identifier. */
export function quoteName(name: string, dialect: Dialect = "postgres"): string {
  const mark = dialect === "mysql" ? "`" : '"';
  return mark + name.replaceAll(mark, mark + mark) + mark;
}

/** Converts ASCII letters to lower case, as PostgreSQL does in names. For others, `toLowerCase` would turn the Kelvin sign into a k. */
export function foldName(name: string): string {
  return name.replace(/[A-Z]+/g, (part) => part.toLowerCase());
}

/** Two hexadecimal digits for each byte. */
export function hexOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
