/**
 * Inserts and updates from objects: keys become quoted columns, values become parameters.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import { jsonOf } from "../../model/values/parameter-rule.ts";
import { bulkInsert } from "./bulk-insert.ts";
import { identifier, join, raw } from "./compose.ts";
import {
  fragment,
  isSqlFragment,
  type SqlFragment,
  template as sql,
  withRewrite,
} from "./fragment.ts";
import { fitsAsName, MAX_NAME_BYTES } from "./name-length.ts";

/** `sql.insert` */
export function insert(given: object, ...allowed: readonly unknown[]): SqlFragment {
  const rows: readonly object[] = Array.isArray(given) ? given : [given];
  if (rows.length === 0) {
    throw new UsageError("sql.insert was given no rows: skip the statement for an empty list");
  }
  const columns = columnsOf("sql.insert", rows, allowed);
  const names = join(columns.map((name) => identifier(name)));
  const tuples = tuplesOf(rows, columns);
  return withRewrite(sql`(${names}) values ${tuples}`, ({ dialect, isOverLimit, textBefore }) => {
    if (dialect === "mysql") {
      return sql`(${names}) values ${fragment(tuples.parts, tuples.values.map(forMysql))}`;
    }
    refuseLongNames(columns);
    return isOverLimit ? bulkInsert(textBefore, columns, tuples.values) : undefined;
  });
}

/** `sql.update` */
export function update(changes: object, ...allowed: readonly unknown[]): SqlFragment {
  const columns = columnsOf("sql.update", [changes], allowed);
  const values = columns.map((name) => ownValue(changes, name));
  const assign = (all: readonly unknown[]): SqlFragment =>
    join(columns.map((name, at) => sql`${identifier(name)} = ${all[at]}`));
  return withRewrite(assign(values), ({ dialect }) => {
    if (dialect === "mysql") return assign(values.map(forMysql));
    refuseLongNames(columns);
    return undefined;
  });
}

/** The allowed columns for which some row has a value. A list that is `undefined` is refused: it must not allow all. */
function columnsOf(caller: string, rows: readonly object[], allowed: readonly unknown[]): string[] {
  const listed = allowed.flat();
  if (!listed.every((name) => typeof name === "string")) {
    throw new UsageError(`The columns of ${caller} are a list of names, such as ["name", "email"]`);
  }
  const found = new Set<string>();
  for (const row of rows) {
    if (typeof row !== "object" || row === null || Symbol.iterator in row || isSqlFragment(row)) {
      throw new UsageError(`A row of ${caller} is an object with a key for each column`);
    }
    for (const name of allowed.length > 0 ? listed : Object.keys(row)) {
      if (!found.has(name) && ownValue(row, name) !== undefined) found.add(name);
    }
  }
  if (found.size === 0) {
    const which = allowed.length > 0 ? "any of the listed columns" : "any column";
    throw new UsageError(`${caller} has no value for ${which}: give one, or skip the statement`);
  }
  if ([...found].some((name) => name === "" || name.includes("\0"))) {
    throw new UsageError(
      `A key of ${caller} is empty or has a NUL: list the columns to leave it out`,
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

function refuseLongNames(columns: readonly string[]): void {
  if (columns.every(fitsAsName)) return;
  throw new UsageError(
    `A key is longer than the ${MAX_NAME_BYTES} bytes of a column's name in PostgreSQL: list the columns to leave it out`,
  );
}

/** As a parameter for MySQL an array is a list of values. As the value of one column it can only be JSON. */
function forMysql(value: unknown): unknown {
  try {
    return Array.isArray(value) ? jsonOf(value) : value;
  } catch {
    throw new UsageError(
      "An array for a MySQL column is sent as JSON, which holds only plain data: no bigint, Map, Set, promise, fragment or circular reference",
    );
  }
}
