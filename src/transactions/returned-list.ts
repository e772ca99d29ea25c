/**
 * The function of a transaction or a savepoint may return a list of statements, as in postgres.js and
 * Neon's driver. The list is awaited as a part of the function: the server knows nothing of a statement that failed before
 * it was sent, and would commit the others.
 *
 * @module
 */

import { hasMethod } from "../model/values/parameter-rule.ts";
import { isLazy } from "../statement/tag/fragment.ts";

/** How deep lists inside the list are searched. Data may be circular (our choice). */
const MAX_DEPTH = 4;

/**
 * Runs `work`, and awaits the statements of a list that it returns. A list that is returned at once resolves to their
 * results. That of an async function stays as it is, as its type says.
 */
export async function runAwaitingList<Handle, T>(
  work: (handle: Handle) => T | Promise<T>,
  handle: Handle,
): Promise<T> {
  const returned = work(handle);
  const value: T = Array.isArray(returned) ? returned : await returned;
  if (!Array.isArray(value)) return value;
  const started: Promise<unknown>[] = [];
  startAll(value, handle, started, 1);
  try {
    if (started.length > 0) await Promise.all(started);
  } catch (error) {
    // A statement that followed the rollback to a savepoint would be committed.
    await Promise.allSettled(started);
    throw error;
  }
  const hasResults = value === returned && value.some((one) => hasMethod(one, "then"));
  return hasResults ? await Promise.all(value) as T : value;
}

/** Other thenables are left alone: the query of an ORM runs each time that it is awaited. */
function startAll(
  list: readonly unknown[],
  handle: unknown,
  started: Promise<unknown>[],
  depth: number,
): void {
  for (const one of list) {
    if (typeof one !== "object" || one === null) continue;
    if (one instanceof Promise) started.push(one);
    else if (isLazy(one)) started.push(one.startIn(handle));
    else if (Array.isArray(one) && depth < MAX_DEPTH) startAll(one, handle, started, depth + 1);
  }
}
