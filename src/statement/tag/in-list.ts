/**
 * `in` and `not in` with a list. The operator is part of the fragment, because an empty list and a very long one need
 * another.
 *
 * @module
 */

import { UsageError } from "../../errors.ts";
import { join, raw } from "./compose.ts";
import { type SqlFragment, template as sql, withRewrite } from "./fragment.ts";

/** A shorter list saves little as an array, and postgres.js 3 cannot write an array of an enum (our choice). */
const MIN_PACKED = 100;

/** `sql.in` */
export function inList(items: Iterable<unknown>): SqlFragment {
  return membership(items, "in", "is not null", "= any");
}

/** `sql.notIn` */
export function notInList(items: Iterable<unknown>): SqlFragment {
  return membership(items, "not in", "is null", "<> all");
}

function membership(
  given: Iterable<unknown>,
  operator: string,
  emptyTest: string,
  arrayOperator: string,
): SqlFragment {
  if (!Array.isArray(given) && !(given instanceof Set)) {
    throw new UsageError(
      "sql.in and sql.notIn take an array or a Set: write [value] for one value",
    );
  }
  const items = Array.from<unknown>(given);
  // `in (null)` is NULL for every row. An empty subquery would need the column's type.
  if (items.length === 0) return raw(`${operator} (null) ${emptyTest}`);
  return withRewrite(
    sql`${raw(operator)} (${join(items)})`,
    ({ isOverLimit }) =>
      isOverLimit && items.length >= MIN_PACKED && items.every(isArrayElement)
        ? sql`${raw(arrayOperator)} (${items})`
        : undefined,
  );
}

/** Whether a value means the same in an array. A `Date` does not: only as a parameter of its own is it a `timestamptz`. */
function isArrayElement(value: unknown): boolean {
  if (typeof value !== "object") return value !== undefined;
  return value === null || value instanceof Uint8Array;
}
