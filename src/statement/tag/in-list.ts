/**
 * `in` and `not in` with a list. The operator is part of the fragment, because an empty list and a very long one need
 * another.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import { INVALID_INPUT } from "../../model/error.ts";
import type { Dialect } from "../../model/statement.ts";
import { tokenize } from "../lexer.ts";
import { wordsOf } from "../span.ts";
import { ExactNumber } from "../../model/values/exact-number.ts";
import { join, raw } from "./compose.ts";
import {
  isSqlFragment,
  render,
  type RenderContext,
  type SqlFragment,
  template as sql,
  withRewrite,
} from "./fragment.ts";

/** A shorter list saves little as an array, and postgres.js 3 cannot write an array of an enum (our choice). */
const MIN_PACKED = 100;

/** The texts of one of the two operators. */
interface Operator {
  readonly list: string;
  readonly array: string;
  /** `in (null)` is NULL for every row. An empty subquery would need the column's type. */
  readonly empty: string;
  /** For a list that has only nulls. */
  readonly onlyNulls: string;
}

const IN: Operator = {
  list: "in",
  array: "= any",
  empty: "in (null) is not null",
  onlyNulls: "in (null) is not null",
};
const NOT_IN: Operator = {
  list: "not in",
  array: "<> all",
  empty: "not in (null) is null",
  onlyNulls: "is not null",
};

/** `sql.in` */
export function inList(items: Iterable<unknown>): SqlFragment {
  return membership(items, IN);
}

/** `sql.notIn` */
export function notInList(items: Iterable<unknown>): SqlFragment {
  return membership(items, NOT_IN);
}

function membership(given: Iterable<unknown>, operator: Operator): SqlFragment {
  // An iterator would be empty in a transaction's second attempt, and `not in` would then match every row.
  if (!Array.isArray(given) && !(given instanceof Set)) {
    throw new UsageError(
      "sql.in and sql.notIn take an array or a Set: write [value] for one value",
      INVALID_INPUT,
    );
  }
  const all = Array.from<unknown>(given);
  if (all.length === 0) return raw(operator.empty);
  const list = join(all), mayHaveNull = all.some((item) => typeof item === "object");
  return withRewrite(sql`${raw(operator.list)} (${list})`, (context) => {
    const items = mayHaveNull && !context.isForDigest
      ? withoutNulls(list.values, operator, context)
      : all;
    if (items.length === 0) return raw(operator.onlyNulls);
    if (context.isOverLimit && items.length >= MIN_PACKED && items.every(isArrayElement)) {
      return sql`${raw(operator.array)} (${items})`;
    }
    if (items.length === all.length) return undefined;
    return sql`${raw(operator.list)} (${join(items)})`;
  });
}

/** A NULL equals nothing, but makes the result NULL for every row without a match. No row would be `not in` the list. */
function withoutNulls(
  items: readonly unknown[],
  operator: Operator,
  { dialect }: RenderContext,
): readonly unknown[] {
  return items.filter((item) => {
    if (typeof item !== "object") return true;
    const role = roleOfNull(item, dialect);
    if (role === "part" && operator === NOT_IN) throw new UsageError(NULL_IN_ITEM);
    return role !== "whole";
  });
}

/** Without such an item, a row that has NULL in the same column would count as not in the list. */
const NULL_IN_ITEM =
  "A tuple or an expression in sql.notIn has a null, so rows that are not in the list would not match. " +
  "Leave that item out, or write not exists (…) with a comparison that allows NULL";

/** Whether an item is NULL, also with a cast, or has a null among its values that may make it NULL. */
function roleOfNull(item: object | null, dialect: Dialect): "whole" | "part" | undefined {
  if (item === null) return "whole";
  // For MySQL an array is a list of values. PostgreSQL compares arrays with NULL in them like any other.
  const isNull = (value: unknown): boolean =>
    value === null || (dialect === "mysql" && Array.isArray(value) && value.some(isNull));
  if (!isSqlFragment(item)) return isNull(item) ? "part" : undefined;
  const { text, params } = render(item, dialect);
  const hasNull = params.some(isNull);
  if (!hasNull && !/null/i.test(text)) return undefined;
  const words = wordsOf(tokenize(text, dialect).tokens);
  const value = words[0] === "cast" ? words.slice(2, words.indexOf("as")) : words;
  const isOneValue = value.length === 1 || (value[1] === "::" && value.slice(2).every(isOfType));
  const isParameter = value[0] === "$1" || value[0] === "?";
  if (isOneValue && (value[0] === "null" || (isParameter && params[0] === null))) return "whole";
  return hasNull && !TAKE_NULL.includes(words[0] ?? "") ? "part" : undefined;
}

/** Whether a token may be a part of a type's name, such as `numeric(5, 2)[]`. `is` begins a test of the value. */
function isOfType(word: string): boolean {
  return /^[\w"(),.[\]]+$/.test(word) && !/^(?:is|isnull|notnull|and|or)$/.test(word);
}

/** A null among their arguments is meant. */
const TAKE_NULL = ["coalesce", "ifnull", "array", "case"];

/** Whether a value means the same in an array. A `Date` does not: only as a parameter of its own is it a `timestamptz`. */
function isArrayElement(value: unknown): boolean {
  if (typeof value !== "object") return value !== undefined;
  return value === null || value instanceof Uint8Array || value instanceof ExactNumber;
}
