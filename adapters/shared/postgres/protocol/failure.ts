/**
 * Translates connection and server errors into a {@link Failure}. The core adds host and port to the caller's error.
 *
 * @module
 */

import { FlawedValue } from "../../../../src/model/values/parameter-rule.ts";
import {
  changed,
  CREDENTIALS_FAILED,
  Failure,
  type FailurePhase,
  NOT_RUN,
  READ_AGAIN,
  type ServerReport,
} from "../../../../src/model/failure.ts";
import type { Outcome } from "../../../../src/model/outcome.ts";
import { poolerRefusal } from "../../../../src/outcomes/pooler.ts";
import type { Notice } from "../../../../src/ports/connector.ts";
import { requestLimit } from "../../runtimes/request-limit.ts";
import { isFatal, type ServerFields } from "./error-fields.ts";

const UNTRUSTED_IN_WORKER =
  "The TLS handshake failed. Workers trust public certificate authorities and this host's name only: for a private authority use Hyperdrive";

/** Node reports that as `ERR_ACCESS_DENIED`, and Deno as `EPERM`. */
const NO_PERMISSION = "The process lacks the permission, such as --allow-net, for a connection";

/** The message for each system or driver code of a broken connection. */
const MESSAGES: Readonly<Record<string, string>> = {
  CONNECTION_CLOSED: "The server closed the connection",
  CONNECTION_DESTROYED: "The client aborted the connection",
  CONNECTION_ENDED: "The client closed the connection",
  CONNECT_TIMEOUT: "The connection was not ready in time",
  ABORT_ERR: "The caller's signal fired while connecting",
  ECONNREFUSED: "The server refused the connection",
  ECONNRESET: "The connection was reset",
  EPIPE: "The connection was closed while writing to it",
  ETIMEDOUT: "The connection timed out",
  EHOSTUNREACH: "No route leads to the server",
  ENETUNREACH: "The server's network cannot be reached",
  ENOTFOUND: "The server's name is not known",
  ENOENT: "The socket file does not exist",
  EAI_AGAIN: "The DNS lookup failed",
  ERR_ACCESS_DENIED: NO_PERMISSION,
  EPERM: NO_PERMISSION,
  TLS_HANDSHAKE: UNTRUSTED_IN_WORKER,
  // The code of postgres.js 4.
  TLS_HANDSHAKE_FAILED: UNTRUSTED_IN_WORKER,
  ERR_OPTION_NOT_IMPLEMENTED:
    "This runtime lacks one of the TLS options. Workers always check the certificate: leave the options out",
  PROTOCOL: "The response is not PostgreSQL's protocol",
};

/** A failure of the connection itself, which is unusable afterwards. */
export function connectionFailure(code: string, phase: FailurePhase, message?: string): Failure {
  return new Failure({
    origin: code === "ABORT_ERR" ? "client" : "network",
    phase,
    code,
    message: message ?? MESSAGES[code] ?? `The connection failed (${code})`,
    connection: "broken",
  });
}

/** A {@link connectionFailure} before any statement was sent. */
export function connectFailure(code: string, message?: string): Failure {
  return connectionFailure(code, "connecting", message);
}

/** For a failure of TLS, the runtime's own message, without the driver's advice. `holdfast/pg` reports only that. */
export const tlsMessages: WeakMap<Failure, string | undefined> = new WeakMap();

/** The failure of a statement that was never sent, because its connection had already ended. */
export function alreadyEndedFailure(endedBy: Failure | undefined): Failure {
  if (!endedBy) return connectFailure("CONNECTION_ENDED");
  const failure = changed(endedBy, { phase: "connecting", connection: "broken" });
  tlsMessages.set(failure, tlsMessages.get(endedBy));
  return failure;
}

/** Codes of a certificate that is not signed by a trusted authority, as at Supabase, Heroku and Railway. */
export const UNKNOWN_AUTHORITY: RegExp = /SELF_SIGNED|UNABLE_TO_(?:VERIFY|GET_ISSUER)/;
const TRUST =
  "Give its authority's certificate (sslrootcert=… in the URL, or tls: { ca }), or encrypt without " +
  "channel binding and without checking the certificate: sslmode=require";

