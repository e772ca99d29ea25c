/**
 * Infers a pooler's mode from its behaviour, because poolers do not report the mode to ordinary clients.
 *
 * @module
 */

import { type Connection, Failure } from "../../../../../mod.ts";
import type { PoolMode } from "../facts.ts";
import { type ScalarQuery, scalarQueryOn } from "./queries.ts";

/**
 * How many times the backend PIDs are compared before session mode is assumed. One comparison is not enough, because
 * other clients of the pooler may take a server connection between two queries.
 */
const ROUNDS = 5;
const PID = "select pg_backend_pid()";

/**
 * Queries the backend PID on two connections in turn. In transaction mode, either both get the same backend (the most
 * recently released), or a connection's backend changes. The test leaves no session state behind.
 */
export async function detectPoolMode(own: ScalarQuery, second: Connection): Promise<PoolMode> {
  const other = scalarQueryOn(second);
  if (await refusesTransactions(other)) return "statement";
  const [ownPid, otherPid] = [await own(PID), await other(PID)];
  if (ownPid === otherPid) return "transaction";
  for (let round = 1; round < ROUNDS && second.usable; round++) {
    if (await own(PID) !== ownPid || await other(PID) !== otherPid) return "transaction";
  }
  return "session";
}

/** Detects statement mode by PgBouncer's error message for `BEGIN`. PgBouncer then closes the connection. */
async function refusesTransactions(query: ScalarQuery): Promise<boolean> {
  try {
    await query("begin");
    await query("rollback");
    return false;
  } catch (error) {
    if (error instanceof Failure && /statement pooling/.test(error.message)) return true;
    throw error;
  }
}
