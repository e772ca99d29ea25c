/**
 * A session's stream or COPY: on a connection that is reserved for it, in a transaction of its own. So it stays on one server
 * behind a pooler, and keeps nothing unless it comes to its end.
 *
 * A plain read is first sent in one request with its BEGIN and COMMIT. The server skips that COMMIT if the read has
 * written, as it may through a view, so a `break` or an error still undoes that.
 *
 * @module
 */

import { wait } from "../async/wait.ts";
import { deposit, withdraw } from "../call/rules/retry-budget.ts";
import { delayBefore } from "../call/rules/retry-delay.ts";
import { type HoldfastError, isHoldfastError, UsageError } from "../errors.ts";
import { reportGivenUp } from "../health/record-attempt.ts";
import { type Reservation, reserve } from "../transactions/reservation.ts";
import { transferLost } from "../transactions/reserve-loss.ts";
import { tellRerun } from "../transactions/retry-transaction.ts";
import {
  isPlainRead,
  refuseConnector,
  type RunInside,
  type SessionHost,
  type TransferCall,
} from "./host.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { lastingCause } from "../outcomes/lasting.ts";
import { type Break, refuseAfterCrashes } from "../call/retry/crashes.ts";

/** The kinds of failure that another attempt may not meet. */
const TRANSIENT = /^(?:unavailable|disconnected|overloaded|conflict)$/;

/** Resolves to `undefined` if it was stopped. */
export async function runOnOwnConnection<T>(
  host: SessionHost,
  call: TransferCall<T>,
): Promise<T | undefined> {
  const { plan, activity, options: { intent, bulk, readPreference, timeoutMs: givenMs } } = call;
  const { client } = host.owner;
  const { runtime: { clock, random }, settings: { execution: { retry, timeout } } } = client;
  refuseStatement(plan);
  const timeoutMs = givenMs ?? (bulk === true ? timeout.bulkMs : undefined);
  const controller = new AbortController();
  const { signal } = controller;
  const cancel = (): void => controller.abort();
  let readOnly = (intent ?? plan.classification.intent) === "read";
  let delayMs = 0;
  let isFirst = true;
  const breaks: Break[] = [];
  activity.onStop.add(() => {
    if (activity.reason) cancel();
  });
  deposit(client.budget, clock.now());
  for (let attempt = 1; !activity.isStopped;) {
    activity.onStop.add(cancel);
    const terms = await host.terms({
      readOnly,
      signal,
      idleTimeoutMs: 0,
      ...(timeoutMs !== undefined && { timeoutMs }),
      ...(readOnly && readPreference !== undefined && { readPreference }),
    });
    const giveUp = (error: Error): Error => {
      reportGivenUp(client, error, attempt);
      return Object.assign(error, { attempts: attempt });
    };
    const scope = host.owner.current();
    const mayStartAgain = (): boolean => !activity.hasBegun && attempt < retry.maxAttempts;
    const reservation = await reserve(scope, {
      ...terms,
      breaks,
      onPrimary: !readOnly,
      writes: !readOnly,
      mayStartAgain,
    });
    const isOne = reservation.isForOneRead = isFirst && mayGoAsOne(reservation, call);
    isFirst = false;
    try {
      return await runInTransaction(reservation, call, cancel);
    } catch (error) {
      if (!isHoldfastError(error) || activity.isStopped) throw error;
      // As with a query: what a replica refuses as a write goes to the primary.
      const isWrite = readOnly && error.kind === "readOnly";
      // As a BEGIN that finds its connection dead, this counts as no attempt.
      const isFree = isOne && reservation.isLost && error.code === "UNAVAILABLE";
      const mayRetry = !activity.hasBegun && error.executed === "no" &&
        (isFree || isWrite ||
          isTransient(error) && attempt < retry.maxAttempts &&
            withdraw(client.budget, clock.now()));
      if (!mayRetry) throw giveUp(withIdleFailure(error, reservation));
      const deadlineAt = clock.now() + terms.timeoutMs;
      await refuseAfterCrashes(scope, { breaks, signal, deadlineAt }, () => giveUp(error));
      if (isFree) continue;
      if (isWrite) readOnly = false;
      delayMs = isWrite ? 0 : delayBefore(retry, attempt, delayMs, random);
      tellRerun(client, error, attempt, delayMs);
      attempt++;
    } finally {
      await reservation.release(false);
    }
    await wait(scope, signal, delayMs);
  }
  return undefined;
}

/** Throws for a statement whose session state would be lost with its connection. */
function refuseStatement(plan: Plan): void {
  if (plan.refusal !== undefined) throw new UsageError(plan.refusal);
}

/**
 * Whether the read may be sent as one request. Of the proxies only PgBouncer is known to pass that on as it is. There a
 * bookmark is checked with the statement, which is too late for its rows, and settings may need a transaction.
 */
function mayGoAsOne(
  { endpoint, connection, terms }: Reservation,
  { whole, plan, options }: TransferCall<unknown>,
): boolean {
  if (!whole || !isPlainRead(plan, options) || plan.classification.leavesState) return false;
  if (endpoint?.connector.streams !== true || !connection) return false;
  return connection.isPooled !== true ||
    connection.holdsSession === true && !terms.bookmark && !terms.settings;
}

/** One attempt: BEGIN, the transfer, and COMMIT unless it was stopped. */
async function runInTransaction<T>(
  reservation: Reservation,
  { plan, options, activity, work, whole }: TransferCall<T>,
  cancel: () => void,
): Promise<T | undefined> {
  refuseConnector(reservation.client, plan, reservation.endpointId);
  reservation.isForOneTransaction = true;
  // A loop that is left costs the connection only while a statement runs: `cancel` is the way to stop the server then.
  const run: RunInside = (statement) => {
    activity.onStop.add(cancel);
    return reservation.run(statement).finally(() => activity.onStop.delete(cancel));
  };
  let value: T | undefined;
  if (reservation.isForOneRead && whole) {
    await run(whole.statement);
    if (reservation.transactionState === "idle") return undefined;
    // It has written, and a write is committed only if the loop comes to its end.
    await whole.sink.drained();
  } else {
    await reservation.run({ text: "begin", params: [], mayDefer: true });
    value = await work(run);
  }
  if (activity.isStopped) return undefined;
  const isRead = !reservation.isForOneRead && isPlainRead(plan, options);
  try {
    await reservation.run({ text: "commit", params: [] });
  } catch (error) {
    // All rows of the read have come.
    if (!(reservation.isLost && isRead)) throw error;
  }
  // A signal that fires from now on must not report a write as undone.
  if (!isRead) activity.end();
  return value;
}

function isTransient(error: HoldfastError): boolean {
  return TRANSIENT.test(error.kind ?? "") && lastingCause(error) === undefined;
}

/** If the connection was lost between two statements, the error names the connector's reason. */
function withIdleFailure(error: HoldfastError, { idleFailure }: Reservation): Error {
  const wasIdle = idleFailure !== undefined && error.code === "UNAVAILABLE";
  return wasIdle ? transferLost(error, idleFailure) : error;
}
