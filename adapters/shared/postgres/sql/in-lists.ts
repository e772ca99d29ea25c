/**
 * Finds arrays that stand for one item of `in (…)`. That is right for an array or JSON column. A text column would be
 * compared with the array's literal, so `not in` would match every row.
 *
 * @module
 */

import { USE_SQL_IN } from "../../../../src/outcomes/list-advice.ts";
import { listItems } from "../../../../src/statement/list-items.ts";

/** The message of the refusal. */
export const ARRAY_IN_LIST: string =
  `An array in \`in (…)\` is compared as one text: ${USE_SQL_IN}`;

/**
 * For a connector that does not learn parameter types: makes the server refuse to parse the statement unless each such
 * array has an array type. The planner removes the added test, which is always true.
 */
export function withListChecks(text: string, params: readonly unknown[]): string {
  if (!params.some(Array.isArray)) return text;
  let checked = text;
  for (const [index, end] of [...listItems(text)].sort((a, b) => b[1] - a[1])) {
    if (!Array.isArray(params[index])) continue;
    const test = ` in (true or pg_catalog.cardinality($${index + 1}) = 0)`;
    checked = checked.slice(0, end) + test + checked.slice(end);
  }
  return checked;
}
