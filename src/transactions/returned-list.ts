/**
 * The function of a transaction or a savepoint may return a list of statements, as in postgres.js and Neon's driver. The
 * list is awaited as a part of the function, so that it is committed whole or not at all.
 *
 * @module
 */

import { allSucceed, startAll } from "../async/promise-list.ts";
import { UsageError } from "../errors.ts";
import { foreignSqlOf, hasMethod } from "../model/values/parameter-rule.ts";
import { isLazy, isSqlFragment } from "../statement/tag/fragment.ts";

/** Counts the lists that a transaction awaits. */
export interface AwaitedLists {
  awaitedLists: number;
}

/**
 * Runs `work`, and awaits the statements of a list that it returns, until the transaction's deadline. A list that is
 * returned at once resolves to their results. That of an async function stays as it is, as its type says.
 *
 * It must stay async, so that the statements of a `work` that throws at once start before its savepoint ends.
 */
export async function runAwaitingList<Transaction, T>(
  work: (tx: Transaction) => T | Promise<T>,
  tx: Transaction,
  open: AwaitedLists,
): Promise<T> {
  const returned = work(tx);
  const value = Array.isArray(returned)
    ? returned
    : await (isLazy(returned) ? returned.startIn(tx) as Promise<T> : returned);
  if (!Array.isArray(value)) return value;
  const started = startAll(value, (one) => isLazy(one) ? one.startIn(tx) : undefined);
  if (started.length > 0) {
    open.awaitedLists++;
    await allSucceed(started).finally(() => open.awaitedLists--);
  }
  if (value !== returned) return value;
  if (value.some(isUnsent)) throw new UsageError(UNSENT);
  return await Promise.all(value.map((one: unknown) => isLazy(one) ? one.startIn(tx) : one)) as T;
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
