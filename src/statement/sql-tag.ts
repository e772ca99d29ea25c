/**
 * The `sql` tag: SQL templates whose text and values stay separate until they are rendered for a dialect.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import type { Dialect } from "../model/statement.ts";
import { JsonValue } from "../model/values/json-value.ts";
import { FlawedValue, jsonOf } from "../model/values/parameter-rule.ts";
import { direction, EMPTY, identifier, join, raw } from "./tag/compose.ts";
import { type SqlFragment, template, toSQL } from "./tag/fragment.ts";
import { inList, notInList } from "./tag/in-list.ts";
import { insert, update } from "./tag/rows.ts";

export type { JsonValue, SqlFragment };

/** A fragment with the type of its rows, which a batch gives to its result. */
export interface TypedFragment<R> extends SqlFragment {
  /** Exists only for the compiler, and is never set. */
  readonly rowType?: R;
}

/** The `sql` tag and its helper functions. */
export interface SqlTag {
  /**
   * Makes a fragment from a template. A value that is a fragment becomes part of the text, every other value
   * becomes a parameter. A `?` in a text with values is an operator, never a placeholder. `sql<User>` declares the
   * row type of a statement in a batch. A backslash that is no escape of JavaScript, as in `'\s+'`, reaches the server;
   * `\\` is one backslash.
   *
   * Throws a `UsageError` when it is called as a plain function, because the text would not be safe.
   */
  <R = unknown>(strings: TemplateStringsArray, ...values: readonly unknown[]): TypedFragment<R>;
  /**
   * A quoted name in the dialect's own quotes: `sql.identifier("app", "users")` → `"app"."users"`. Throws a
   * `UsageError` without a name, or for a name that is empty or contains a NUL.
   */
  readonly identifier: (...names: readonly string[]) => SqlFragment;
  /**
   * Joins fragments or parameters with a separator (a comma by default); an empty list gives an empty text. With `and`
   * or `or`, each item and the whole get the parentheses that keep them together.
   * @default separator {", "}
   */
  readonly join: (items: readonly unknown[], separator?: SqlFragment) => SqlFragment;
  /**
   * Inserts text as it is. **Never** pass untrusted input: nothing is quoted or checked. The text must not contain
   * placeholders.
   */
  readonly raw: (text: string) => SqlFragment;
  /**
   * A parameter that is sent as JSON, whatever it holds: `sql.json(null)` is JSON's null, and `sql.json("[1]")` a JSON
   * string. Throws a `UsageError` for a value that JSON cannot hold.
   */
  readonly json: (value: unknown) => JsonValue;
  /** An empty fragment, for the other branch of a condition. */
  readonly empty: SqlFragment;
  // For one `Record<string, unknown>`, TypeScript infers a `T` without keys. Then any list of columns is accepted.
  /**
   * The columns and values of one object or many: `insert into users ${sql.insert(rows, ["name", "email"])}`.
   *
   * Without `columns`, every own key is a column: **always list them for untrusted input.** A value that is missing or
   * `undefined` is the column's default. Throws a `UsageError` if there is no row or no value.
   *
   * On PostgreSQL, more than 65,533 values are packed into a few parameters. A column with a default then needs a value
   * in every row or in none, and a column with a fragment needs the same one in every row.
   */
  readonly insert: <T extends object>(
    rows: readonly T[] | T,
    ...columns: Extract<keyof T, string>[] | [readonly Extract<keyof T, string>[]] | [
      [keyof T] extends [never] ? readonly string[] : never,
    ]
  ) => SqlFragment;
  /**
   * The assignments of an object: `update users set ${sql.update(changes, ["name", "email"])} where …`.
   *
   * Without `columns`, every own key is a column: **always list them for untrusted input.** A column whose value is
   * missing or `undefined` stays as it is. Throws a `UsageError` if nothing is left to update.
   */
  readonly update: <T extends object>(
    changes: T,
    ...columns: Extract<keyof T, string>[] | [readonly Extract<keyof T, string>[]]
  ) => SqlFragment;
  /** The operator `in` with its list: `where id ${sql.in(ids)}`. An empty list matches no row, and a `null` in it is skipped. */
  readonly in: (items: readonly unknown[] | ReadonlySet<unknown>) => SqlFragment;
  /**
   * The operator `not in` with its list: `where id ${sql.notIn(ids)}`. An empty list matches every row. A `null` in it is
   * skipped; one inside a tuple or an expression is refused.
   */
  readonly notIn: (items: readonly unknown[] | ReadonlySet<unknown>) => SqlFragment;
  /**
   * `asc` or `desc`, from a case-insensitive string that may be untrusted: `order by name ${sql.direction(order)}`. No
   * text, or an empty one, is `asc`. Throws a `UsageError` for anything else.
   */
  readonly direction: (direction: string | null | undefined) => SqlFragment;
  /**
   * A fragment's SQL text with placeholders, and its parameter values. `console.log` shows the same.
   * @default dialect {"postgres"}
   */
  readonly toSQL: (
    fragment: SqlFragment,
    dialect?: Dialect,
  ) => { readonly text: string; readonly params: readonly unknown[] };
}

function json(value: unknown): JsonValue {
  try {
    return new JsonValue(jsonOf(value));
  } catch (error) {
    // The error of a circular reference or of a `toJSON` may quote the value.
    const reason = error instanceof FlawedValue
      ? error.message
      : "The value is circular, or its toJSON() has thrown";
    throw new UsageError(`sql.json cannot write its argument. ${reason}`);
  }
}

function createTag(): SqlTag {
  const tag: typeof template = (strings, ...values) => template(strings, ...values);
  return Object.freeze(
    Object.assign(tag, {
      identifier,
      join,
      raw,
      json,
      empty: EMPTY,
      insert,
      update,
      in: inList,
      notIn: notInList,
      direction,
      toSQL,
    }),
  );
}

/**
 * Makes fragments of SQL from templates.
 *
 * @example
 * ```ts
 * const mine = sql`owner = ${userId}`;
 * await db.query(sql`select * from ${sql.identifier("notes")} where ${mine} limit ${10}`);
 * ```
 */
export const sql: SqlTag = /* @__PURE__ */ createTag();
