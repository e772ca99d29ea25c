/**
 * Statements of an open transaction on a reserved connection that go to the server together. If one fails, the server
 * skips the others, and nothing of them is kept without a later COMMIT.
 *
 * @module
 */

import type { ConnectionHolder } from "./connection-holder.ts";
import type { QueuedStatement } from "./queued-statement.ts";
import {
  type ReservedCall,
  reservedStatement,
  type ReserveTerms,
  stateOf,
} from "./reserved-statement.ts";
import { isStep, judgeSteps, MAX_STEPS, runsSteps, sendSteps } from "./steps.ts";

type Holder = ConnectionHolder<ReserveTerms>;

/** Whether a statement that is asked for now may be sent with others, if the transaction is still open in its turn. */
export function mayGoTogether(holder: Holder, call: ReservedCall): boolean {
  return stateOf(holder) === "open" && !call.transfer && isStep(holder, call) &&
    holder.planOf(call).classification.intent !== "transaction" && runsSteps(holder.scope);
}

/** Takes each statement out of the queue that it has given a result. Rejects with the error of the first one left. */
export async function runTogether(
  holder: Holder,
  queue: QueuedStatement[],
  timeoutMs: number,
): Promise<void> {
  const group = queue.slice(0, MAX_STEPS).map(({ call }) =>
    reservedStatement(holder, holder.planOf(call), call)
  );
  const { results, failed } = judgeSteps(await sendSteps(holder, group, timeoutMs));
  const answered = results.slice(0, failed?.at);
  const callers = queue.splice(0, answered.length);
  answered.forEach((result, at) => callers[at]?.onResult?.(result));
  if (failed) throw failed.error;
}