/** An error of a socket, of a name lookup or of TLS. */
export function socketFailure(error: unknown, phase: FailurePhase = "connecting"): Failure {
  if (error instanceof Failure) return error;
  const code = codeOf(error);
  if (code === undefined) {
    // Deno and workerd give some errors only a message, and no code.
    const message = messageOf(error);
    // A deployed Worker reports an untrusted certificate at the first write, not in `startTls` (porsager/postgres#1213).
    if (message.includes("TLS Handshake Failed")) return connectionFailure("TLS_HANDSHAKE", phase);
    return requestLimit(error) ??
      new Failure({ origin: "network", phase, message, connection: "broken" });
  }
  if (MESSAGES[code] !== undefined) return connectionFailure(code, phase);
  const isTls = /CERT|TLS|SSL|SELF_SIGNED|ISSUER|EPROTO/.test(code) && error instanceof Error;
  const reason = isTls ? `: ${error.message}` : "";
  const detail = UNKNOWN_AUTHORITY.test(code) ? `${reason}. ${TRUST}` : reason;
  const failure = connectionFailure(code, phase, `The connection failed (${code})${detail}`);
  if (isTls) tlsMessages.set(failure, error.message);
  return failure;
}

/** The error's code. Happy Eyeballs fails with one error per address, of which the first is used. */
function codeOf(error: unknown): string | undefined {
  if (typeof error !== "object" || error === null) return undefined;
  if ("code" in error && typeof error.code === "string" && error.code !== "") return error.code;
  return error instanceof AggregateError ? codeOf(error.errors[0]) : undefined;
}

/** An error sent by the server. After the login, ERROR leaves the connection usable; FATAL and PANIC end it. */
export function serverFailure(
  fields: ServerFields,
  phase: FailurePhase,
  judged?: Outcome,
): Failure {
  return new Failure({
    origin: "server",
    phase,
    ...(fields.code === undefined ? {} : { code: fields.code }),
    message: explained(fields.message ?? "The server gave no message"),
    connection: phase === "connecting" || isFatal(fields) ? "broken" : "usable",
    report: reportOf(fields),
    ...(judged && { judged }),
  });
}

/** The refusals of a login that Supavisor passes only to the client for which it logged in (`db_handler.ex`). */
const FORWARDED_LOGIN_CODES = /^(?:57P03|53300|28000|28P01)$/;

/**
 * For a pooler's client that has no server session: the failure of the login that its statement needed, which has not run
 * then. Supavisor sends a missing database or privilege to all clients, also to those whose statements run.
 */
export function forwardedLoginFailure(fields: ServerFields): Failure | undefined {
  const isLogin = isFatal(fields) && fields.where === undefined &&
    FORWARDED_LOGIN_CODES.test(fields.code ?? "");
  return isLogin ? serverFailure(fields, "connecting") : undefined;
}

/** Appends a remedy to PgBouncer's terse error messages. */
function explained(message: string): string {
  if (/^unsupported startup parameter(?: in options)?: \w/.test(message)) {
    return `${message}. Set it for the role (alter role … set), and leave it out here`;
  }
  if (message.startsWith("transaction blocks not allowed in statement pooling mode")) {
    return `${message}: PgBouncer's pool_mode = transaction allows them`;
  }
  return message === "SASL authentication failed" ? `${message}: check user and password` : message;
}

/**
 * The failure of a statement whose table or types changed after it was prepared. The statement did not run and is
 * valid, so the aborted transaction can be retried.
 */
export function outdatedFailure(fields: ServerFields): Failure {
  return serverFailure(fields, "answering", {
    kind: "conflict",
    scope: "statement",
    executed: "no",
  });
}

/** A failure in the client. Its message may hold foreign text only without a `code`, or with `PARAMETER`. */
export function clientFailure(
  message: string,
  code: string | undefined,
  phase: FailurePhase,
  connection: "usable" | "broken",
): Failure {
  return new Failure({
    origin: "client",
    phase,
    ...(code && { code, isRedacted: code !== "PARAMETER" }),
    message,
    connection,
  });
}

/** The failure of a valid pipelined statement that certainly did not run. */
export function notRun(connection: "usable" | "broken"): Failure {
  return clientFailure("The statement did not run", NOT_RUN, "connecting", connection);
}

/** The failure of a pipelined read that must be repeated, because its rows have an unknown type. */
export function readAgain(): Failure {
  return clientFailure("The types of the result were not known", READ_AGAIN, "answering", "usable");
}

