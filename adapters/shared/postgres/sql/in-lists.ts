/**
 * Finds arrays that stand for one item of `in (…)`. That is right for an array or JSON column. A text column would be
 * compared with the array's literal, so `not in` would match every row.
 *
 * @module
 */

import { tokenize } from "../../../../src/statement/lexer.ts";
import { wordsOf } from "../../../../src/statement/span.ts";

/** The message of the refusal. */
export const ARRAY_IN_LIST =
  "An array in `in (…)` is compared as one text: use sql.in(), sql.notIn(), = any($1) or <> all($1)";

/** For the index of each parameter that is a whole item of such a list, the offset after the list. */
export function listItems(text: string): ReadonlyMap<number, number> {
  const found = new Map<number, number>();
  if (!/\bin\s*[(/-]/i.test(text)) return found;
  const { tokens } = tokenize(text, "postgres"), words = wordsOf(tokens);
  const word = (at: number): string => words[at] ?? "";
  const beginsItem = (at: number): boolean => /^[(,]$/.test(word(at - 1));
  // For each open parenthesis, the items of its list. Those of a call or a subquery have none.
  const open: (number[] | undefined)[] = [];
  for (const [at, { end }] of tokens.entries()) {
    if (word(at) === "(") {
      const items = word(at - 1) === "in" ? [] : beginsItem(at) ? open.at(-1) : undefined;
      open.push(/^(?:select|with|values)$/.test(word(at + 1)) ? undefined : items);
    } else if (word(at) === ")") {
      const items = open.pop();
      if (items !== open.at(-1)) { for (const index of items ?? []) found.set(index, end); }
    } else if (/^\$\d/.test(word(at)) && beginsItem(at) && /^[),]$/.test(word(at + 1))) {
      open.at(-1)?.push(Number(word(at).slice(1)) - 1);
    }
  }
  return found;
}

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
