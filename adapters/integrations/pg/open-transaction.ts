/**
 * Keeps one caller's statements out of a transaction that another caller of the pool has left open. A pool with `max: 1`
 * is exempt: it has one session, and programs use it like a single client.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import { controlOf, transactionCommand } from "../../../src/statement/transaction-control.ts";
import { nextTick } from "./platform.ts";

/** Quick filters, so that few texts are read for this. */
const MAY_CONTROL = /\b(?:begin|start|chain|commit|end)\b/i;
const MAY_BE_SCRIPT = /;\s*\S/;

const SPANS_CALLS =
  "pool.query() cannot leave a transaction open or commit an earlier one, because its connection serves other callers " +
  "in between. Nothing was sent. " +
  "Send the transaction on one client of pool.connect(), or give the pool max: 1 if it has only one caller. " +
  'With drizzle-orm/neon-serverless, use the Pool of "holdfast/compat/neon-serverless"';

interface PoolLike {
  readonly options: { readonly max?: number | undefined };
}

export function hasOneClient({ options }: PoolLike): boolean {
  return Number(options.max) === 1;
}

/** Whether `pool.query()` has to refuse its first argument, which is a text or an object with one. `planOf` saves reading it again. */
export function spansCalls(
  pool: PoolLike,
  query: unknown,
  planOf?: (text: string) => Plan | undefined,
): boolean {
  const text = typeof query === "string" ? query : (query as { text?: unknown } | undefined)?.text;
  if (typeof text !== "string" || !MAY_CONTROL.test(text) || hasOneClient(pool)) return false;
  if (!MAY_BE_SCRIPT.test(text) && transactionCommand(text, "postgres") === undefined) return false;
  const plan = planOf?.(text);
  const control = plan ? plan.control : controlOf(text, "postgres");
  // The transaction of a released client is rolled back, so such a commit would only seem to succeed.
  return control?.leavesOpen === true || control?.commands[0] === "commit";
}

/** Fails the `query()` that has these arguments, by its callback or its promise. */
export function refuseQuery(
  [, second, third]: readonly unknown[],
  error: Error = new UsageError(SPANS_CALLS),
): Promise<never> | undefined {
  const callback = typeof second === "function" ? second : third;
  if (typeof callback !== "function") return Promise.reject(error);
  nextTick(callback as (error: Error) => void, error);
  return undefined;
}

/**
 * An entry for the queue of a client that is checked out while its last caller's statements still run. It stands between
 * the two callers' statements, and rolls back if a transaction is open when its turn comes.
 */
export class RollbackIfOpen {
  submit(connection: { rollBackIfOpen(): void }): void {
    connection.rollBackIfOpen();
  }

  /** A rollback fails only with its connection, and the client reports that. */
  handleError(): void {}

  handleCommandComplete(): void {}

  handleReadyForQuery(): void {}
}
