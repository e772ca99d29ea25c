/**
 * Classifies Neon's HTTP error responses. The body is JSON with PostgreSQL's error fields, which are empty for errors
 * of Neon's proxy itself. Source for statuses and messages: neondatabase/neon,
 * `proxy/src/serverless/{sql_over_http,error}.rs` and `proxy/src/control_plane/errors.rs`.
 *
 * The classification decides whether the statement may have run. An error that the proxy raises before it connects to
 * the compute (Neon's PostgreSQL server) proves that the statement did not run. The outcome is unknown after a
 * gateway's 502 or 504, and after an unrecognised 400 without a SQLSTATE, which Neon also returns when a compute
 * crashes during the statement.
 *
 * @module
 */

import { Failure, type FailureFacts } from "../../../src/model/failure.ts";
import { judgeNeonLogin } from "../../../src/outcomes/neon.ts";
import {
  FULL,
  MISCONFIGURED,
  NOT_READY,
  OVER_QUOTA,
  OVERLOADED,
} from "../../../src/outcomes/outcome.ts";
import { isUnsentStatus } from "../../shared/fetch/no-response.ts";
import { serverFailure } from "../../shared/postgres/protocol/failure.ts";
import type { ServerFields } from "../../shared/postgres/protocol/error-fields.ts";
import { fieldsOf } from "./error-fields.ts";
import { readRetryAfter } from "../../shared/web/retry-after.ts";
import { parseJson } from "../../shared/web/exact-json.ts";

/**
 * The classification of an error message or an HTTP status. `code` is the equivalent SQLSTATE, or `HTTP_<status>`.
 * `judged` overrides the client's default classification, for errors that must not count as a failure of the endpoint.
 */
type NeonErrorClass = Pick<FailureFacts, "origin" | "phase" | "code" | "judged">;

/** The proxy refused the login, as for an unknown user, endpoint or database. The statement was not forwarded. */
const LOGIN_REFUSED: NeonErrorClass = { origin: "server", phase: "connecting", code: "28000" };
/** This caller's token was refused. Other callers, or a new token, may still be accepted. */
const CALLER_REFUSED: NeonErrorClass = {
  ...LOGIN_REFUSED,
  judged: { kind: "misconfigured", scope: "client", executed: "no" },
};
const TOO_MANY: NeonErrorClass = { origin: "server", phase: "connecting", code: "53300" };
const QUOTA_EXCEEDED: NeonErrorClass = { origin: "server", phase: "connecting", code: "53400" };
/** The project has as many active computes as it may. */
const AT_LIMIT: NeonErrorClass = { ...QUOTA_EXCEEDED, judged: OVERLOADED };
const NO_COMPUTE: NeonErrorClass = { origin: "network", phase: "connecting", judged: NOT_READY };
/** The request did not reach the proxy, or only a part of it did. */
const NOT_RECEIVED: NeonErrorClass = { origin: "network", phase: "connecting" };
const REQUEST_TOO_LARGE: NeonErrorClass = { origin: "server", phase: "sent", code: "54000" };
/** The proxy cannot return the result: it is too large, or that of a COPY. This is not a failure of the endpoint. */
const NO_RESULT: NeonErrorClass = { origin: "client", phase: "answering" };
const MALFORMED_REQUEST: NeonErrorClass = { origin: "client", phase: "sent" };
const INTERRUPTED: NeonErrorClass = { origin: "network", phase: "sent" };

/** The messages that only HTTP requests get; `outcomes/neon.ts` has those of a login. The first match wins. */
const MESSAGES: readonly (readonly [RegExp, NeonErrorClass])[] = [
  [/^response is too large|^unexpected message from server/i, NO_RESULT],
  [/^request is too large|value too large to transmit$/i, REQUEST_TOO_LARGE],
  [/^error (encoding message|serializing parameter)/i, MALFORMED_REQUEST],
  [/^could not read the HTTP request body/i, NOT_RECEIVED],
  // The answer to any path but `/sql`.
  [/^query is not supported/i, LOGIN_REFUSED],
  // With a JWT the proxy passes the request on, and says this also if it loses that connection afterwards.
  [/^could not establish (h2|HTTP) connection/i, INTERRUPTED],
  [/^failed to fetch auth rules: control plane request failed:/i, NO_COMPUTE],
  [/^could not parse the HTTP request body|^invalid isolation level/i, MALFORMED_REQUEST],
  [/^could not parse postgres response/i, { origin: "network", phase: "answering" }],
  [/^query (was )?cancelled/i, INTERRUPTED],
  [
    /^JWT token |^invalid JWT token|^provided authentication token|^could not parse JWT/i,
    CALLER_REFUSED,
  ],
  [/^jwk not found|^missing key id|^JWKs settings|^failed to fetch auth rules/i, CALLER_REFUSED],
  [
    /^invalid (P256|RSA) |^unsupported (EC )?key type|^signature (error|algorithm)/i,
    CALLER_REFUSED,
  ],
  [/^pooled connection closed|^could not set up the JWT/i, NO_COMPUTE],
  [/^(missing|invalid) (user|database |host|header|connection string)/i, LOGIN_REFUSED],
  [/^incorrect scheme|authentication credentials/i, LOGIN_REFUSED],
];

/** Classification by status, for unknown messages. `classifyStatus` handles the statuses that are not listed. */
const STATUSES: ReadonlyMap<number, NeonErrorClass> = new Map([
  [401, LOGIN_REFUSED],
  [402, QUOTA_EXCEEDED],
  [403, LOGIN_REFUSED],
  // The URL does not serve Neon's SQL API.
  [404, { origin: "server", phase: "connecting", code: "HTTP_404" }],
  [405, { origin: "server", phase: "connecting", code: "HTTP_405" }],
  [413, REQUEST_TOO_LARGE],
  [429, TOO_MANY],
  [507, NO_RESULT],
]);

