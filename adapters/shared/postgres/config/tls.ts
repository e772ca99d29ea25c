/**
 * TLS configuration. The modes are libpq's `sslmode` values; a connection string may also use the spellings of
 * postgres.js, pg and Prisma.
 *
 * @module
 */

import type { ConnectionOptions } from "node:tls";
import type { Conninfo } from "./conninfo.ts";
import { quietly } from "../../../../src/model/quietly.ts";

/**
 * Whether a connection is encrypted, and how the server's certificate is verified.
 *
 * - `disable`: no TLS
 * - `prefer`: TLS without verification. A server without TLS is accepted on loopback only (libpq accepts it anywhere,
 *   which allows a downgrade attack)
 * - `require`: TLS without verification, as in libpq. Protects against eavesdropping, but not against impersonation
 * - `verify-ca`: the certificate must be signed by the authority in `sslrootcert`, for any name. Without `sslrootcert`
 *   it acts as `verify-full`, because anyone can get a certificate from a public authority
 * - `verify-full`: the certificate must be signed by a trusted authority, and match the host
 *
 * Cloudflare Workers treat every mode except `disable` as `verify-full`, trust only public authorities, and ignore
 * `tlsNegotiation: "direct"`.
 */
export type TlsMode = "disable" | "prefer" | "require" | "verify-ca" | "verify-full";

/** All TLS modes, for validation and error messages. */
export const TLS_MODES = ["disable", "prefer", "require", "verify-ca", "verify-full"] as const;

/** The resolved TLS configuration: off, or on with options for `tls.connect`. */
export type TlsPlan =
  | { readonly on: false }
  | {
    readonly on: true;
    /** Whether to continue unencrypted if the server has no TLS. */
    readonly orClear: boolean;
    /** Whether to start TLS without an SSLRequest (PostgreSQL 17, `sslnegotiation=direct`). */
    readonly direct: boolean;
    readonly options: ConnectionOptions;
    /**
     * The options that the user supplied. workerd gets only these: it always verifies the certificate and the host
     * name, and rejects the options that control verification.
     */
    readonly own: ConnectionOptions;
  };

/** Four numbers up to 255, without leading zeros. Node resolves anything else as a name. */
const IPV4 = /^(?:(?:^|\b\.)(?:25[0-5]|(?:2[0-4]|1\d|[1-9])?\d)){4}$/;

/** Whether a host is this machine: `localhost`, 127.0.0.0/8, `::1`, a Unix socket's folder. */
export function isLoopback(host: string): boolean {
  return host.startsWith("/") || host === "localhost" || host.endsWith(".localhost") ||
    host === "::1" || (host.startsWith("127.") && IPV4.test(host));
}

/** The strongest mode that all of the plans meet. */
export function weakestMode(plans: readonly TlsPlan[]): TlsMode | undefined {
  const modes = new Set(plans.map(modeOfPlan));
  return TLS_MODES.find((mode) => modes.has(mode));
}

function modeOfPlan(plan: TlsPlan): TlsMode {
  if (!plan.on || plan.orClear) return "disable";
  if (plan.options.rejectUnauthorized === false) return "require";
  return plan.options.checkServerIdentity ? "verify-ca" : "verify-full";
}

export function isTlsMode(value: unknown): value is TlsMode {
  return TLS_MODES.some((mode) => mode === value);
}

/**
 * Resolves a TLS mode or `tls.connect` options. The default is `verify-full`, or no TLS on loopback. `credentials` (the
 * files and TLS versions that the connection string names) supply what an options object leaves out.
 */
export function planTls(
  requested: TlsMode | ConnectionOptions | undefined,
  host: string,
  direct: boolean,
  credentials: ConnectionOptions = {},
): TlsPlan {
  const wanted = requested ?? (isLoopback(host) ? "disable" : "verify-full");
  // A Unix socket is local, and PostgreSQL does not support TLS on it.
  if (wanted === "disable" || host.startsWith("/")) return { on: false };
  // `host` is used only to verify the certificate. An IP address cannot be a `servername` (RFC 6066), and with neither
  // option Node would verify the certificate against "localhost".
  const isIp = host.includes(":") || IPV4.test(host);
  const identity: ConnectionOptions = isIp ? { host } : { host, servername: host };
  if (typeof wanted === "object") {
    const lacking = Object.entries(credentials).filter(([name]) => !Reflect.get(wanted, name));
    const own = { ...wanted, ...Object.fromEntries(lacking) };
    return { on: true, orClear: false, direct, options: { ...identity, ...own }, own };
  }
  const orClear = wanted === "prefer" && isLoopback(host);
  const options = { ...identity, rejectUnauthorized: wanted.startsWith("verify-"), ...credentials };
  if (wanted === "verify-ca" && options.ca) options.checkServerIdentity = () => undefined;
  return { on: true, orClear, direct, options, own: credentials };
}

/** The TLS settings of a connection string. */
export interface TlsParts {
  tls?: TlsMode;
  /** The contents of the certificate and key files that the connection string names, and its TLS versions. */
  credentials?: ConnectionOptions;
  tlsNegotiation?: "postgres" | "direct";
  bindsChannel?: boolean;
}

/** Reports an invalid parameter. */
export type Refuse = (name: string, found: string, allowed: string) => void;

