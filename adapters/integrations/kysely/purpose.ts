/**
 * Whether Kysely has taken a connection for one statement, or for `db.connection().execute()`. Its `Driver` interface has
 * no word for that. But `connection()` makes frozen options of its own, while a single statement passes none, or those
 * with which it then runs.
 *
 * @module
 */

import { ConnectionBuilder } from "kysely";
import { lazy } from "../../../src/model/lazy.ts";

/** `unknown`: the installed Kysely passes no options, as 0.28 does. */
export type Purpose = "statement" | "connection" | "unknown";

/**
 * @param acquired the options of `acquireConnection`
 * @param executed the options of the first `executeQuery`
 */
export function purposeOf(acquired: object | undefined, executed: object | undefined): Purpose {
  if (!installed().marksConnections) return "unknown";
  return isMark(acquired) && acquired !== executed ? "connection" : "statement";
}

function isMark(options: object | undefined): boolean {
  return options !== undefined && Object.isFrozen(options);
}

/** Tries it on the installed Kysely, so that a release which changes this loses no `connection()`. */
const installed = /* @__PURE__ */ lazy((): { readonly marksConnections: boolean } => {
  let isMarked = false;
  const provideConnection = (_consumer: unknown, options?: object): Promise<void> => {
    isMarked = isMark(options);
    return Promise.resolve();
  };
  // Nothing else of the builder's properties is read before it has a connection.
  const builder = new ConnectionBuilder({ executor: { provideConnection } } as never);
  builder.execute(() => Promise.resolve()).catch(() => {});
  return { marksConnections: isMarked };
});
