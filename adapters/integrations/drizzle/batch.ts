/**
 * Batches for Drizzle. Drizzle executes each query separately, so this module intercepts the queries' statements and
 * sends them together.
 *
 * @module
 */

import { isHoldfastError, type RawRow, type Result } from "../../../mod.ts";

/** The SQL text and parameters that Drizzle generated for a query. */
export interface DrizzleStatement {
  readonly text: string;
  readonly params: readonly unknown[];
}

/** Sends a statement and returns its result, with rows as arrays. */
export type SendStatement = (text: string, params: readonly unknown[]) => Promise<Result<RawRow>>;

interface PendingStatement extends DrizzleStatement {
  readonly resolve: (result: Result<RawRow>) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Starts every query with `run`, collects their statements, and sends these in one call of `sendAll`. Returns the
 * queries' results in order, or rejects with the error of the query that failed.
 */
export async function runAsBatch<Item>(
  items: readonly Item[],
  run: (item: Item, send: SendStatement) => Promise<unknown>,
  sendAll: (statements: readonly DrizzleStatement[]) => Promise<readonly Result<RawRow>[]>,
): Promise<unknown[]> {
  const submitted: (PendingStatement | undefined)[] = items.map(() => undefined);
  const outcomes: Promise<unknown>[] = [];
  // Wait until each query has submitted its statement or has settled. A hit in Drizzle's cache submits no statement.
  await Promise.all(items.map((item, i) =>
    new Promise<void>((ready) => {
      const outcome = run(item, (text, params) =>
        new Promise((resolve, reject) => {
          submitted[i] = { text, params, resolve, reject };
          ready();
        }));
      outcomes.push(outcome);
      outcome.then(() => ready(), () => ready());
    })
  ));
  const waiting = submitted.filter((pending) => pending !== undefined);
  let failedIndex: number | undefined;
  if (waiting.length > 0) {
    try {
      const results = await sendAll(waiting.map(({ text, params }) => ({ text, params })));
      for (const [i, result] of results.entries()) waiting[i]?.resolve(result);
    } catch (error) {
      const statement = isHoldfastError(error) && "statement" in error ? error.statement : 0;
      failedIndex = submitted.indexOf(waiting[typeof statement === "number" ? statement : 0]);
      for (const { reject } of waiting) reject(error);
    }
  }
  await Promise.allSettled(outcomes);
  try {
    if (failedIndex !== undefined) await outcomes[failedIndex];
  } catch (error) {
    // Drizzle has made this error around holdfast's, in a function that the application did not await.
    if (error instanceof Error && isHoldfastError(error.cause)) Error.captureStackTrace?.(error);
    throw error;
  }
  return await Promise.all(outcomes);
}
