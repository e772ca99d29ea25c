/**
 * Interprets the parameters of a connection string: libpq's, server settings, and those of other libraries.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import { describeMisspelt, meaningOf, readConnectionString } from "./connection-string.ts";
import type { Conninfo } from "./conninfo.ts";
import type { EnvironmentDefault } from "./environment.ts";
import { impliedSetting, remedyFor } from "./other-drivers.ts";
import { readRequireAuth } from "./require-auth.ts";
import { readTls, type Refuse, TLS_PARAMETERS, type TlsParts } from "./tls.ts";

const SESSION_TYPES = [
  "any",
  "read-write",
  "read-only",
  "primary",
  "standby",
  "prefer-standby",
] as const;

/** libpq's `target_session_attrs`. */
export type SessionType = typeof SESSION_TYPES[number];

/** libpq parameters that are used verbatim. */
const TEXTS = ["host", "hostaddr", "port", "dbname", "user", "password", "options"] as const;

/** The contents of a connection string. */
export interface UrlParts extends TlsParts, Partial<Record<typeof TEXTS[number], string>> {
  applicationName?: string;
  keepAliveMs?: number;
  prepare?: false;
  authMethods?: readonly string[];
  sessionType?: SessionType | undefined;
  /** Server settings to send at login. */
  settings?: Record<string, string>;
}

const EXAMPLE = "a URL like postgres://user:password@host:5432/database";

/** Reads a connection string, and adds its errors to `problems`. `defaultsFor` supplies environment defaults. */
export function readUrl(
  text: string | undefined,
  problems: ConnectorProblem[],
  defaultsFor?: (conninfo: Conninfo) => readonly EnvironmentDefault[],
): UrlParts {
  const written: Conninfo | undefined = text === undefined
    ? new Map()
    : readConnectionString(text, EXAMPLE, problems);
  if (written === undefined) return {};
  const defaults = defaultsFor?.(written) ?? [];
  const conninfo = new Map([
    ...defaults.map(({ name, value }) => [name, value] as const),
    ...written,
  ]);
  const refuse: Refuse = (name, value, allowed) => {
    const path = defaults.find((one) => one.name === name)?.variable ?? `url?${name}`;
    problems.push({ path, value, allowed });
  };
  const parts: UrlParts = readTls(conninfo, refuse);
  for (const [name, value] of conninfo) {
    const known = TEXTS.find((one) => one === name);
    if (known !== undefined) parts[known] = value;
    else if (!TLS_PARAMETERS.has(name)) readParameter([name, value], parts, refuse, text);
  }
  return parts;
}

function readParameter(
  [name, value]: readonly [string, string],
  parts: UrlParts,
  refuse: Refuse,
  text?: string,
): void {
  const implied = impliedSetting(name, value);
  if (implied !== undefined) return set(parts, ...implied);
  switch (name) {
    case "application_name":
      parts.applicationName = value;
      return;
    case "fallback_application_name":
      parts.applicationName ??= value;
      return;
    case "target_session_attrs":
      parts.sessionType = SESSION_TYPES.find((type) => type === value);
      if (!parts.sessionType) {
        refuse(name, "an unknown value", `one of ${SESSION_TYPES.join(", ")}`);
      }
      return;
    case "keepalives":
      if (value === "0") parts.keepAliveMs = 0;
      return;
    // The parameters with which Prisma, postgres.js and Rails disable prepared statements for a pooler.
    case "pgbouncer":
    case "prepare":
    case "prepared_statements":
      if (value === String(name === "pgbouncer")) parts.prepare = false;
      return;
    // Their default, `public`, implies no setting.
    case "schema":
    case "currentSchema":
      return;
    // Ignored: the driver always uses UTF-8.
    case "client_encoding":
      return;
    case "passfile":
    case "service":
      return refuse(name, "a file", "settings in the URL or in options");
    case "require_auth":
      parts.authMethods = readRequireAuth(value, refuse);
      return;
    case "requirepeer":
    case "requiressl":
      return refuse(
        name,
        "an unsupported parameter",
        "sslmode=verify-full",
      );
  }
  const meaning = meaningOf(name);
  if (meaning === "setting") set(parts, name, value);
  const remedy = meaning === "foreign" ? remedyFor(name, value) : undefined;
  if (remedy !== undefined) refuse(name, "a parameter that holdfast cannot apply", remedy);
  if (meaning === "misspelt") {
    refuse("…", describeMisspelt(name, text), "a libpq parameter or a server setting");
  }
}

function set(parts: UrlParts, name: string, value: string): void {
  parts.settings ??= {};
  parts.settings[name] = value;
}
