/**
 * Why there is no connection: from a failure to what to do.
 *
 * @module
 */

import type { Failure } from "../../../../mod.ts";
import { poolerRefusal } from "../../../../src/outcomes/pooler.ts";
import { cut } from "../../text.ts";
import { duration, quoted } from "../words.ts";
import type { Place, Seen } from "../facts.ts";
import { type Finding, finding } from "../finding.ts";

/** The code of a failure whose message names who greeted. */
export const GREETED = "GREETED";

/** The codes of a connection that the other side has closed. */
export const HUNG_UP: ReadonlySet<string> = new Set(["CONNECTION_CLOSED", "ECONNRESET", "EPIPE"]);

const AUTHORITY = /SELF_SIGNED|UNABLE_TO_(?:VERIFY|GET_ISSUER)/;
const NO_WAY: ReadonlySet<string> = new Set(["ETIMEDOUT", "EHOSTUNREACH", "ENETUNREACH"]);

/** What to say of a place where nobody could log in. */
export function troubleOf(place: Place, failure: Failure, afterMs: number): Finding {
  const { name: server, host } = place;
  const { code = "", message, judged, origin } = failure;
  const time = duration(afterMs);
  if (origin === "server") return refusalOf(place, failure, time);
  switch (code) {
    case GREETED:
      return finding("not-postgres", [server], { server, what: message });
    case "PROTOCOL":
      return finding("not-postgres", [server], { server, what: "no PostgreSQL" });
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
  if (HUNG_UP.has(code)) return finding("hung-up", [server], { server });
  if (AUTHORITY.test(code)) return finding("certificate-authority", [server], { server });
  if (judged?.isThere === true) return finding("silent", [server], { server, time });
  if (code === "CONNECT_TIMEOUT" || NO_WAY.has(code)) {
    return finding("unreachable", [server], { server, time });
  }
  return finding("no-connection", [server], { server, reason: sentence(message) });
}

/** How PgBouncer passes on why its own login failed. */
const NO_SERVER = /server_login_retry|server login fail|cannot connect|connect failed/i;

/** Whether a server or a pooler has refused a login for its limit of connections. */
export function isFull(failure: Failure): boolean {
  return failure.code === "53300" || poolerRefusal(failure) === "full";
}

/** What the server itself says at the login. */
function refusalOf(place: Place, failure: Failure, time: string): Finding {
  const { code = "", message } = failure;
  const refusal = poolerRefusal(failure);
  const { name: server, database } = place;
  const reason = sentence(message);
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

/** A server that was lost while it was asked. */
export function brokenOff({ name: server }: Place, { message }: Failure): Finding {
  return finding("broken-off", [server], { server, reason: sentence(message) });
}

/** What kept all connections to an address from a server, or some of them. */
export function troublesOf(seen: Seen): readonly Finding[] {
  if ("trouble" in seen) return [seen.trouble];
  if (seen.failed === undefined) return [];
  const { name: server } = seen.place;
  const reason = sentence(seen.failed.reason);
  return [finding("partly-reachable", [server], { ...seen.failed, server, reason })];
}

/** A server's messages are a line as a rule; it may send as much as it likes. */
const MOST_CHARACTERS = 300;

/** What others wrote, as the end of a sentence of ours. */
function sentence(text: string): string {
  return cut(text, MOST_CHARACTERS).replace(/\.$/, "").replace(/^The /, "the ");
}
