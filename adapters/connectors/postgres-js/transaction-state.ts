/**
 * Tracks whether a transaction is open. postgres.js does not expose the status in ReadyForQuery, so the state is
 * inferred from each statement, and queried from the server when the statement is ambiguous.
 *
 * @module
 */

import type { Answer } from "../../../src/model/result.ts";
import type { TransactionState } from "../../../src/ports/connector.ts";
import { scan, scanEscaped } from "../../../src/statement/lists.ts";
import {
  readTransactionControl,
  transactionCommand,
} from "../../../src/statement/transaction-control.ts";

/**
 * A query that returns true if no transaction is open. With the simple query protocol, the two timestamps are equal
 * only in the first statement of a transaction. In a failed transaction the query fails with 25P02.
 */
export const IS_IDLE =
  "select pg_catalog.transaction_timestamp() = pg_catalog.statement_timestamp()";

const MAY_BE_SCRIPT = /;\s*\S/;

/**
 * Infers the transaction state after `text` has run. Returns `undefined` if the server has to be queried.
 *
 * @param answer The result, or `undefined` if the statement failed.
 */
export function stateAfter(
  before: TransactionState,
  text: string,
  answer: Answer | undefined,
): TransactionState | undefined {
  const withoutControl = answer === undefined && before === "open" ? "failed" : before;
  if (!MAY_BE_SCRIPT.test(text) && !transactionCommand(text, "postgres")) return withoutControl;
  const scanned = scan(text, "postgres");
  // With `standard_conforming_strings` off, the server may end a string elsewhere.
  if (scanEscaped(text, scanned)) return undefined;
  const { commands, movesBoundary, leavesOpen } = readTransactionControl(scanned, "postgres");
  if (!movesBoundary && !commands.includes("rollback to")) return withoutControl;
  if (answer === undefined || commands.length > 1) return undefined;
  // PREPARE TRANSACTION ends the transaction, but a statement may also be prepared under that name.
  if (commands[0] === "prepare transaction") return undefined;
  // The server is not asked here, because the query would take the snapshot of a new transaction.
  return leavesOpen || commands[0] === "rollback to" ? "open" : "idle";
}
