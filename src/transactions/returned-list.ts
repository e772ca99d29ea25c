/**
 * The function of a transaction or a savepoint may return a list of statements, as in postgres.js and Neon's driver. The
 * list is awaited as a part of the function: the server knows nothing of a statement that failed before it was sent, and
 * would commit the others.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import { foreignSqlOf, hasMethod } from "../model/values/parameter-rule.ts";
import { isLazy, isSqlFragment } from "../statement/tag/fragment.ts";

/** How deep lists inside the list are searched. Data may be circular (our choice). */
const MAX_DEPTH = 4;

/**
 * Runs `work`, and awaits the statements of a list that it returns. A list that is returned at once resolves to their
 * results. That of an async function stays as it is, as its type says.
 */
export async function runAwaitingList<Transaction, T>(
  work: (tx: Transaction) => T | Promise<T>,
  tx: Transaction,
): Promise<T> {
  const returned = work(tx);
  if (Array.isArray(returned)) {
    await allSucceed(startAll(returned, tx));
    if (returned.some(isUnsent)) throw new UsageError(UNSENT);
    return await Promise.all(returned) as T;
  }
  const value = await (isLazy(returned) ? returned.startIn(tx) as Promise<T> : returned);
  if (Array.isArray(value)) await allSucceed(startAll(value, tx));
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
    else if (Array.isArray(one) && depth < MAX_DEPTH) startAll(one, tx, started, depth + 1);
  }
  return started;
}

/** Rejects with the first error, once all have ended: a statement after the rollback to a savepoint would be committed. */
async function allSucceed(started: readonly Promise<unknown>[]): Promise<void> {
  try {
    await Promise.all(started);
  } catch (error) {
    await Promise.allSettled(started);
    throw error;
  }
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
