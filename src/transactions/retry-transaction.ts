/**
 * Runs a transaction: begin, the caller's function, commit. After a conflict or a lost connection the whole of it runs
 * again, if the caller allows more than one attempt and the database certainly kept nothing, or it is safe to
 * commit twice.
 *
 * @module
 */

import { type HoldfastError, isHoldfastError } from "../errors.ts";
import { isLocalError } from "../model/error.ts";
import { deposit, withdraw } from "../call/rules/retry-budget.ts";
import { delayBefore } from "../call/rules/retry-delay.ts";
import { reportGivenUp } from "../health/record-attempt.ts";
import { beginCall, endCall } from "../call/in-flight.ts";
import { wroteAfterAll } from "./reserve-loss.ts";
import { OpenTransaction, type TransactionCall } from "./transaction.ts";
import { TransactionConnection } from "./transaction-connection.ts";
import { waitUntilDeadline } from "../async/deadline-wait.ts";
import { wait } from "../async/wait.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";
import { lastingCause } from "../outcomes/lasting.ts";
import { type Break, refuseAfterCrashes } from "../call/retry/crashes.ts";

/** Runs `work` in a transaction and commits it, or rolls back and throws what `work` threw. */
export async function runTransaction<T>(
  scope: SessionScope,
  call: TransactionCall,
  work: (open: OpenTransaction) => Promise<T>,
): Promise<T> {
  const { client } = scope;
  const { clock, random } = client.runtime;
  const startedAt = clock.now();
  const deadlineAt = startedAt + call.timeoutMs;
  let delayMs = 0;
  const breaks: Break[] = [];
  if (call.attempts > 1) call = { ...call, breaks };
  /** The error of the first run that may have been committed. */
  let doubt: HoldfastError | undefined;
  deposit(client.budget, startedAt);
  const presence = beginCall(scope, deadlineAt);
  try {
    for (let run = 1;; run++) {
      const isSecondCopy = doubt !== undefined && call.safety === "read";
      try {
        return await runOnce(
          scope,
          run > 1 ? { ...call, isSecondCopy, attempts: call.attempts - run + 1 } : call,
          deadlineAt,
          work,
        );
      } catch (error) {
        if (!isLocalError(error)) throw error;
        if (doubt && isSecondCopy && error.kind === "readOnly") {
          throw wroteAfterAll(doubt);
        }
        if (run >= call.attempts || !(isSafeToRepeat(error, call) || nothingKept(error, call))) {
          throw error;
        }
        if (error.executed !== "no") doubt ??= error;
        if (error.kind === "readOnly") call = { ...call, writes: true };
        await refuseAfterCrashes(scope, { ...call, breaks, deadlineAt }, () => error);
        delayMs = Math.max(
          delayBefore(client.settings.execution.retry, run, delayMs, random),
          error.retryAfterMs ?? 0,
        );
        if (clock.now() + delayMs >= deadlineAt || !withdraw(client.budget, clock.now())) {
          throw error;
        }
        tellRerun(client, error, run, delayMs);
        const how = await wait(scope, call.signal, delayMs);
        if (how === "closed") throw error;
      }
    }
  } catch (error) {
    if (doubt && isHoldfastError(error) && error.executed === "no") {
      Object.assign(error, { executed: "unknown" });
    }
    reportGivenUp(client, error);
    throw error;
  } finally {
    endCall(client, presence);
  }
}

/** Emits the event for a transaction that is run again. */
export function tellRerun(
  client: SessionClient,
  error: HoldfastError,
  run: number,
  delayMs: number,
): void {
  const { endpoint = "", kind = "conflict" } = error;
  client.bus.emit({ type: "retry", endpoint, kind, attempt: run, delayMs });
}

/** Whether the endpoint was unavailable for a reason that may pass, and the transaction is safe to commit twice. */
function isSafeToRepeat(error: HoldfastError, { safety }: TransactionCall): boolean {
  return (safety ?? "write") !== "write" && error.code === "UNAVAILABLE" &&
    lastingCause(error) === undefined;
}

/** Whether the function may run again: the error shows that the database kept nothing of the transaction. */
export function nothingKept(error: unknown, call: TransactionCall): error is HoldfastError {
  if (!isLocalError(error) || error.executed !== "no") return false;
  // It had begun on a replica, or on a former primary: the next run begins on the primary.
  if (error.kind === "readOnly") return !call.readOnly;
  const lasting = lastingCause(error);
  if (lasting !== undefined) return lasting === "nowait" && call.retriesNowait === true;
  return error.code === "CONFLICT" || error.code === "UNAVAILABLE";
}

/** Runs the transaction once. */
export async function runOnce<T>(
  scope: SessionScope,
  call: TransactionCall,
  deadlineAt: number,
  work: (open: OpenTransaction) => Promise<T>,
): Promise<T> {
  const connection = new TransactionConnection(scope, call, deadlineAt);
  await connection.open();
  const open = new OpenTransaction(connection);
  const working = open.complete(work);
  const how = await waitUntilDeadline(scope, call.signal, deadlineAt, working);
  // The caller's function cannot be stopped, but its connection can be closed.
  if (how !== "done") throw connection.withOutcome(open.giveUp(how));
  let value: T;
  try {
    value = await working;
  } catch (error) {
    await open.rollback();
    throw connection.withOutcome(connection.beginFailure?.error ?? open.rolledBack(error));
  }
  try {
    await open.commit();
  } catch (error) {
    throw connection.withOutcome(error);
  }
  return value;
}
