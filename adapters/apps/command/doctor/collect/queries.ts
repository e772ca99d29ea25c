/**
 * Runs the queries of `doctor`, each with a timeout.
 *
 * @module
 */

import { type Connection, Failure } from "../../../../../mod.ts";
import { type Bound, withTimeout } from "../../../../../src/async/wait.ts";
import { createWebClock } from "../../../../shared/runtimes/web-clock.ts";

/** The timeout of each query. */
export const QUERY_TIMEOUT_MS = 3_000;

/** Runs a query, and resolves to the first column of its first row. */
export type ScalarQuery = (text: string) => Promise<unknown>;

export function scalarQueryOn(connection: Connection): ScalarQuery {
  return async (text) => {
    const { rows: [row] } = await awaitOrDestroy(
      connection,
      connection.run(text, [], { prepare: false }),
    );
    return Object.values(row ?? {})[0];
  };
}

/** Awaits an operation on the connection, and destroys the connection if the operation times out. */
export function awaitOrDestroy<T>(connection: Connection, work: Promise<T>): Promise<T> {
  return withTimeout(work, queryBound(), () => {
    connection.destroy();
    const message = `no response within ${QUERY_TIMEOUT_MS / 1_000} s`;
    return new Failure({ origin: "network", phase: "sent", message, connection: "broken" });
  });
}

export function queryBound(): Bound {
  return { clock: createWebClock(), limitMs: QUERY_TIMEOUT_MS, cancels: new Set() };
}

/**
 * Resolves to `undefined` if the query fails but the connection stays usable: the role lacks a privilege, or a
 * PostgreSQL-compatible server does not support the query.
 */
export async function ifSupported<T>(result: Promise<T>): Promise<T | undefined> {
  try {
    return await result;
  } catch (error) {
    if (error instanceof Failure && error.connection === "usable") return undefined;
    throw error;
  }
}

export function toFailure(error: unknown): Failure {
  if (error instanceof Failure) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new Failure({ origin: "client", phase: "sent", message, connection: "broken" });
}