/** Aliases of the modes. libpq's `allow` tries plaintext first; this driver always tries TLS first. */
const SYNONYMS: Readonly<Record<string, TlsMode>> = {
  allow: "prefer",
  "no-verify": "require",
  true: "verify-full",
  1: "verify-full",
  false: "disable",
  0: "disable",
};

/** Parameters that name a file, each with the `tls.connect` option for the file's content. */
export const FILES = { sslrootcert: "ca", sslcert: "cert", sslkey: "key", sslcrl: "crl" } as const;

/** Parameters that name a TLS version, each with its `tls.connect` option. */
export const VERSIONS = {
  ssl_min_protocol_version: "minVersion",
  ssl_max_protocol_version: "maxVersion",
} as const;

const TLS_VERSIONS = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"] as const;

/** All TLS parameters. Those on the last line are accepted and ignored, and Node's defaults apply. */
export const TLS_PARAMETERS: ReadonlySet<string> = new Set([
  ...Object.keys(FILES),
  ...Object.keys(VERSIONS),
  ..."sslmode ssl sslaccept sslnegotiation channel_binding gssencmode sslpassword sslcertmode"
    .split(" "),
  ..."sslsni sslcompression uselibpqcompat".split(" "),
]);

/** Reads all TLS parameters together, so that their order cannot weaken the result. */
export function readTls(conninfo: Conninfo, refuse: Refuse): TlsParts {
  const parts: TlsParts = {};
  const credentials = { ...readFiles(conninfo, refuse), ...readVersions(conninfo, refuse) };
  if (Object.keys(credentials).length > 0) parts.credentials = credentials;
  const mode = modeOf(conninfo, refuse);
  if (mode !== undefined) parts.tls = mode;
  const negotiation = conninfo.get("sslnegotiation");
  if (negotiation === "postgres" || negotiation === "direct") parts.tlsNegotiation = negotiation;
  else if (negotiation !== undefined) {
    refuse("sslnegotiation", "an unknown value", "postgres or direct");
  }
  const binding = conninfo.get("channel_binding");
  if (binding !== undefined && !["disable", "prefer", "require"].includes(binding)) {
    refuse("channel_binding", "an unknown value", "disable, prefer or require");
  }
  if (conninfo.get("gssencmode") === "require") {
    const allowed = "disable or prefer. Use sslmode=verify-full";
    refuse("gssencmode", "require", allowed);
  }
  if (binding === "require") parts.bindsChannel = true;
  // Both settings demand a verified server identity.
  if (binding === "require" || conninfo.get("sslrootcert") === "system") parts.tls = "verify-full";
  // As in libpq, naming a root certificate turns verification on.
  else if (credentials.ca !== undefined && (mode === "require" || mode === "prefer")) {
    parts.tls = "verify-ca";
  }
  return parts;
}

/** The mode from `sslmode`, `ssl` or Prisma's `sslaccept`. */
export function modeOf(conninfo: Conninfo, refuse: Refuse): TlsMode | undefined {
  const name = conninfo.has("sslmode") ? "sslmode" : "ssl";
  const value = conninfo.get(name);
  if (value === undefined) {
    return conninfo.get("sslaccept") === "accept_invalid_certs" ? "require" : undefined;
  }
  const isStrict = conninfo.get("sslaccept") === "strict";
  if (isStrict && (value === "require" || value === "prefer")) return "verify-full";
  if (isTlsMode(value)) return value;
  const mode = Object.hasOwn(SYNONYMS, value) ? SYNONYMS[value] : undefined;
  if (mode === undefined) refuse(name, "an unknown value", `one of ${TLS_MODES.join(", ")}`);
  return mode;
}

function readVersions(conninfo: Conninfo, refuse: Refuse): ConnectionOptions {
  const options: ConnectionOptions = {};
  for (const [name, option] of Object.entries(VERSIONS)) {
    const value = conninfo.get(name)?.toLowerCase();
    const version = TLS_VERSIONS.find((one) => one.toLowerCase() === value);
    if (version !== undefined) options[option] = version;
    else if (value !== undefined) refuse(name, "an unknown value", "TLSv1.2 or TLSv1.3");
  }
  return options;
}

function readFiles(conninfo: Conninfo, refuse: Refuse): ConnectionOptions {
  const options: ConnectionOptions = {};
  const certificateMode = conninfo.get("sslcertmode") ?? "allow";
  // Node does not tell whether the server has asked for the client's certificate.
  if (certificateMode !== "allow" && certificateMode !== "disable") {
    refuse("sslcertmode", "an unsupported value", "allow or disable");
  }
  for (const [name, option] of Object.entries(FILES)) {
    const path = conninfo.get(name);
    if (path === undefined || (name === "sslrootcert" && path === "system")) continue;
    if (certificateMode === "disable" && (option === "cert" || option === "key")) continue;
    const content = readFile(path);
    const allowed = `a readable file. Pass its content as tls: { ${option} }`;
    if (content === undefined) refuse(name, "a file that cannot be read here", allowed);
    else options[option] = content;
  }
  const passphrase = conninfo.get("sslpassword");
  if (passphrase !== undefined) options.passphrase = passphrase;
  return options;
}

/** Returns `undefined` if the file is missing or unreadable. */
export function readFile(path: string): string | undefined {
  // A static import would fail in runtimes without a file system.
  return quietly(() => process.getBuiltinModule("node:fs").readFileSync(path, "utf8"));
}
