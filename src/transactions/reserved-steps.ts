/**
 * Statements of an open transaction on a reserved connection that go to the server together. If one fails, the server
 * skips the others, and nothing of them is kept without a later COMMIT.
 *
 * @module
 */

import { Gathering } from "./gathering.ts";
import type { QueuedStatement } from "./queued-statement.ts";
import type { Reservation } from "./reservation.ts";
import {
  mayHaveWritten,
  type ReservedCall,
  reservedStatement,
  stateOf,
} from "./reserved-statement.ts";
import { isStep, judgeSteps, MAX_STEPS, runsSteps, sendSteps } from "./steps.ts";

/**
 * From now on the statements that start together in a transaction are sent together, as in `db.transaction()`. Only for a
 * holder whose statements have no timeouts, signals or traces of their own.
 */
export function sendTogether(reservation: Reservation): void {
  let gathering: Gathering | undefined;
  reservation.gather ??= (call) => {
    if (!mayGoTogether(reservation, call)) return undefined;
    if (!gathering?.isOpen) {
      gathering = new Gathering(reservation, { run: (queue) => runGathered(reservation, queue) });
      reservation.countTurn(gathering.ended);
    }
    return gathering.add(call);
  };
}

/** A statement goes alone while it may have to move to another connection, or can only fail. */
async function runGathered(holder: Reservation, queue: QueuedStatement[]): Promise<void> {
  const { call } = queue[0] as QueuedStatement; // it is not called without one
  if (queue.length === 1 || holder.begin || stateOf(holder) !== "open" || holder.mayMove) {
    const result = await holder.runInTurn(call);
    return queue.shift()?.onResult?.(result);
  }
  const writes = queue.some((one) => mayHaveWritten(holder, holder.planOf(one.call)));
  await holder.runGroup(call, writes, (timeoutMs) => runTogether(holder, queue, timeoutMs));
}

/** Whether a statement that is asked for now may be sent with others, if the transaction is still open in its turn. */
function mayGoTogether(holder: Reservation, call: ReservedCall): boolean {
  return stateOf(holder) === "open" && !call.transfer && isStep(holder, call) &&
    holder.planOf(call).classification.intent !== "transaction" && runsSteps(holder.scope);
}

/** Takes each statement out of the queue that it has given a result. Rejects with the error of the first one left. */
async function runTogether(
  holder: Reservation,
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
