/**
 * libpq's environment variables (PostgreSQL manual, "Environment Variables"), as defaults for the URL and options.
 *
 * The variables may be meant for another server, because all endpoints of a program, and often psql, share them. So if
 * the URL or the options name a host, the address variables are ignored, and for a remote host `PGSSLMODE` is too.
 * Variables for which Deno would prompt for permission are not read.
 *
 * @module
 */

import type { Account } from "../protocol/authentication.ts";
import { clientFailure } from "../protocol/failure.ts";
import { nodeModule } from "../protocol/node-modules.ts";
import type { Conninfo } from "./conninfo.ts";
import { FILES, isLoopback, modeOf, readFile, VERSIONS } from "./tls.ts";

/**
 * Not imported, which on Node opens stdin, stdout and stderr (15 ms). Read here, so that workerd creates it (6 ms) at
 * startup and not in the first request.
 */
const process = globalThis.process ?? nodeModule("process");

/** A connection parameter that comes from an environment variable. */
export type EnvironmentDefault = Readonly<Record<"name" | "value" | "variable", string>>;

/**
 * These parameters and `LOGIN_PARAMETERS` are read from the environment only if no host is given. A parameter's
 * variable is `PG` plus the name in capitals without underscores, except for the names in `SHORTER`.
 */
const ADDRESS_PARAMETERS = [
  "host",
  "hostaddr",
  "port",
  "service",
  "target_session_attrs",
  "sslnegotiation",
];
const LOGIN_PARAMETERS = ["application_name", "timezone", "datestyle"];
/** These can only make a connection with TLS stricter. */
const TLS_DEFAULTS = ["channel_binding", "gssencmode", "sslcertmode", "sslcrldir"];
const SHORTER: Record<string, string> = { application_name: "PGAPPNAME", timezone: "PGTZ" };

/** The parameters that the environment adds to a connection string and its options. */
export function defaultsFor(
  conninfo: Conninfo,
  options: { host?: string; tls?: unknown },
): EnvironmentDefault[] {
  const hosts = options.host ?? (conninfo.get("host") || conninfo.get("hostaddr"));
  const mode = options.tls ?? modeOf(conninfo, () => {});
  // Remote hosts default to verify-full, which PGSSLMODE could only weaken.
  const takesMode = mode === undefined && (!hosts || hosts.split(",").every(isLoopback));
  const names = [
    "options",
    "require_auth",
    ...(hosts ? [] : [...ADDRESS_PARAMETERS, ...LOGIN_PARAMETERS]),
    // libpq applies it to Unix sockets only.
    ...(!hosts || hosts.includes("/") ? ["requirepeer"] : []),
    ...(takesMode ? ["sslmode"] : []),
    ...(mode === "disable" ? [] : [...TLS_DEFAULTS, ...Object.keys({ ...FILES, ...VERSIONS })]),
  ];
  const needsAuthority = verifiesWithoutCa(
    takesMode ? readVariable("PGSSLMODE") : mode ?? "verify-full",
  );
  return names.filter((name) => !conninfo.has(name)).flatMap((name) => {
    const variable = SHORTER[name] ?? `PG${name.replaceAll("_", "").toUpperCase()}`;
    const value = readVariable(variable);
    // libpq ignores a missing file, except that of the authority which it needs.
    const isOptional = name in FILES && !(name === "sslrootcert" && needsAuthority);
    const isMissing = !value || (isOptional && value !== "system" && !readFile(value));
    return isMissing ? [] : [{ name, value, variable }];
  });
}

/** Whether a TLS mode or object would trust the public authorities, if `PGSSLROOTCERT` were skipped. */
function verifiesWithoutCa(tls: unknown): boolean {
  if (typeof tls !== "object") return typeof tls === "string" && tls.startsWith("verify-");
  const { ca, rejectUnauthorized } = { ...tls } as { ca?: unknown; rejectUnauthorized?: boolean };
  return !ca && rejectUnauthorized !== false;
}

/** The user and password from the options, for one login. */
export type Login = Readonly<Record<"user" | "password", string | undefined>>;

/** Fills in the user, password and database from the current environment. Throws a `Failure` if they are invalid. */
export function accountOf(login: Login, given: string | undefined): Account {
  const user = login.user || readVariable("PGUSERNAME") || readVariable("PGUSER") || systemUser();
  const password = login.password || readVariable("PGPASSWORD") || "";
  const database = given || readVariable("PGDATABASE") || user;
  if (user !== "" && !`${user}${password}`.includes("\0")) return { user, password, database };
  const message = user === ""
    ? "There is no user to log in as: name one in the URL, or in PGUSER (Deno: with --allow-env=PGUSER)"
    : "The user's name or the password has a NUL character, which PostgreSQL cannot take: remove it";
  throw clientFailure(message, "OPTION", "connecting", "broken");
}

function systemUser(): string {
  try {
    if (isGranted({ name: "sys", kind: "userInfo" })) return nodeModule("os").userInfo().username;
  } catch {
    // A container's user may have no entry in /etc/passwd.
  }
  return readVariable("USERNAME") || readVariable("USER") || readVariable("LOGNAME") || "";
}

/** `undefined` also where Deno would ask for permission. */
export function readVariable(variable: string): string | undefined {
  return isGranted({ name: "env", variable }) ? process.env[variable] : undefined;
}

/** Whether Deno has a permission without asking for it. */
export function isGranted(permission: object): boolean {
  const { Deno } = globalThis as {
    Deno?: { permissions?: { querySync?(of: object): { state: string } } };
  };
  return (Deno?.permissions?.querySync?.(permission).state ?? "granted") === "granted";
}