/** SQLSTATEs that, with severity `FATAL`, mean a refused login and never a failure during a statement. */
const LOGIN_CODES = /^(28...|3D000|53300|57P03)$/;
/** With status 500 these do too: the proxy sends a statement's errors with 400. */
const LOGIN_CODES_OF_500 = /^(22|42|55|0A)/;
/** A connection may break during the login or under the statement. */
const LOST = /closed|reset|lost|terminat|communicating|crash/i;
/** The proxy's message for a statement that it aborted. The accompanying SQLSTATE is not from PostgreSQL. */
const ABORTED_BY_PROXY = /^query (was )?cancelled, connection was terminated/i;

/** The catch-all SQLSTATE `internal_error` (PostgreSQL manual, "PostgreSQL Error Codes"). */
const INTERNAL_ERROR = "XX000";

/** Converts an HTTP error response to a `Failure`. */
export function httpFailure(status: number, body: string, retryAfter: string | null): Failure {
  const json = parse(body);
  const fields = fieldsOf(json);
  const { code = "", message = "" } = fields;
  if (/^[0-9A-Z]{5}$/.test(code) && !ABORTED_BY_PROXY.test(message)) {
    return postgresFailure(fields, status);
  }
  // Messages of the control plane are passed on with 500, and cannot be listed. The meaning of `neon:retryable` is not
  // documented, so it alone does not prove that a statement did not run.
  const isRefusal = status === 500 && json?.["neon:retryable"] === true && !LOST.test(message);
  // A gateway, or holdfast's own `/sql`, may use the proxy's words about a statement that it has passed on.
  const { executed = "no" } = (json?.error ?? {}) as { readonly executed?: string };
  const known = status === 502 || status === 504 || executed !== "no"
    ? undefined
    : classifyMessage(message);
  const errorClass = known ??
    (isRefusal ? NO_COMPUTE : classifyStatus(status, message));
  const retryAfterMs = readRetryAfter(retryAfter, Date.now());
  // A body without Neon's `message` is not shown, because it could be any intermediary's error page.
  const shown = message === "" ? `The response was HTTP ${status}` : `${message} (HTTP ${status})`;
  return failureOf(errorClass, shown, retryAfterMs);
}

function failureOf(errorClass: NeonErrorClass, message: string, retryAfterMs?: number): Failure {
  const { origin, phase, judged } = errorClass;
  const pause = retryAfterMs === undefined ? {} : { retryAfterMs };
  return new Failure({
    ...errorClass,
    message,
    connection: phase === "connecting" || origin === "network" ? "broken" : "usable",
    ...pause,
    ...(judged && { judged: { ...judged, ...pause } }),
  });
}

/**
 * Converts an error during a WebSocket login to a `Failure`; no statement has run. The proxy sends both its own errors
 * and the compute's with SQLSTATE `XX000` (`proxy/src/stream.rs`), so errors with that code are classified by message.
 */
export function loginRefusal(fields: ServerFields): Failure {
  const { code = INTERNAL_ERROR, message = "" } = fields;
  const errorClass = code === INTERNAL_ERROR ? classifyMessage(message) : undefined;
  if (errorClass === undefined || errorClass.origin === "client") {
    return postgresRefusal(fields);
  }
  return failureOf({ ...errorClass, phase: "connecting" }, message);
}

function classifyMessage(message: string): NeonErrorClass | undefined {
  const judged = judgeNeonLogin(message);
  if (judged === FULL) return TOO_MANY;
  if (judged === OVER_QUOTA) return QUOTA_EXCEEDED;
  if (judged === OVERLOADED) return AT_LIMIT;
  const ofRequest = MESSAGES.find(([text]) => text.test(message))?.[1];
  if (ofRequest !== undefined || judged === undefined) return ofRequest;
  if (judged === NOT_READY) return NO_COMPUTE;
  return judged === MISCONFIGURED ? LOGIN_REFUSED : { ...LOGIN_REFUSED, judged };
}

function postgresFailure(fields: ServerFields, status: number): Failure {
  const { code = "", severity, message = "" } = fields;
  const isLogin = LOGIN_CODES.test(code) ||
    (status === 500 &&
      (LOGIN_CODES_OF_500.test(code) || message.startsWith("no more connections allowed")));
  return severity === "FATAL" && isLogin
    ? postgresRefusal(fields)
    : serverFailure(fields, "answering");
}

function postgresRefusal(fields: ServerFields): Failure {
  return serverFailure(fields, "connecting", fields.code === "57P03" ? NOT_READY : undefined);
}

function classifyStatus(status: number, message: string): NeonErrorClass {
  const known = STATUSES.get(status);
  if (known !== undefined) return known;
  // Redirects are not followed, because the password would be sent to the new location.
  if (status >= 300 && status < 400) {
    return { origin: "server", phase: "connecting", code: `HTTP_${status}` };
  }
  // With a 400 and a message, the proxy has lost its connection to the compute. Anything else may come from an intermediary.
  return status === 400 && message !== ""
    ? INTERRUPTED
    : { ...(isUnsentStatus(status) ? NOT_RECEIVED : INTERRUPTED), code: `HTTP_${status}` };
}

/** The body may be a JSON string: a message, or with a JWT the JSON of an error, which the proxy encodes twice. */
function parse(body: string): Readonly<Record<string, unknown>> | null | undefined {
  const json = parseJson(body) as Record<string, unknown> | string | null | undefined;
  return typeof json === "string" ? parse(json) ?? { message: json } : json;
}
