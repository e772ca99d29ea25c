/**
 * How the arguments of `postgres()` ask for encryption and authentication, for the drop-in and the connector of
 * postgres.js. An option overrides the URL, and both override the environment. The forms are those of postgres.js 3 and
 * 4, and those of libpq, whose meaning applies. If none asks for TLS there is none, as in postgres.js.
 *
 * @module
 */

import type { ConnectionOptions } from "node:tls";
import type { ConnectorProblem } from "../../../../src/ports/connector.ts";
import type { Conninfo } from "./conninfo.ts";
import { defaultsFor, readVariable } from "./environment.ts";
import { FILES, readTls, type Refuse, type TlsMode } from "./tls.ts";

/** The options of postgres.js that protect a login. Untyped JavaScript may pass anything. */
export type LoginOptions = Partial<
  Record<"ssl" | "sslnegotiation" | "channel_binding" | "require_auth", unknown>
>;

export interface Protection {
  /** The option `ssl`, wherever it was given. */
  readonly ssl: unknown;
  /** What `ssl` means beside the other parameters. Options for `tls.connect` include the `credentials`. */
  readonly tls: TlsMode | ConnectionOptions;
  /** The contents of the named files. */
  readonly credentials: ConnectionOptions | undefined;
  /** The URL's parameters without the mode, with those of libpq that the options and the environment add. */
  readonly parameters: Conninfo;
  /** Whether `PGSSLMODE` only prefers TLS. Every server without TLS is then accepted, as by libpq. */
  readonly acceptsClear: boolean;
}

const VARIABLES = {
  sslnegotiation: "PGSSLNEGOTIATION",
  channel_binding: "PGCHANNELBINDING",
  require_auth: "PGREQUIREAUTH",
} as const;

export function readProtection(
  options: LoginOptions,
  url: Conninfo,
  problems: ConnectorProblem[],
): Protection {
  const parameters = new Map(url), paths = new Map<string, string>();
  const refuse: Refuse = (name, value, allowed) =>
    problems.push({ path: paths.get(name) ?? `url?${name}`, value, allowed });
  for (const [name, variable] of Object.entries(VARIABLES)) {
    const value = Reflect.get(options, name) as string || url.get(name) || readVariable(variable);
    if (value) parameters.set(name, String(value));
  }
  // An unset variable of the application, as in `ssl: env.SSL`, does not turn off what the URL asks for.
  const written = (options.ssl ?? "") !== "" ? options.ssl : sslOfUrl(url);
  const ssl = written ?? (sslOfVariables() || impliedBy(parameters));
  const acceptsClear = written === undefined && (ssl === "prefer" || ssl === "allow");
  const mode = acceptsClear ? "prefer" : modeOf(ssl);
  for (const name of ["ssl", "sslmode"]) parameters.delete(name);
  // With a host and a mode it leaves out the variables of the address, which postgres.js reads in its own way.
  for (const { name, value, variable } of defaultsFor(parameters, { host: "-", tls: "require" })) {
    if (mode === "disable" && name in FILES) continue;
    parameters.set(name, value);
    paths.set(name, variable);
  }
  // `readTls` would verify the certificate for `channel_binding=require`. postgres.js binds to any certificate.
  const forTls = new Map([...parameters, ["sslmode", mode]]);
  for (const name of Object.keys(VARIABLES)) forTls.delete(name);
  const { tls = mode, credentials } = readTls(forTls, refuse);
  if (tls.startsWith("verify-")) refuseUnreadVariables(parameters, problems);
  const common = { credentials, parameters, acceptsClear };
  if (mode === "disable") return { ...common, ssl: false, tls: mode };
  return { ...common, ssl, tls: typeof ssl === "object" ? { ...credentials, ...ssl } : tls };
}

function sslOfUrl(url: Conninfo): string | undefined {
  return url.get("sslrootcert") === "system" ? "verify-full" : url.get("sslmode") ?? url.get("ssl");
}

function sslOfVariables(): string | undefined {
  const mode = readVariable("PGSSLMODE") || readVariable("PGSSL");
  if (mode) return modeOf(mode) === "disable" ? undefined : mode;
  if (readVariable("PGSSLROOTCERT") === "system") return "verify-full";
  return readVariable("PGREQUIRESSL") === "1" ? "require" : undefined;
}

/** A file in the URL turns TLS on, as in postgres.js 4. So do the parameters that mean nothing without it. */
function impliedBy(parameters: Conninfo): "require" | false {
  const needsTls = [...Object.keys(FILES), "sslaccept"].some((name) => parameters.has(name)) ||
    parameters.get("sslnegotiation") === "direct";
  return needsTls ? "require" : false;
}

/** postgres.js verifies the certificate for every word that it does not know. */
function modeOf(ssl: unknown): TlsMode {
  if (!ssl || ssl === "disable" || ssl === "false") return "disable";
  if (ssl === "prefer" || ssl === "verify-ca") return ssl;
  return ssl === "require" || ssl === "allow" ? "require" : "verify-full";
}

/** Without these files, a certificate would be accepted that libpq refuses. */
function refuseUnreadVariables(parameters: Conninfo, problems: ConnectorProblem[]): void {
  if (!parameters.has("sslrootcert") && readVariable("PGSSLROOTCERT")) {
    const value = "a file that cannot be read here";
    problems.push({ path: "PGSSLROOTCERT", value, allowed: "a readable file, or no value" });
  }
  if (readVariable("PGSSLCRLDIR")) {
    const allowed = "no value. Put the revocation lists into the file of PGSSLCRL";
    problems.push({ path: "PGSSLCRLDIR", value: "a folder", allowed });
  }
}
