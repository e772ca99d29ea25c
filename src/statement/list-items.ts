/**
 * Finds the parameters in the lists of `in (…)`, in a text for PostgreSQL.
 *
 * @module
 */

import { tokenize } from "./lexer.ts";
import { wordsOf } from "./span.ts";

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
