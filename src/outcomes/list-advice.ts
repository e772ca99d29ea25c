/**
 * The advice for a statement that failed because a list was passed to `in` as one parameter. Such a statement is not
 * refused beforehand: it is right for an array or JSON column.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import type { Statement } from "../model/statement.ts";
import { listItems } from "../statement/list-items.ts";

/** What to write in place of `in (${ids})`. */
export const USE_SQL_IN =
  "write `id ${sql.in(ids)}` or `id = any($1)`; for `not in`, sql.notIn(ids) or `<> all($1)`";

/** The sentence to append to the failure's message; empty if the failure has another cause. */
export function listAdvice(
  { code = "", message, report }: Failure,
  statements: readonly Statement[],
): string {
  if (message.includes(USE_SQL_IN)) return "";
  // The server names the parameter only in its texts.
  const [, number] = /(?:[Pp]arameter \$?|near "\$)(\d+)/.exec(report?.where ?? message) ?? [];
  // Connectors that do not learn parameter types have the server check each list with this function.
  const isFailedCheck = code === "42883" && message.includes("pg_catalog.cardinality");
  for (const { text, params } of statements) {
    if (!params.some(isList)) continue;
    // For MySQL a list is written out, and lacks only its parentheses.
    if (/\bin\s*\?/i.test(text) && /^1(?:064|105)$/.test(code) && message.includes("syntax")) {
      return ". Write `id ${sql.in(ids)}` or `id in (?)`";
    }
    const items = listItems(text), index = Number(number) - 1;
    const isAfterIn = code === "42601"
      ? new RegExp(`\\bin\\s*\\$${number}\\b`, "i").test(text)
      : items.has(index);
    if (isFailedCheck ? items.size > 0 : isAfterIn && isList(params[index])) {
      return `. A list after \`in\` is sent as one value: ${USE_SQL_IN}`;
    }
  }
  return "";
}

function isList(value: unknown): boolean {
  return Array.isArray(value) || value instanceof Set;
}
