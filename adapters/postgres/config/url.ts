/**
 * What a connection string asks for: libpq's parameters, settings of the server's, and the words that other libraries
 * put into the same URL.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports.ts";
import { readConnectionString } from "./connection-string.ts";
import { meaningOf } from "./url-parameters.ts";
import { isSessionType, SESSION_TYPES, type SessionType } from "../connector/several-hosts.ts";
import { isTlsParameter, readTls, type Refuse, type TlsParts } from "./url-tls.ts";

/** What a connection string may say. */
export interface UrlParts extends TlsParts {
  /** Several, as libpq writes them: with commas between. */
  host?: string;
  /** Of all hosts, or of each with commas between. */
  port?: string;
  /** Where to go in place of looking the host up; the certificate is still for the host. */
  address?: string;
  database?: string;
  user?: string;
  password?: string;
  applicationName?: string;
  options?: string;
  keepAliveMs?: number;
  prepare?: false;
  sessionType?: SessionType;
  /** Settings of the server's, to be sent at login. */
  settings?: Record<string, string>;
}

const EXAMPLE = "a URL like postgres://user:password@host:5432/database";

/** Reads what can be read and adds to `problems` what cannot. */
export function readUrl(text: string, problems: ConnectorProblem[]): UrlParts {
  const said = readConnectionString(text, EXAMPLE, problems);
  if (said === undefined) return {};
  const refuse: Refuse = (name, value, allowed) => {
    problems.push({ path: `url?${name}`, value, allowed });
  };
  const parts: UrlParts = readTls(said, refuse);
  for (const [name, value] of said) {
    if (!isTlsParameter(name)) readParameter(name, value, parts, refuse);
  }
  return parts;
}

function readParameter(name: string, value: string, parts: UrlParts, refuse: Refuse): void {
  switch (name) {
    case "host":
    case "port":
    case "user":
    case "password":
    case "options":
      parts[name] = value;
      return;
    case "hostaddr":
      parts.address = value;
      return;
    case "dbname":
      parts.database = value;
      return;
    case "application_name":
      parts.applicationName = value;
      return;
    case "fallback_application_name":
      parts.applicationName ??= value;
      return;
    case "target_session_attrs":
      if (isSessionType(value)) parts.sessionType = value;
      else refuse(name, "another word", SESSION_TYPES.join(", "));
      return;
    case "keepalives":
      if (value === "0") parts.keepAliveMs = 0;
      return;
    // Prisma's, postgres.js's and Rails': a pooler that knows no prepared statements.
    case "pgbouncer":
    case "prepare":
    case "prepared_statements":
      if (value === String(name === "pgbouncer")) parts.prepare = false;
      return;
    // Prisma's. What it writes unless told otherwise is where the server looks anyway.
    case "schema":
      if (value !== "public") set(parts, "search_path", `"${value.replaceAll('"', '""')}"`);
      return;
    // JDBC's: one schema or several with commas between, as search_path takes them.
    case "currentSchema":
      if (value !== "public") set(parts, "search_path", value);
      return;
    // The driver reads and writes no other.
    case "client_encoding":
      return;
    case "passfile":
    case "service":
      return refuse(name, "a file", "what it says in the URL or in options");
    case "require_auth":
    case "requirepeer":
    case "requiressl":
      return refuse(
        name,
        "a requirement that holdfast cannot meet",
        "sslmode=verify-full: it verifies the server",
      );
    default:
      readOther(name, value, parts, refuse);
  }
}

/** Neither its name nor its value is shown: nobody knows what it is. */
function readOther(name: string, value: string, parts: UrlParts, refuse: Refuse): void {
  const meaning = meaningOf(name);
  if (meaning === "setting") set(parts, name, value);
  if (meaning === "misspelt") {
    refuse(
      "…",
      "a name that looks misspelt",
      "sslmode, search_path, …: a name of libpq's or a setting",
    );
  }
}

function set(parts: UrlParts, name: string, value: string): void {
  parts.settings = { ...parts.settings, [name]: value };
}