/**
 * Whether PostgreSQL itself ended the session, recognised by the `routine` field, which only PostgreSQL sets. A proxy
 * that has lost its server sends a FATAL too, but cannot know which statements the server ran.
 */
export function isSessionEnd({ origin, report }: Failure): boolean {
  return origin === "server" && report?.routine !== undefined;
}

/** Whether a pooler has ended the connection while it waited for a server session: nothing of its input was passed on. */
export function hadNoSession(failure: Failure): boolean {
  const refusal = failure.origin === "server" ? poolerRefusal(failure) : undefined;
  return refusal === "busy" || refusal === "noServer" || refusal === "unavailable";
}

/**
 * The failure of a COPY in a plain query. `unsent`: the COPY was detected before sending. `from`: the server waits for
 * data, and rolls back when the connection closes. `to`: the server may run the whole script and commit.
 */
export function copyRefused(copy: "unsent" | "from" | "to"): Failure {
  const message =
    'COPY from or to the client is not possible in a query: use "holdfast/copy", or pg-copy-streams with "holdfast/pg"';
  if (copy === "unsent") return clientFailure(message, "COPY_UNSUPPORTED", "connecting", "usable");
  const phase = copy === "from" ? "sent" : "answering";
  return clientFailure(message, "COPY_UNSUPPORTED", phase, "broken");
}

/** The failure of a statement that is issued while another is running. */
export function busy(): Failure {
  return clientFailure("A connection runs one statement at a time", "BUSY", "connecting", "usable");
}

/** Wraps an error from encoding a parameter. The statement was not sent. */
export function unencodable(index: number, error: unknown): Failure {
  return valueFailure(error, `Parameter ${index + 1} cannot be written for its type: `);
}

/** The same for any of the parameters. Without a code it counts as invalid input, and no request has a value such as a `Map`. */
export function valueFailure(error: unknown, prefix = ""): Failure {
  const code = error instanceof FlawedValue ? "PARAMETER" : undefined;
  return clientFailure(prefix + messageOf(error), code, "sent", "usable");
}

/** Wraps an error from decoding a row. The statement has run. */
export function unreadable(error: unknown, connection: Failure["connection"]): Failure {
  if (error instanceof Failure) return error;
  return clientFailure(messageOf(error), undefined, "answering", connection);
}

/** A connect timeout after the socket was accepted: the server is frozen, or is resuming from suspension. */
export function silentFailure(): Failure {
  return new Failure({
    origin: "network",
    phase: "connecting",
    code: "CONNECT_TIMEOUT",
    message: "The server accepted the connection, but was not ready in time",
    connection: "broken",
    judged: { kind: "unavailable", scope: "endpoint", executed: "no", isThere: true },
  });
}

/** Wraps an exception or a timeout of the application's credentials function. */
export function credentialsFailure(thrown: unknown): Failure {
  if (thrown instanceof Failure && thrown.code !== "CONNECT_TIMEOUT") return thrown;
  const isLate = thrown instanceof Failure;
  const reason = isLate ? "the function timed out" : messageOf(thrown);
  const message = `There are no credentials for a new connection: ${reason}`;
  return connectFailure(CREDENTIALS_FAILED, message);
}

/** The message of whatever was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error && error.message !== "" ? error.message : String(error);
}

/** Converts the fields of a NoticeResponse to a `Notice`. */
export function noticeOf(fields: ServerFields): Notice {
  const { code, message = "" } = fields;
  return { ...(code === undefined ? {} : { code }), message, ...reportOf(fields) };
}

function reportOf(fields: ServerFields): ServerReport {
  const report = {
    severity: fields.severity ?? fields.severity_local,
    detail: fields.detail,
    hint: fields.hint,
    position: Number(fields.position),
    schema: fields.schema_name,
    table: fields.table_name,
    column: fields.column_name,
    constraint: fields.constraint_name,
    routine: fields.routine,
    where: fields.where,
    dataType: fields["data type_name"],
    internalQuery: fields.internal_query,
    internalPosition: Number(fields.internal_position),
    file: fields.file,
    line: Number(fields.line),
  };
  return Object.fromEntries(
    Object.entries(report).filter(([, value]) => value !== undefined && !Number.isNaN(value)),
  );
}
