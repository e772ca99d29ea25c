/**
 * The errors by which a server or a pooler says that it is starting or shutting down.
 *
 * @module
 */

import type { ReportedErrorFields } from "../model/error.ts";

/** PostgreSQL: `admin_shutdown`, `crash_shutdown` and `cannot_connect_now`. MySQL: `ER_SERVER_SHUTDOWN`. */
const CODES = /^(?:57P0[123]|1053)$/;
/** A pooler has one code for its own shutdown, and for the server's refusal that it passes on. */
const POOLER_WORDS = /\b(?:server|pooler is) shutting down|the database system is /;

/** Whether the error shows a database that is expected back. A network error has no `sqlState`. */
export function showsRestart(message: string, { sqlState }: ReportedErrorFields): boolean {
  return sqlState !== undefined && (CODES.test(sqlState) || POOLER_WORDS.test(message));
}
