/**
 * Converts connection failures to findings.
 *
 * @module
 */

import type { Failure } from "../../../../../mod.ts";
import { poolerRefusal } from "../../../../../src/outcomes/pooler.ts";
import { UNKNOWN_AUTHORITY } from "../../../../shared/postgres/protocol/failure.ts";
import { truncate } from "../../text.ts";
import { duration, quoted } from "../format.ts";
import type { Inspection, UrlHost } from "../facts.ts";
import { type DoctorFinding, finding } from "../finding.ts";

/** The failure code for a service other than PostgreSQL. The failure's message is the service's name. */
export const OTHER_SERVICE = "OTHER_SERVICE";

/** The error codes of a connection that the peer has closed. */
export const CLOSED_BY_PEER: ReadonlySet<string> = new Set([
  "CONNECTION_CLOSED",
  "ECONNRESET",
  "EPIPE",
]);

const UNREACHABLE: ReadonlySet<string> = new Set(["ETIMEDOUT", "EHOSTUNREACH", "ENETUNREACH"]);

/** The finding for an address at which the connection or the login failed. */
export function connectFailureFinding(
  urlHost: UrlHost,
  failure: Failure,
  afterMs: number,
): DoctorFinding {
  const { name: server, host } = urlHost;
  const { code = "", message, judged, origin } = failure;
  const time = duration(afterMs);
  if (origin === "server") return loginErrorFinding(urlHost, failure, time);
  switch (code) {
    case OTHER_SERVICE:
      return finding("not-postgres", [server], { server, what: message });
    case "PROTOCOL":
      return finding("not-postgres", [server], { server, what: "not PostgreSQL" });
    case "ECONNREFUSED":
    case "ENOENT":
      return finding("refused", [server], { server });
    case "ENOTFOUND":
    case "EAI_AGAIN":
      return finding("unknown-host", [server], { host });
    case "ERR_TLS_NOT_OFFERED":
      return finding("no-tls", [server], { server });
    case "CERT_HAS_EXPIRED":
      return finding("certificate-expired", [server], { server });
    case "ERR_TLS_CERT_ALTNAME_INVALID":
      return finding("certificate-name", [server], { server });
    default:
  }
  if (CLOSED_BY_PEER.has(code)) return finding("hung-up", [server], { server });
  if (UNKNOWN_AUTHORITY.test(code)) return finding("certificate-authority", [server], { server });
  if (judged?.isThere === true) return finding("silent", [server], { server, time });
  if (code === "CONNECT_TIMEOUT" || UNREACHABLE.has(code)) {
    return finding("unreachable", [server], { server, time });
  }
  return finding("no-connection", [server], { server, reason: asClause(message) });
}

/** PgBouncer's error messages when it cannot connect or log in to its server. */
const NO_SERVER = /server_login_retry|server login fail|cannot connect|connect failed/i;

/** Whether a server or a pooler rejected a login because its connection limit is reached. */
export function isFull(failure: Failure): boolean {
  return failure.code === "53300" || poolerRefusal(failure) === "full";
}

/** The finding for an error that the server or pooler sent during the login. */
function loginErrorFinding(urlHost: UrlHost, failure: Failure, time: string): DoctorFinding {
  const { code = "", message } = failure;
  const refusal = poolerRefusal(failure);
  const { name: server, database } = urlHost;
  const reason = asClause(message);
  if (code === "57P03") return finding("starting", [server], { server, time, reason });
  if (isFull(failure)) {
    return finding("full", [server], { server, reason });
  }
  if (code === "3D000") {
    return finding("no-database", [server], { server, database: quoted(database) });
  }
  if (refusal === "noServer" || NO_SERVER.test(message)) {
    return finding("no-server", [server], { server, reason });
  }
  // PostgreSQL has no SQLSTATE of its own for a refusal by pg_hba.conf, so only the server's message tells.
  if (message.includes("pg_hba.conf")) {
    if (/no encryption|SSL off/i.test(message)) {
      return finding("tls-demanded", [server], { server, reason });
    }
    const [, address = "…", user = "…"] = /host "([^"]*)", user "([^"]*)"/.exec(message) ?? [];
    const mask = address.includes(":") ? 128 : 32;
    const line = { user: quoted(user), database: quoted(database), address: `${address}/${mask}` };
    return finding("not-allowed", [server], { server, reason, ...line });
  }
  if (code.startsWith("28")) return finding("login-refused", [server], { server, reason });
  return finding("no-connection", [server], { server, reason });
}

/** The finding for a failure after the login, during the inspection. */
export function interruptedFinding({ name: server }: UrlHost, { message }: Failure): DoctorFinding {
  return finding("broken-off", [server], { server, reason: asClause(message) });
}

/** The finding for an address at which all or some connections failed; empty if none failed. */
export function checkReachability(inspection: Inspection): readonly DoctorFinding[] {
  if ("failureFinding" in inspection) return [inspection.failureFinding];
  if (inspection.failed === undefined) return [];
  const { name: server } = inspection.urlHost;
  const reason = asClause(inspection.failed.reason);
  return [finding("partly-reachable", [server], { ...inspection.failed, server, reason })];
}

/** Error messages are truncated to this length in a finding, because a server can send a message of any length. */
const MAX_MESSAGE_LENGTH = 300;

/** Adapts an error message to follow a colon in a finding: truncated, and without its final full stop. */
function asClause(text: string): string {
  return truncate(text, MAX_MESSAGE_LENGTH).replace(/\.$/, "").replace(/^The /, "the ");
}
