/**
 * Runs a transaction: begin, the caller's function, commit. After a conflict or a lost connection the whole of it runs
 * again, if the caller allows more than one attempt and the database certainly kept nothing.
 *
 * @module
 */

import { type HoldfastError, isHoldfastError } from "../errors.ts";
import type { TracedCall } from "../model/trace.ts";
import { deposit, withdraw } from "../call/rules/retry-budget.ts";
import { delayBefore } from "../call/rules/retry-delay.ts";
import type { Call } from "../call/prepare-operation.ts";
import { beginPrimarySearch } from "../failover/waiting/follow-primary.ts";
import { probe } from "../health/probe.ts";
import { query } from "../call/query.ts";
import { takesWritesOnNewSession } from "../failover/waiting/refused-write.ts";
import { reportGivenUp } from "../health/record-attempt.ts";
import { beginCall, endCall } from "../call/in-flight.ts";
import { isFailoverExpected, isRefusing } from "../failover/waiting/primary-availability.ts";
import { statementOf, traced } from "../observability/trace.ts";
import { OpenTransaction, type TransactionCall } from "./transaction.ts";
import type { PinnedConnection } from "../call/operation.ts";
import { wait } from "../async/abortable-wait.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";
import type { Dialect } from "../model/statement.ts";
import type { TransactionTerms } from "../model/transaction.ts";

/** Runs `work` in a transaction and commits it, or rolls back and throws what `work` threw. */
export async function runTransaction<T>(
  scope: SessionScope,
  call: TransactionCall,
  work: (open: OpenTransaction) => Promise<T>,
): Promise<T> {
  const { client } = scope;
  const { clock, random } = client.runtime;
  const deadlineAt = clock.now() + call.timeoutMs;
  let delayMs = 0;
  deposit(client.budget, clock.now());
  const presence = beginCall(client, NO_HOLD, deadlineAt);
  try {
    for (let run = 1;; run++) {
      try {
        return await runOnce(scope, call, deadlineAt, work);
      } catch (error) {
        if (run >= call.attempts || !nothingKept(error, call)) throw error;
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
    reportGivenUp(client, isHoldfastError(error) ? error.attempts : 0, error);
    throw error;
  } finally {
    endCall(client, NO_HOLD, presence);
  }
}

const NO_HOLD = {};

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

/** Whether the function may run again: the error shows that the database kept nothing of the transaction. */
export function nothingKept(error: unknown, call: TransactionCall): error is HoldfastError {
  if (!isHoldfastError(error) || error.executed !== "no") return false;
  // It had begun on a replica, or on a former primary: the next run begins on the primary.
  if (error.kind === "readOnly") return !call.readOnly;
  return error.code === "CONFLICT" || error.code === "UNAVAILABLE";
}

async function begin(
  scope: SessionScope,
  call: TransactionCall,
  deadlineAt: number,
  pinnedConnection: PinnedConnection,
): Promise<OpenTransaction> {
  const { client } = scope;
  const [first, ...more] = beginTexts(client.dialect, call);
  const statement: Call = {
    text: first,
    params: [],
    pinnedConnection,
    isControl: true,
    // BEGIN itself can be repeated. Its intent selects the endpoint for all statements that follow.
    intent: call.readOnly ? "read" : "write",
    idempotent: true,
    timeoutMs: Math.max(0, deadlineAt - client.runtime.clock.now()),
    signal: call.signal,
    preference: call.preference,
    bookmark: call.bookmark,
  };
  const describe = (): TracedCall => statementOf(client, first);
  await traced(client, describe, call.trace, (trace) => query(scope, { ...statement, trace }));
  const open = new OpenTransaction(scope, pinnedConnection, call, deadlineAt);
  for (const text of more) await open.begin(text);
  return open;
}

/**
 * Whether the transaction has to begin again, on another connection or endpoint. PostgreSQL accepts a BEGIN also where it
 * will refuse all writes, and after the caller's function has run it is too late to change the endpoint. A probe shows
 * whether only this session is read-only, or the whole server: then the call waits for another primary.
 */
export async function isBegunOnReadOnly(
  scope: SessionScope,
  call: Pick<TransactionCall, "readOnly" | "signal">,
  { endpoint, lease }: PinnedConnection,
  leftMs: number,
): Promise<boolean> {
  const { client } = scope;
  if (call.readOnly || endpoint === undefined || lease === undefined) return false;
  if (lease.connection.onlyReads !== true) {
    lease.onlyReads = false;
    return false;
  }
  const asked = takesWritesOnNewSession(scope, endpoint);
  if ((await wait(scope, call.signal, leftMs, asked)) === "done" && await asked) return true;
  const isOld = endpoint.refusesWritesSince !== undefined && !isRefusing(client, endpoint);
  if (lease.onlyReads || isOld || !isFailoverExpected(client)) return false;
  const isJoined = scope.pending.probes.has(endpoint);
  // A probe that was already running may have asked before the server became read-only.
  const probed = probe(scope, endpoint)
    .then((found) => isJoined && !isRefusing(client, endpoint) ? probe(scope, endpoint) : found);
  const askedAt = client.runtime.clock.now();
  await wait(scope, call.signal, leftMs, probed);
  if (endpoint.member.role !== "primary") return true;
  if (!isRefusing(client, endpoint)) {
    lease.onlyReads = endpoint.shared.probedAt > askedAt;
    return false;
  }
  beginPrimarySearch(client, endpoint);
  return client.waitQueue.buffer.phase === "buffering";
}

/** Runs the transaction once. */
export async function runOnce<T>(
  scope: SessionScope,
  call: TransactionCall,
  deadlineAt: number,
  work: (open: OpenTransaction) => Promise<T>,
): Promise<T> {
  const { client } = scope;
  const pinned: PinnedConnection = { endpoint: undefined, lease: undefined, tainted: false };
  const remainingMs = (): number => Math.max(0, deadlineAt - client.runtime.clock.now());
  let open = await begin(scope, call, deadlineAt, pinned);
  if (await isBegunOnReadOnly(scope, call, pinned, remainingMs())) {
    await open.rollback();
    open = await begin(scope, call, deadlineAt, pinned);
  }
  const working = open.complete(work);
  const how = await wait(scope, call.signal, remainingMs(), working);
  // The caller's function cannot be stopped, but its connection can be closed.
  if (how !== "done") throw open.giveUp(how);
  let value: T;
  try {
    value = await working;
  } catch (error) {
    await open.rollback();
    throw error;
  }
  await open.commit();
  return value;
}

/** The statements that begin a transaction, in order, on one connection. */
export function beginTexts(
  dialect: Dialect,
  { isolation, readOnly, deferrable }: TransactionTerms,
): readonly [string, ...string[]] {
  const access = readOnly ? " read only" : "";
  if (dialect === "postgres") {
    const level = isolation === undefined ? "" : ` isolation level ${isolation}`;
    return [`begin${level}${access}${deferrable ? " deferrable" : ""}`];
  }
  const begin = `start transaction${access}`;
  if (isolation === undefined) return [begin];
  // MySQL takes the isolation level before the transaction. Vitess keeps it for the session, so that is closed afterwards.
  return [`set transaction isolation level ${isolation}`, begin];
}
