/**
 * What each way of writing TLS means. The words are libpq's `sslmode`; a connection string may also have those of
 * postgres.js, pg and Prisma.
 *
 * @module
 */

import type { ConnectionOptions } from "node:tls";
import { isIP } from "node:net";
import type { Conninfo } from "./conninfo.ts";

/**
 * - `disable`: no TLS
 * - `prefer`: TLS without checking the certificate. Where the server has none: in the clear on
 *   loopback, refused anywhere else (libpq would go on in the clear, and an attacker in between can
 *   make it do so)
 * - `require`: TLS without checking the certificate, as in libpq: safe from listeners, not from
 *   someone who answers in the server's name
 * - `verify-ca`: the certificate must come from the authority of `sslrootcert`, whatever name it bears. Without one
 *   as `verify-full`: public authorities give anybody a certificate for some name
 * - `verify-full`: it must come from a trusted authority, and be for this host
 *
 * Cloudflare Workers check as `verify-full` does, with public authorities only, in every mode but
 * `disable`, and ask for TLS before they start it also with `tlsNegotiation: "direct"`.
 */
export type TlsMode = "disable" | "prefer" | "require" | "verify-ca" | "verify-full";

/** Every mode, for messages. */
export const TLS_MODES = ["disable", "prefer", "require", "verify-ca", "verify-full"] as const;

/** Ready to use: no TLS, or TLS with Node's own options. */
export type TlsPlan =
  | { readonly on: false }
  | {
    readonly on: true;
    /** Whether to go on in the clear when the server says it has no TLS. */
    readonly orClear: boolean;
    /** Start with TLS at once instead of asking first (PostgreSQL 17, `sslnegotiation=direct`). */
    readonly direct: boolean;
    readonly options: ConnectionOptions;
    /**
     * What of the options the caller wrote. workerd gets nothing else: it checks the certificate against
     * public authorities and the host's name, whatever the mode, and refuses to be told so.
     */
    readonly own: ConnectionOptions;
  };

/** Whether a host is this machine: `localhost`, 127.0.0.0/8, `::1`, a Unix socket's folder. */
export function isLoopback(host: string): boolean {
  return host.startsWith("/") || host === "localhost" || host.endsWith(".localhost") ||
    host === "::1" || (isIP(host) === 4 && host.startsWith("127."));
}

/** Whether a word is a mode. */
export function isTlsMode(word: unknown): word is TlsMode {
  return TLS_MODES.some((mode) => mode === word);
}

/**
 * Turns what was asked for into what is done; nothing asked: `verify-full`, none on loopback. `credentials` belong to a
 * mode; options for `tls.connect` have their own.
 */
export function planTls(
  asked: TlsMode | ConnectionOptions | undefined,
  host: string,
  direct: boolean,
  credentials: ConnectionOptions = {},
): TlsPlan {
  const wanted = asked ?? (isLoopback(host) ? "disable" : "verify-full");
  // A Unix socket never leaves the machine, and PostgreSQL speaks no TLS on one.
  if (wanted === "disable" || host.startsWith("/")) return { on: false };
  // `host` is for the certificate's check only. Without it Node compares with "localhost" where the
  // address is an IP, which has no `servername` (RFC 6066 forbids it).
  const whom: ConnectionOptions = isIP(host) === 0 ? { host, servername: host } : { host };
  if (typeof wanted === "object") {
    return { on: true, orClear: false, direct, options: { ...whom, ...wanted }, own: wanted };
  }
  const orClear = wanted === "prefer" && isLoopback(host);
  const options = { ...whom, rejectUnauthorized: wanted.startsWith("verify-"), ...credentials };
  if (wanted === "verify-ca" && options.ca) options.checkServerIdentity = () => undefined;
  return { on: true, orClear, direct, options, own: credentials };
}

/** What a connection string says of TLS. */
export interface TlsParts {
  tls?: TlsMode;
  /** Out of the files that it names. */
  credentials?: ConnectionOptions;
  tlsNegotiation?: "postgres" | "direct";
  bindsChannel?: boolean;
}

