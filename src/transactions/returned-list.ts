/**
 * The function of a transaction or a savepoint may return a list of statements, as in postgres.js and Neon's driver. The
 * list is awaited as a part of the function, so that it is committed whole or not at all.
 *
 * @module
 */

import { reportIfUnhandled } from "../async/unhandled-rejection.ts";
import { wait } from "../async/wait.ts";
import { UsageError } from "../errors.ts";
import { foreignSqlOf, hasMethod } from "../model/values/parameter-rule.ts";
import { isLazy, isSqlFragment } from "../statement/tag/fragment.ts";
import type { TransactionConnection } from "./transaction-connection.ts";

/** How deep lists inside the list are searched. Data may be circular (our choice). */
const MAX_DEPTH = 4;
/** How long an async function's list is awaited while no statement runs: at most that share of the timeout (our choices). */
const MAX_IDLE_MS = 1_000;
const MAX_IDLE_RATIO = 0.25;

/**
 * Runs `work`, and awaits the statements of a list that it returns. A list that is returned at once resolves to their
 * results. That of an async function stays as it is, as its type says.
 *
 * It must stay async, so that the statements of a `work` that throws at once start before its savepoint ends.
 */
export async function runAwaitingList<Transaction, T>(
  work: (tx: Transaction) => T | Promise<T>,
  tx: Transaction,
  connection: TransactionConnection,
): Promise<T> {
  const returned = work(tx);
  if (Array.isArray(returned)) {
    await allSucceed(startAll(returned, tx), (ended) => ended);
    if (returned.some(isUnsent)) throw new UsageError(UNSENT);
    return await Promise.all(
      returned.map((one: unknown) => isLazy(one) ? one.startIn(tx) : one),
    ) as T;
  }
  const value = await (isLazy(returned) ? returned.startIn(tx) as Promise<T> : returned);
  if (Array.isArray(value)) {
    const pending = await allSucceed(startAll(value, tx), (ended) => unlessIdle(ended, connection));
    if (pending.size > 0 && connection.state === "open") {
      // A lazy statement that still runs was awaited elsewhere.
      const promises = new Set<unknown>(value.flat(MAX_DEPTH - 1));
      for (const one of pending) if (promises.has(one)) reportIfUnhandled(one);
    }
  }
  return value;
}

/** Other thenables are left alone: the query of an ORM runs each time that it is awaited. */
function startAll(
  list: readonly unknown[],
  tx: unknown,
  started: Promise<unknown>[] = [],
  depth = 1,
): Promise<unknown>[] {
  for (const one of list) {
    if (one instanceof Promise) started.push(one);
    else if (isLazy(one)) started.push(one.startIn(tx));
    else if (Array.isArray(one) && depth < MAX_DEPTH) void startAll(one, tx, started, depth + 1);
  }
  return started;
}

/**
 * Resolves to the promises that are still pending after the wait. Rejects with the first error, but only after the wait: a
 * statement after the rollback to a savepoint would be committed.
 */
async function allSucceed(
  started: readonly Promise<unknown>[],
  waitFor: (ended: Promise<unknown>) => Promise<unknown>,
): Promise<ReadonlySet<Promise<unknown>>> {
  const errors: unknown[] = [], pending = new Set(started);
  if (pending.size === 0) return pending;
  await waitFor(
    Promise.all(
      started.map((one) => one.then(() => pending.delete(one), (error) => errors.push(error))),
    ),
  );
  if (errors.length > 0) throw errors[0];
  return pending;
}

/**
 * Waits until the list has `ended`, or the transaction is idle. An async function also returns a promise in a list so as
 * not to await it, and that promise may wait for the commit, as another connection's query of a locked row does.
 */
async function unlessIdle(
  ended: Promise<unknown>,
  connection: TransactionConnection,
): Promise<void> {
  const { scope, terms } = connection;
  const limitMs = Math.min(MAX_IDLE_MS, terms.timeoutMs * MAX_IDLE_RATIO);
  let turn: Promise<unknown> | undefined;
  while (turn !== connection.lastTurn) {
    turn = connection.lastTurn;
    await turn;
    // After an abort or a close, the transaction is given up.
    if (await wait(scope, terms.signal, limitMs, ended) !== "late") return;
  }
  if (scope.client.settings.warnings === false) return;
  // Also beside a logger: no event tells of this.
  scope.client.runtime.warn?.(
    `holdfast: a transaction ends without a promise in the list that its function returned: no statement ran for ${limitMs} ms. ` +
      "Return Promise.all(list) to wait for it, or return it in an object if it is to outlast the transaction",
  );
}

/** Whether it is meant as a statement, but awaiting it runs nothing. */
function isUnsent(one: unknown): boolean {
  if (typeof one !== "object" || one === null || hasMethod(one, "then")) return false;
  return isSqlFragment(one) || foreignSqlOf(one) !== undefined ||
    ("text" in one && "params" in one);
}

const UNSENT =
  "The returned list has a fragment or { text, params }, which does not run by itself, so the list was rolled back. " +
  "Write tx.query(…) for it, or pass the list without a function: db.transaction([…])";
