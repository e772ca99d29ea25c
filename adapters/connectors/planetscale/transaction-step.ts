/**
 * Recognizes statements that begin or end a transaction.
 *
 * @module
 */

import { firstWords } from "../../../src/statement/lexer.ts";
import { transactionCommand } from "../../../src/statement/transaction-control.ts";

/** `commits first`: MySQL commits before such a statement, even if it then fails (MySQL 8.4 manual, 15.3.3). */
export type TransactionStep =
  | "begins"
  | "commits"
  | "commits first"
  | "rolls back"
  | "rolls back part";

/** The statement's effect on the transaction, or `undefined` if it has none. */
export function stepOf(text: string): TransactionStep | undefined {
  const command = transactionCommand(text, "mysql");
  if (command === "begin") return "begins";
  if (command === "commit") return "commits";
  if (command === "rollback") return "rolls back";
  if (command === "rollback to") return "rolls back part";
  const [word = "", next] = firstWords(text, "mysql", 2);
  const isDdl = /^(?:create|alter|drop|rename|truncate)$/.test(word);
  return isDdl && next !== "temporary" ? "commits first" : undefined;
}

/** Whether a statement commits: its own work outside a transaction, or the transaction that it is in. */
export function commits(step: TransactionStep | undefined, isInside: boolean): boolean {
  if (step === undefined) return !isInside;
  return step === "commits first" || isInside && (step === "commits" || step === "begins");
}