/** Says what is wrong with a parameter. */
export type Refuse = (name: string, found: string, allowed: string) => void;

/** Other words for a mode. libpq's `allow` begins in the clear, which nothing here does unless told to. */
const SYNONYMS: Readonly<Record<string, TlsMode>> = {
  allow: "prefer",
  "no-verify": "require",
  true: "verify-full",
  1: "verify-full",
  false: "disable",
  0: "disable",
};

/** Parameters that name a file, and what `tls.connect` calls its content. */
const FILES = { sslrootcert: "ca", sslcert: "cert", sslkey: "key", sslcrl: "crl" } as const;

/** Every parameter that {@link readTls} knows. Those of the last line say nothing that Node's TLS does not decide itself. */
export const TLS_PARAMETERS: ReadonlySet<string> = new Set([
  ...Object.keys(FILES),
  ..."sslmode ssl sslaccept sslnegotiation channel_binding gssencmode sslpassword".split(" "),
  ..."sslsni sslcompression sslcertmode uselibpqcompat".split(" "),
]);

/** Reads them all at once: in no order may one of them weaken another. */
export function readTls(said: Conninfo, refuse: Refuse): TlsParts {
  const parts: TlsParts = {};
  const credentials = readFiles(said, refuse);
  if (credentials !== undefined) parts.credentials = credentials;
  const mode = modeOf(said, refuse);
  if (mode !== undefined) parts.tls = mode;
  const negotiation = said.get("sslnegotiation");
  if (negotiation === "postgres" || negotiation === "direct") parts.tlsNegotiation = negotiation;
  else if (negotiation !== undefined) refuse("sslnegotiation", "another word", "postgres, direct");
  const binding = said.get("channel_binding");
  if (binding !== undefined && !["disable", "prefer", "require"].includes(binding)) {
    refuse("channel_binding", "another word", "disable, prefer, require");
  }
  if (said.get("gssencmode") === "require") {
    const allowed = "sslmode=verify-full in its place: holdfast encrypts by TLS, not by GSSAPI";
    refuse("gssencmode", "require", allowed);
  }
  if (binding === "require") parts.bindsChannel = true;
  // Both ask for proof of who answers.
  if (binding === "require" || said.get("sslrootcert") === "system") parts.tls = "verify-full";
  // As in libpq: who names an authority wants it asked.
  else if (credentials?.ca !== undefined && (mode === "require" || mode === "prefer")) {
    parts.tls = "verify-ca";
  }
  return parts;
}

/** The mode that is written, in whichever words. */
export function modeOf(said: Conninfo, refuse: Refuse): TlsMode | undefined {
  const name = said.has("sslmode") ? "sslmode" : "ssl";
  const word = said.get(name);
  if (word === undefined) {
    return said.get("sslaccept") === "accept_invalid_certs" ? "require" : undefined;
  }
  if (word === "require" && said.get("sslaccept") === "strict") return "verify-full";
  if (isTlsMode(word)) return word;
  const mode = Object.hasOwn(SYNONYMS, word) ? SYNONYMS[word] : undefined;
  if (mode === undefined) refuse(name, "another word", TLS_MODES.join(", "));
  return mode;
}

function readFiles(said: Conninfo, refuse: Refuse): ConnectionOptions | undefined {
  const options: ConnectionOptions = {};
  for (const [name, option] of Object.entries(FILES)) {
    const path = said.get(name);
    if (path === undefined || (name === "sslrootcert" && path === "system")) continue;
    const content = readFile(path);
    const allowed = `its content in the option tls: { ${option} }`;
    if (content === undefined) refuse(name, "a file that cannot be read here", allowed);
    else options[option] = content;
  }
  const passphrase = said.get("sslpassword");
  if (passphrase !== undefined) options.passphrase = passphrase;
  return Object.keys(options).length === 0 ? undefined : options;
}

/** `undefined`: it is not there, or may not be read. */
export function readFile(path: string): string | undefined {
  try {
    // An import would fail where there are no files.
    return process.getBuiltinModule("node:fs").readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
