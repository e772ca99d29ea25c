/**
 * Inserts and updates from objects: keys become quoted columns, values become parameters.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import { INVALID_INPUT } from "../../model/error.ts";
import { hasMethod, jsonOf } from "../../model/values/parameter-rule.ts";
import { bulkInsert } from "./bulk-insert.ts";
import type { ColumnOfKey } from "./column-case.ts";
import { identifier, join, raw } from "./compose.ts";
import {
  fragment,
  isSqlFragment,
  type RenderContext,
  type SqlFragment,
  template as sql,
  withRewrite,
} from "./fragment.ts";
import { fitsAsName, MAX_NAME_BYTES } from "./name-length.ts";

/** The error for an empty list or patch. Its caller can skip the statement, and loses no write. */
export class NothingToWrite extends UsageError {}

/** `sql.insert` */
export function insert(given: object, ...allowed: readonly unknown[]): SqlFragment {
  const rows: readonly object[] = Array.isArray(given) ? given : [given];
  if (rows.length === 0) {
    throw new NothingToWrite(
      "sql.insert was given no rows: skip the statement for an empty list",
      INVALID_INPUT,
    );
  }
  const keys = keysOf("sql.insert", rows, allowed);
  const tuples = tuplesOf(rows, keys);
  const clause = (columns: readonly string[], values: SqlFragment): SqlFragment =>
    sql`(${join(columns.map((name) => identifier(name)))}) values ${values}`;
  return withRewrite(clause(keys, tuples), (context) => {
    refuseListedColumn(rows, allowed, keys, context);
    const columns = columnsOf(keys, context);
    if (context.dialect === "mysql") {
      return clause(columns, fragment(tuples.parts, tuples.values.map(forMysql)));
    }
    const renamed = columns === keys ? undefined : clause(columns, tuples);
    if (!context.isOverLimit) return renamed;
    return bulkInsert(context.textBefore, columns, tuples.values) ?? renamed;
  });
}

/** `sql.update` */
export function update(changes: object, ...allowed: readonly unknown[]): SqlFragment {
  const keys = keysOf("sql.update", [changes], allowed);
  const values = keys.map((key) => ownValue(changes, key));
  const assign = (columns: readonly string[], all: readonly unknown[]): SqlFragment =>
    join(columns.map((name, at) => sql`${identifier(name)} = ${all[at]}`));
  return withRewrite(assign(keys, values), (context) => {
    refuseListedColumn([changes], allowed, keys, context);
    const columns = columnsOf(keys, context);
    if (context.dialect === "mysql") return assign(columns, values.map(forMysql));
    return columns === keys ? undefined : assign(columns, values);
  });
}

/** The allowed keys for which some row has a value. A list that is `undefined` is refused: it must not allow all. */
function keysOf(caller: string, rows: readonly object[], allowed: readonly unknown[]): string[] {
  const listed = allowed.flat();
  if (!listed.every((name) => typeof name === "string")) {
    throw new UsageError(`The columns of ${caller} are a list of names, such as ["name", "email"]`);
  }
  const found = new Set<string>();
  for (const row of rows) {
    if (typeof row !== "object" || row === null || Symbol.iterator in row || isSqlFragment(row)) {
      throw new UsageError(
        `A row of ${caller} is an object with a key for each column`,
        INVALID_INPUT,
      );
    }
    if (hasMethod(row, "then")) {
      throw new UsageError(`A row of ${caller} is a promise. Is an await missing?`);
    }
    for (const name of allowed.length > 0 ? listed : Object.keys(row)) {
      if (!found.has(name) && ownValue(row, name) !== undefined) found.add(name);
    }
  }
  if (found.size === 0) {
    const which = allowed.length > 0 ? "any of the listed columns" : "any column";
    throw new NothingToWrite(
      `${caller} has no value for ${which}: give one, or skip the statement`,
      INVALID_INPUT,
    );
  }
  if ([...found].some((name) => name === "" || name.includes("\0"))) {
    throw new UsageError(
      `A key of ${caller} is empty or has a NUL: list the columns to leave it out`,
      INVALID_INPUT,
    );
  }
  return [...found];
}

