/**
 * The advisory locks that a call or a transaction took for its session end before its caller goes on. The server
 * would release them only some time after the close, and the caller's next call could still find them held.
 *
 * @module
 */

import { knownLending } from "../health/detect-pooler.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Connection } from "../ports/connector.ts";
import type { CallScope, Operation } from "./state.ts";
import { boundOf, succeeds } from "../async/wait.ts";
import type { Dialect } from "../model/statement.ts";
import { RAW, sendText } from "../pool/send.ts";
import { UNLOCK_ALL } from "../model/session-settings.ts";

const UNLOCK: Readonly<Record<Dialect, string>> = {
  postgres: UNLOCK_ALL,
  mysql: "select release_all_locks()",
};

/** Whether a text that leaves session state names a function that takes such a lock. */
export function namesLock(text: string): boolean {
  return /advisory_lock|get_lock/i.test(text);
}

/** Whether the call may take such a lock on a connection that it has for itself alone. */
export function mayLock({ statement, pinnedConnection }: Operation): boolean {
  return statement.classification.leavesState && !pinnedConnection &&
    namesLock(statement.text);
}

/**
 * Does nothing where the next statement may reach another session, as behind a pooler. Never rejects: if it fails, the
 * locks end with the connection.
 */
export async function endLocks(
  scope: CallScope,
  endpoint: HealthEndpoint,
  connection: Connection,
): Promise<void> {
  if (knownLending(endpoint, connection) !== "kept") return;
  const { client } = scope;
  const bound = boundOf(scope, client.settings.probe.timeoutMs);
  const run = async (text: string): Promise<boolean> =>
    connection.usable && await succeeds(() => sendText(connection, text, RAW), bound);
  // A script that failed after its BEGIN has left a transaction in which nothing else runs.
  if (connection.transactionState === "failed" && !(await run("rollback"))) return;
  await run(UNLOCK[client.dialect]);
}
