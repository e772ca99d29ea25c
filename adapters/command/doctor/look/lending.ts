/**
 * In which mode a pooler lends the server's sessions. None tells it; what its clients see does.
 *
 * @module
 */

import { type Connection, Failure } from "../../../../mod.ts";
import type { PoolMode } from "../facts.ts";
import type { AskOne } from "./questions.ts";

/** How often both clients ask: others may take the session in between. */
const ROUNDS = 5;
const PID = "select pg_backend_pid()";

/**
 * Two clients that ask by turns: where a session is lent for one transaction at a time, both get the one that was given
 * back last, or one of them gets several. Nothing is left on a session for it.
 */
export async function lendingOf(
  [own, other]: readonly [AskOne, AskOne],
  guest: Connection,
): Promise<PoolMode> {
  if (await refusesTransactions(other)) return "statement";
  const [ownPid, otherPid] = [await own(PID), await other(PID)];
  if (ownPid === otherPid) return "transaction";
  for (let round = 1; round < ROUNDS && guest.usable; round++) {
    if (await own(PID) !== ownPid || await other(PID) !== otherPid) return "transaction";
  }
  return "session";
}

/** PgBouncer's words; it hangs up then. */
async function refusesTransactions(ask: AskOne): Promise<boolean> {
  try {
    await ask("begin");
    await ask("rollback");
    return false;
  } catch (error) {
    if (error instanceof Failure && /statement pooling/.test(error.message)) return true;
    throw error;
  }
}
