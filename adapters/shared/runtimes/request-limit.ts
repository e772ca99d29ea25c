/**
 * Recognises the per-request limits of Cloudflare Workers on subrequests and open connections. The limits reset with
 * each incoming request, so reaching one does not count as a failure of the endpoint.
 *
 * @module
 */

import { Failure, REQUEST_LIMIT } from "../../../src/model/failure.ts";

/** Messages with which the runtime refuses a fetch or a connect. Nothing was sent. */
const SUBREQUEST_LIMIT = /too many subrequests|subrequest depth limit/i;
/** The message when the runtime closes the least recently used connection, which may be running a statement. */
const CONNECTION_LIMIT = /closed due to connection limit/i;
/** How many levels of nested errors are searched for messages. */
const MAX_DEPTH = 4;

/** Returns the failure for an error caused by a per-request limit, or `undefined` for other errors. */
export function requestLimit(error: unknown): Failure | undefined {
  const messages = messagesOf(error, MAX_DEPTH);
  if (SUBREQUEST_LIMIT.test(messages)) return subrequestLimit();
  if (!CONNECTION_LIMIT.test(messages)) return undefined;
  return new Failure({
    origin: "client",
    phase: "sent",
    code: REQUEST_LIMIT,
    message: "Cloudflare closed the connection, because this request has too many open at once",
    connection: "broken",
    judged: { kind: "disconnected", scope: "client", executed: "unknown" },
  });
}

/** Creates the failure for a Worker request that has used up its subrequests. */
export function subrequestLimit(): Failure {
  return new Failure({
    origin: "client",
    phase: "connecting",
    code: REQUEST_LIMIT,
    message:
      'The Cloudflare subrequest limit is reached ("Too many subrequests"): each connection and each ' +
      "HTTP statement counts",
    connection: "broken",
  });
}

function messagesOf(error: unknown, depth: number): string {
  if (typeof error === "string") return error;
  if (typeof error !== "object" || error === null || depth === 0) return "";
  const message = "message" in error && typeof error.message === "string" ? error.message : "";
  // A WebSocket error event may carry its cause in `error`.
  const inner = "cause" in error ? error.cause : "error" in error ? error.error : undefined;
  return `${message} ${messagesOf(inner, depth - 1)}`;
}
