/**
 * Selects the holdfast session in which an ORM or query builder runs its statements.
 *
 * @module
 */

import { type Holdfast, type Session, UsageError } from "../../../mod.ts";

/** The longest delay that `setTimeout` accepts, almost 25 days. */
export const MAX_TIMEOUT_MS = 2_147_483_647;

/** The timeout of a call for which other drivers have none. That of a session is the application's own. */
export function timeoutOf(session: Session): number {
  return session["~defaults"].timeoutMs ?? MAX_TIMEOUT_MS;
}

/** Other drivers pass a duration to `setTimeout`, which also takes a text or a fraction. */
export function toMs(value: unknown): number {
  return Math.min(Math.max(Math.ceil(Number(value)) || 0, 0), MAX_TIMEOUT_MS);
}

/**
 * Throws a `UsageError` unless `db` is a holdfast client or session. Other drivers accept a URL, options or a `pg` pool
 * in this position, so passing one is a likely mistake.
 */
export function assertClientOrSession(db: unknown): void {
  if (typeof db === "object" && db !== null && "reserve" in db && "transaction" in db) return;
  if (isTransactionOrReserved(db)) {
    throw new UsageError(
      "Expected a holdfast client, not a transaction or a reserved connection. Pass the client, and use the ORM's " +
        "transaction: drizzle(db).transaction(async (tx) => …) or kysely.transaction().execute(async (tx) => …)",
    );
  }
  throw new UsageError(
    "Expected a holdfast client, not a URL, options or a pool: " +
      'connect(url) of "holdfast/postgres" creates one',
  );
}

/** Whether it is the `tx` of `db.transaction()`, or a connection of `db.reserve()`. */
export function isTransactionOrReserved(given: unknown): boolean {
  return typeof given === "object" && given !== null && "~statementOwner" in given &&
    !("reserve" in given);
}

/**
 * Returns the session for the next statement: `db` itself if it is a session, otherwise the client's current session.
 * If there is no current session, all ORMs of the client share a default session.
 */
export function sessionOf(db: Holdfast | Session): Session {
  assertClientOrSession(db);
  return isClient(db) ? db["~sessionOfTools"] : db;
}

export function isClient(db: Holdfast | Session): db is Holdfast {
  return "~sessionOfTools" in db;
}
