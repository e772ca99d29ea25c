/**
 * Awaits the promises in a list that the function of a transaction has returned.
 *
 * @module
 */

/** How deep lists inside the list are searched. Data may be circular (our choice). */
const MAX_DEPTH = 4;

/** For the error of a transaction whose deadline passes while a list is awaited. */
export const PENDING_LIST: string =
  "A promise in the list that its function returned was still pending. If that promise waits for the commit, " +
  "return it in an object: return { promise }";

/**
 * The promises of a list, and of the statements in it that `start` knows. Other thenables are left alone: the query of an
 * ORM runs each time that it is awaited.
 */
export function startAll(
  list: readonly unknown[],
  start: (one: unknown) => Promise<unknown> | undefined,
  started: Promise<unknown>[] = [],
  depth = 1,
): Promise<unknown>[] {
  for (const one of list) {
    const promise = one instanceof Promise ? one : start(one);
    if (promise) started.push(promise);
    else if (Array.isArray(one) && depth < MAX_DEPTH) void startAll(one, start, started, depth + 1);
  }
  return started;
}

/** Rejects with the first error, but only when all have ended: a statement after the rollback to a savepoint would be committed. */
export async function allSucceed(started: readonly Promise<unknown>[]): Promise<void> {
  const errors: unknown[] = [];
  await Promise.all(started.map((one) => one.catch((error: unknown) => errors.push(error))));
  if (errors.length > 0) throw errors[0];
}
