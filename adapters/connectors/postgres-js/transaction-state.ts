/**
 * Whether a transaction is open. postgres.js does not pass on what the server reports of that, so it is taken from the
 * statement, and in doubt the server is asked.
 *
 * @module
 */

import type { Answer } from "../../../src/model/result.ts";
import type { TransactionState } from "../../../src/ports.ts";

/** In a simple query, the two are the same only if it is the first of its transaction. In a failed one it is refused. */
export const IS_IDLE =
  "select pg_catalog.transaction_timestamp() = pg_catalog.statement_timestamp()";

/** One of these words wherever a statement may begin: also after a comment. */
const MAY_CONTROL =
  /(?:^|[;\n\r]|\*\/)[ \t\f\v]*(?:begin|start|commit|end|rollback|abort|prepare)\b/i;
const MAY_BE_SCRIPT = /;\s*\S/;
/** Not `rollback to savepoint` or `commit and chain`, which have the same command tags. */
const PLAIN_END = /^\s*(?:commit|end|rollback|abort)[\s;]*$/i;

/**
 * The state after a text that the server has answered; `undefined`: only the server knows it.
 *
 * @param answer absent after an error
 */
export function stateAfter(
  before: TransactionState,
  text: string,
  answer: Pick<Answer, "command"> | undefined,
): TransactionState | undefined {
  if (!MAY_CONTROL.test(text)) return answer === undefined && before === "open" ? "failed" : before;
  if (answer === undefined || MAY_BE_SCRIPT.test(text)) return undefined;
  const { command = "" } = answer;
  if (command === "BEGIN" || command === "START TRANSACTION") return "open";
  if (!["COMMIT", "ROLLBACK", "PREPARE TRANSACTION"].includes(command)) return before;
  return PLAIN_END.test(text) ? "idle" : undefined;
}
