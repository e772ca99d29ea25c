/**
 * The kinds of statement that behave the same whether they are prepared or parsed with each run. Any other kind is
 * never prepared. The columns of FETCH and EXECUTE, for example, change with what they name, and without an error.
 *
 * @module
 */

import { hasTimeLiteral } from "./time-literals.ts";
import { firstWord, wordsIn } from "../../../../src/statement/lexer.ts";
import { beginsQuery, isWriteVerb } from "../../../../src/statement/keywords.ts";
import {
  type TransactionCommand,
  transactionCommand,
} from "../../../../src/statement/transaction-control.ts";

/** These have neither a plan nor columns. */
const PREPARABLE_COMMANDS: readonly (TransactionCommand | undefined)[] = [
  "begin",
  "commit",
  "rollback",
  "savepoint",
  "release",
  "rollback to",
];

/** A quick filter: FULL, or CONFLICT with a target that is more than a list of columns. */
const MAY_NEED_VALUES = /\b(?:full\b|conflict\b(?!\s*(?:\((?:[\w\s,]|"\w+")*\)\s*)?do\s))/i;

/** Whether the text is a query or changes rows, as opposed to a utility statement. */
export function isQuery(text: string): boolean {
  const word = firstWord(text, "postgres");
  // The server keeps the columns of these as they were described ("cached plan must not change result type").
  return beginsQuery(word) || isWriteVerb(word);
}

export function isPreparable(text: string): boolean {
  return isQuery(text)
    ? !hasTimeLiteral(text) && !needsValuesToPlan(text)
    : PREPARABLE_COMMANDS.includes(transactionCommand(text, "postgres"));
}

/**
 * Whether the planner may fail without a parameter's value, as it does for the generic plan of the sixth run. It has to
 * match the target of ON CONFLICT to an index (42P10), and the condition of a FULL JOIN to a join method (0A000).
 */
function needsValuesToPlan(text: string): boolean {
  if (!MAY_NEED_VALUES.test(text)) return false;
  let isInTarget = false, hasFullJoin = false, hasParameter = false, before = "";
  for (const word of wordsIn(text)) {
    if (word === "conflict" && before === "on") isInTarget = true;
    else if (word === "do") isInTarget = false;
    else if (word === "full") hasFullJoin = true;
    else if (word.startsWith("$")) {
      if (isInTarget) return true;
      hasParameter = true;
    }
    before = word;
  }
  return hasFullJoin && hasParameter;
}
