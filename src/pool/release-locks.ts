/**
 * Releases the advisory locks of a session whose connection is about to be closed. The server would release them only
 * some time after the close, and the caller's next call could still find them held.
 *
 * @module
 */

import { type Bound, withTimeout } from "../async/wait.ts";
import type { Dialect } from "../model/statement.ts";
import type { Connection } from "../ports/connector.ts";
import { noResponse } from "./pool-failure.ts";
import { RAW, sendText } from "../ports/send.ts";

const UNLOCK: Readonly<Record<Dialect, string>> = {
  postgres: "select pg_catalog.pg_advisory_unlock_all()",
  mysql: "select release_all_locks()",
};

/** Whether a text that leaves session state names a function that takes such a lock. */
export function namesLock(text: string): boolean {
  return /advisory_lock|get_lock/i.test(text);
}

/** Never rejects: if it fails, the locks end with the connection. */
export async function releaseLocks(
  connection: Connection,
  dialect: Dialect,
  bound: Bound,
): Promise<void> {
  const run = (text: string): Promise<unknown> =>
    withTimeout(sendText(connection, text, RAW), bound, () => {
      return noResponse("The locks were not released in time");
    });
  try {
    // A script that failed after its BEGIN has left a transaction in which nothing else runs.
    if (connection.usable && connection.transactionState === "failed") await run("rollback");
    if (connection.usable) await run(UNLOCK[dialect]);
  } catch {
    // The connection is closed next.
  }
}
