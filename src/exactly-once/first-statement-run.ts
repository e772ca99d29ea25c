/**
 * Finds out the first statement of a transaction's function. If its key is committed already, the function runs only
 * until it asks for that statement, which is not sent.
 *
 * @module
 */

import { wait } from "../async/wait.ts";
import { AbortedError } from "../errors.ts";
import { renderForDigest } from "../statement/tag/fragment.ts";
import { runTransaction } from "../transactions/retry-transaction.ts";
import type { OpenTransaction, TransactionCall } from "../transactions/transaction.ts";
import { NO_STATEMENT, type Opening, withStatement } from "./rules/first-statement.ts";
import type { ExactlyOnceScope } from "./state.ts";

/** One run of a function. */
export interface WatchedRun {
  opening: Opening;
}

/**
 * Follows the statements of a run up to the first one.
 *
 * @param answer if given, it answers that statement and all later ones, and none of them is sent
 */
export function watchOpening(open: OpenTransaction, answer?: () => Promise<never>): WatchedRun {
  const run = { opening: NO_STATEMENT };
  open.intercept = (call) => {
    if (!run.opening.isComplete && call.isLookup !== true) {
      const given = call.fragment ? renderForDigest(call.fragment, open.client) : call;
      const plan = open.connection.planOf(given.text === call.text ? call : given);
      const { text } = plan.placeholders;
      // Only the parameters of `set_config` count.
      const isOfText = run.opening === NO_STATEMENT && !/set_config/i.test(text);
      run.opening = isOfText && plan.opening ||
        withStatement(run.opening, { text, params: given.params }, open.client.dialect);
      if (isOfText) plan.opening = run.opening;
    }
    return run.opening.isComplete ? answer?.() : undefined;
  };
  return run;
}

/** Runs the function in a transaction that is rolled back. Throws what the function throws before its first statement. */
export async function runToFirstStatement(
  scope: ExactlyOnceScope,
  call: TransactionCall,
  work: (open: OpenTransaction) => Promise<unknown>,
): Promise<Opening> {
  const rollBack = new Error("The function has shown its first statement");
  let run: WatchedRun = { opening: NO_STATEMENT };
  try {
    await runTransaction(scope, { ...call, hasIdempotencyKey: true }, async (open) => {
      let onReached = (): void => {};
      const reached = new Promise<void>((resolve) => onReached = resolve);
      let stop = (_error: Error): void => {};
      const stopped = new Promise<never>((_, reject) => stop = reject);
      stopped.catch(() => {});
      open.isReplay = true;
      run = watchOpening(open, () => {
        onReached();
        return stopped;
      });
      const working = open.complete(work);
      const ended = working.catch(() => {});
      await Promise.race([reached, working]);
      // A function that waits for its statement gets an error, so that its `finally` blocks run. One that returns without
      // waiting gets none, which nobody would handle.
      if (await wait(scope, undefined, 0, ended) !== "done") stop(new AbortedError(STOPPED));
      await ended;
      throw rollBack;
    });
  } catch (error) {
    if (error !== rollBack && !run.opening.isComplete) throw error;
  }
  return run.opening;
}

const STOPPED =
  "The statement was not sent, because the transaction's idempotency key is committed already. " +
  "Let this error propagate: if it is the same work, the transaction returns the stored result";
