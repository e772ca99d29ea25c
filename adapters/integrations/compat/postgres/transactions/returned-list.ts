/**
 * A list that the function of `sql.begin()` or `sql.savepoint()` returns is committed whole or not at all. postgres.js
 * does not await that of an async function, and rolls back at a list's first error while the rest goes on.
 *
 * @module
 */

import { DeadlineError, type ReservedConnection, type Transaction } from "../../../../../mod.ts";
import { wait } from "../../../../../src/async/wait.ts";
import { allSucceed, PENDING_LIST, startAll } from "../../../../../src/async/promise-list.ts";
import { Pending } from "../statements/pending.ts";

type Runner = Transaction | ReservedConnection;

/** Resolves to the function's result: for a list that it returns at once, to the results of that list. */
export async function resultOfWork(returned: unknown, on: Runner): Promise<unknown> {
  // Any thenable in such a list runs, and only once.
  const list = Array.isArray(returned) ? returned.map((one) => Promise.resolve(one)) : undefined;
  const value: unknown = list ?? await returned;
  if (!Array.isArray(value)) return value;
  const all = list ? [...list, ...(returned as unknown[]).filter(Array.isArray)] : value;
  const started = startAll(all, (one) => one instanceof Pending ? Promise.resolve(one) : undefined);
  if (started.length === 0) return value;
  const ended = allSucceed(started);
  if (!list) await unlessIdle(ended, on);
  await ended;
  return list ? await Promise.all(list) : value;
}

/**
 * Rejects if no statement runs for the client's transaction timeout. The tag's transactions have no timeout, and a promise
 * in the list of an async function may be waiting for the commit.
 */
async function unlessIdle(ended: Promise<unknown>, on: Runner): Promise<void> {
  const host = on["~transferHost"];
  if (host.kind === "session") return;
  const { owner } = host, limitMs = owner.client.settings.execution.timeout.transactionMs;
  ended.catch(() => {});
  let turn: Promise<unknown> | undefined;
  while (turn !== owner.lastTurn) {
    turn = owner.lastTurn;
    await turn;
    if (await wait(owner.scope, undefined, limitMs, ended) !== "late") return;
  }
  throw new DeadlineError(
    `No statement ran in the transaction for ${limitMs} ms, so it was rolled back. ${PENDING_LIST}`,
    limitMs,
    { endpoint: owner.endpointId },
  );
}
