/**
 * Selects the holdfast session in which an ORM or query builder runs its statements.
 *
 * @module
 */

import { type Holdfast, type Session, UsageError } from "../../../mod.ts";

/** The longest delay that `setTimeout` accepts, almost 25 days. */
export const MAX_TIMEOUT_MS = 2_147_483_647;

/**
 * Throws a `UsageError` unless `db` is a holdfast client or session. Other drivers accept a URL, options or a `pg` pool
 * in this position, so passing one is a likely mistake.
 */
export function assertClientOrSession(db: unknown): void {
  if (typeof db === "object" && db !== null && "reserve" in db && "transaction" in db) return;
  throw new UsageError(
    "Expected a holdfast client, not a URL, options or a pool: " +
      'connect(url) of "holdfast/postgres" creates one',
  );
}

/**
 * Returns the session for the next statement: `db` itself if it is a session, otherwise the client's current session.
 * If there is no current session, all ORMs of the client share a default session.
 */
export function sessionOf(db: Holdfast | Session): Session {
  assertClientOrSession(db);
  return "session" in db ? db.sessionOfTools : db;
}
