/**
 * Tracks whether a transaction is open. postgres.js does not expose the status in ReadyForQuery, so the state is
 * inferred from each statement, and queried from the server when the statement is ambiguous.
 *
 * @module
 */

import type { Answer } from "../../../src/model/result.ts";
import type { TransactionState } from "../../../src/ports/connector.ts";

/**
 * A query that returns true if no transaction is open. With the simple query protocol, the two timestamps are equal
 * only in the first statement of a transaction. In a failed transaction the query fails with 25P02.
 */
export const IS_IDLE =
  "select pg_catalog.transaction_timestamp() = pg_catalog.statement_timestamp()";

/** Matches a transaction control keyword wherever a statement can begin, including after a comment. */
const MAY_CONTROL =
  /(?:^|[;\n\r]|\*\/)[ \t\f\v]*(?:begin|start|commit|end|rollback|abort|prepare)\b/i;
const MAY_BE_SCRIPT = /;\s*\S/;
/**
 * Matches a plain commit or rollback. `rollback to savepoint` and `commit and chain` have the same command tags, but
 * leave a transaction open.
 */
const PLAIN_END = /^\s*(?:commit|end|rollback|abort)[\s;]*$/i;
/** Matches one DO block, whose `begin` and `end` are no transaction control. */
const DO_BLOCK = /^do \$\$[^$]*\$\$$/;

/**
 * Infers the transaction state after `text` has run. Returns `undefined` if the server has to be queried.
 *
 * @param answer The result, or `undefined` if the statement failed.
 */
export function stateAfter(
  before: TransactionState,
  text: string,
  answer: Pick<Answer, "command"> | undefined,
): TransactionState | undefined {
  if (!MAY_CONTROL.test(text) || DO_BLOCK.test(text)) {
    return answer === undefined && before === "open" ? "failed" : before;
  }
  if (answer === undefined || MAY_BE_SCRIPT.test(text)) return undefined;
  const { command = "" } = answer;
  if (command === "BEGIN" || command === "START TRANSACTION") return "open";
  if (!["COMMIT", "ROLLBACK", "PREPARE TRANSACTION"].includes(command)) return before;
  // The query would take the new transaction's snapshot.
  if (text === "commit and chain") return "open";
  return PLAIN_END.test(text) ? "idle" : undefined;
}