/** Of an own key, or of a getter of the row's class. Never of `Object.prototype`, which may be polluted. */
function ownValue(row: object, name: string): unknown {
  if (Object.hasOwn(row, name)) return Reflect.get(row, name);
  for (
    let of = Reflect.getPrototypeOf(row);
    of && Reflect.getPrototypeOf(of);
    of = Reflect.getPrototypeOf(of)
  ) {
    if (Reflect.getOwnPropertyDescriptor(of, name)?.get) return Reflect.get(row, name);
  }
  return undefined;
}

/** `($1, $2), ($3, default)`, as one fragment with a value for each column of each row. */
function tuplesOf(rows: readonly object[], columns: readonly string[]): SqlFragment {
  const missing = raw("default");
  const count = rows.length * columns.length;
  const parts = new Array<string>(count + 1).fill(", ");
  const values = new Array<unknown>(count);
  let at = 0;
  for (const row of rows) {
    parts[at] = at === 0 ? "(" : "), (";
    for (const name of columns) {
      const value = ownValue(row, name);
      values[at] = value === undefined ? missing : value;
      at++;
    }
  }
  parts[count] = ")";
  return fragment(parts, values);
}

/** The columns of the keys on the client that sends the statement: the same list, unless it has `columnCase`. */
function columnsOf(keys: readonly string[], { dialect, sender }: RenderContext): readonly string[] {
  const columnOfKey = sender?.client.settings.columnOfKey;
  const columns = columnOfKey ? converted(keys, columnOfKey) : keys;
  if (dialect === "mysql" || columns.every(fitsAsName)) return columns;
  throw new UsageError(
    `A key is longer than the ${MAX_NAME_BYTES} bytes of a column's name in PostgreSQL: list the columns to leave it out`,
    INVALID_INPUT,
  );
}

/** With `columnCase`, the list `["display_name"]` would leave out the value of `displayName` without an error. */
function refuseListedColumn(
  rows: readonly object[],
  allowed: readonly unknown[],
  keys: readonly string[],
  { sender }: RenderContext,
): void {
  const columnOfKey = sender?.client.settings.columnOfKey;
  if (!columnOfKey) return;
  const listed = allowed.flat() as string[]; // `keysOf` has checked them
  const unused = listed.filter((name) => name.includes("_") && !keys.includes(name));
  if (unused.length === 0) return;
  for (const key of new Set(rows.flatMap((row) => Object.keys(row)))) {
    if (listed.includes(key) || !unused.includes(columnOfKey(key))) continue;
    throw new UsageError(
      `With columnCase, list the key ${
        JSON.stringify(key)
      } in sql.insert or sql.update, not the name of its column`,
    );
  }
}

/** MySQL accepts two assignments to one column, so a visitor's `is_admin` could replace the application's `isAdmin`. */
function converted(keys: readonly string[], columnOfKey: ColumnOfKey): string[] {
  const columns = new Set<string>();
  for (const key of keys) {
    const column: unknown = columnOfKey(key);
    const shown = JSON.stringify(key.slice(0, MAX_NAME_BYTES));
    if (typeof column !== "string" || column === "") {
      throw new UsageError(`The function columnCase returned no column name for the key ${shown}`);
    }
    if (columns.has(column)) {
      throw new UsageError(
        `With columnCase, the key ${shown} names the same column as another key: list the columns to leave one out`,
        INVALID_INPUT,
      );
    }
    columns.add(column);
  }
  return [...columns];
}

/** As a parameter for MySQL an array is a list of values. As the value of one column it can only be JSON. */
function forMysql(value: unknown): unknown {
  try {
    return Array.isArray(value) ? jsonOf(value) : value;
  } catch {
    throw new UsageError(
      "An array for a MySQL column is sent as JSON, which holds only plain data: no Map, Set, promise, fragment or circular reference",
    );
  }
}
