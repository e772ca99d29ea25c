/**
 * PostgreSQL's SQLSTATEs → outcomes, in three tables (`postgres.ts` chooses one).
 *
 * The codes are from PostgreSQL's appendix A, "Error codes"; what each means for a client was measured. A code
 * is looked up as a whole, then by its class (the first two characters), then under `""`.
 *
 * @module
 */

import { lazy } from "../model/lazy.ts";
import type { Outcome } from "../model/outcome.ts";
import { byWord } from "../statement/word-table.ts";
import {
  CANCELLED,
  CONFLICT,
  DISCONNECTED,
  MISCONFIGURED,
  outcome,
  OVER_QUOTA,
  OVERLOADED,
  READ_ONLY,
  STATEMENT,
  UNAVAILABLE,
} from "./outcome.ts";

/** Code, class or `""` → outcome. */
export type CodeTable = ReadonlyMap<string, Outcome>;

/** The outcome of a code: by the whole code, by its class, or the table's default. */
export function lookUp(table: CodeTable, code: string): Outcome {
  return table.get(code) ?? table.get(code.slice(0, 2)) ?? table.get("") ?? STATEMENT;
}

/**
 * These codes end a session. If the session stays open, they come from a foreign server, because dblink and
 * postgres_fdw pass its code on. They say nothing about this endpoint, and the remote part of the work may be
 * committed.
 */
const FOREIGN: Outcome = outcome("unavailable", "statement", "unknown");

/** Errors during login: no statement was sent, so none ran. */
export const loginErrors: () => CodeTable = lazy(() =>
  byWord<Outcome>([
    // Starting up, shutting down, in recovery, and every error of a proxy about the server behind it.
    ["", UNAVAILABLE],
    ["53", OVERLOADED],
    // "configuration limit exceeded", which PostgreSQL itself never says at a login.
    ["53400", OVER_QUOTA],
    // Wrong password, no such role, refused by pg_hba, no such database.
    ["28 3D", MISCONFIGURED],
    // "permission denied for database", an unknown or wrong setting among the startup parameters.
    ["42 22 0A", MISCONFIGURED],
    // "database is not currently accepting connections": datallowconn is off.
    ["55000 57P04", MISCONFIGURED],
    // A replica may refuse what a connector runs right after the login.
    ["25006", READ_ONLY],
  ])
);

/**
 * FATAL and PANIC: the session is closed. Except for the codes below, the statement may have run. That includes
 * codes that only a login can get (57P03, 53300, 28P01), because a driver that reconnects by itself reports
 * them for a statement that it had sent before.
 */
export const fatalErrors: () => CodeTable = lazy(() =>
  byWord<Outcome>([
    ["", DISCONNECTED],
    ["53", outcome("overloaded", "endpoint", "unknown")],
    ["28 3D", outcome("misconfigured", "endpoint", "unknown")],
    ["57P03", outcome("unavailable", "endpoint", "unknown")],
    // Only a standby drops a database under a session that uses it, and a standby executes nothing.
    ["57P04", MISCONFIGURED],
    // "terminating connection due to conflict with recovery": likewise only on a standby.
    ["40001", CONFLICT],
    // idle_in_transaction_session_timeout, transaction_timeout: the transaction is rolled back.
    ["25P03 25P04", CANCELLED],
    // idle_session_timeout: the connection was idle for too long, and the statement reached a closed session.
    ["57P05", outcome("disconnected", "client", "no")],
  ])
);

/** ERROR: the statement is rolled back, and the session stays open. */
export const statementErrors: () => CodeTable = lazy(() =>
  byWord<Outcome>([
    // All other codes (0A, 21, 22, 23, 25, 2x, 3x, 42, 44, 54, 55, P0, HV, XX): the statement itself is wrong.
    ["", STATEMENT],

    // Connection exceptions.
    ["08", FOREIGN],
    // A Bind whose parameters do not fit the prepared statement: the client's mistake, not the network's.
    ["08P01", STATEMENT],

    ["25006", READ_ONLY],

    // 40001, 40P01: rolled back to let another transaction through, or to let recovery go on.
    ["40", CONFLICT],
    // A deferred constraint is violated, and would be violated again.
    ["40002", STATEMENT],
    ["40003", outcome("conflict", "statement", "unknown")],
    // NOWAIT or lock_timeout.
    ["55P03", CONFLICT],
    // Snapshot too old.
    ["72", CONFLICT],

    // Out of disk, memory or locks: perhaps because of this statement alone. The session stays open.
    ["53", outcome("overloaded", "statement", "no")],
    ["53300", OVERLOADED],
    // A limit set on purpose (temp_file_limit), which this statement exceeds.
    ["53400", STATEMENT],

    // statement_timeout, pg_cancel_backend.
    ["57014", CANCELLED],
    ["57", FOREIGN],

    // An I/O error of the server's machine.
    ["58", UNAVAILABLE],
    // A file that the statement names, or an extension's library, is missing or exists already.
    ["58P01 58P02", STATEMENT],

    // Data corruption: another replica may be intact, but one damaged page must not take the endpoint out.
    ["XX001 XX002", outcome("unavailable", "statement", "no")],
  ])
);
