/**
 * The errors that look like a restart to a client that the server has never answered.
 *
 * @module
 */

import type { ReportedErrorFields } from "../model/error.ts";
import type { OutcomeKind } from "../model/outcome.ts";
import type { Connector } from "../ports/connector.ts";

/** PostgreSQL: `admin_shutdown`, `crash_shutdown` and `cannot_connect_now`. MySQL: `ER_SERVER_SHUTDOWN`. */
const CODES = /^(?:57P0[123]|1053)$/;
/** A pooler has one code for its own shutdown, and for the server's refusal that it passes on. */
const POOLER_WORDS = /\b(?:server|pooler is) shutting down|the database system is /;

/**
 * The host's name is known, and it refuses the connection or does not answer. A proxy without a server closes the
 * connection, or answers with a gateway's status. Not Cloudflare's 525, 526 and 530, which are about TLS and DNS.
 */
const HOST_IS_OUT =
  /^(?:ECONNREFUSED|ETIMEDOUT|CONNECT_TIMEOUT|EHOSTUNREACH|ECONNRESET|EPIPE|CONNECTION_CLOSED|HTTP_(?:50[234]|52[0-4]))$/;

interface ReportedFailure {
  readonly kind: OutcomeKind;
  readonly message: string;
  readonly fields: ReportedErrorFields;
}

/**
 * Whether the server is expected back: it says so, or it is out and on another machine. One on this machine that is out has
 * mostly not been started.
 */
export function looksLikeRestart(
  { kind, message, fields: { sqlState, networkCode = "" } }: ReportedFailure,
  { isRemote = false }: Connector,
): boolean {
  if (sqlState === undefined) return isRemote && HOST_IS_OUT.test(networkCode);
  return CODES.test(sqlState) || POOLER_WORDS.test(message) ||
    (isRemote && (kind === "unavailable" || kind === "disconnected"));
}
