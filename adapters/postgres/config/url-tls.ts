/**
 * What a connection string says of TLS: libpq's parameters, and the words of postgres.js, pg and Prisma for the same.
 *
 * @module
 */

import type { ConnectionOptions } from "node:tls";
import type { ConnectionString } from "./connection-string.ts";
import { isTlsMode, TLS_MODES, type TlsMode } from "./tls.ts";

/** What was found. */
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
const NAMES: ReadonlySet<string> = new Set([
  ...Object.keys(FILES),
  ..."sslmode ssl sslaccept sslnegotiation channel_binding sslpassword".split(" "),
  ..."sslsni sslcompression sslcertmode uselibpqcompat gssencmode".split(" "),
]);

export function isTlsParameter(name: string): boolean {
  return NAMES.has(name);
}

/** Reads them all at once: in no order may one of them weaken another. */
export function readTls(said: ConnectionString, refuse: Refuse): TlsParts {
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
  if (binding === "require") parts.bindsChannel = true;
  // Both ask for proof of who answers.
  if (binding === "require" || said.get("sslrootcert") === "system") parts.tls = "verify-full";
  // As in libpq: who names an authority wants it asked.
  else if (credentials?.ca !== undefined && (mode === "require" || mode === "prefer")) {
    parts.tls = "verify-ca";
  }
  return parts;
}

function modeOf(said: ConnectionString, refuse: Refuse): TlsMode | undefined {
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

function readFiles(said: ConnectionString, refuse: Refuse): ConnectionOptions | undefined {
  const options: ConnectionOptions = {};
  for (const [name, option] of Object.entries(FILES)) {
    const path = said.get(name);
    if (path === undefined || (name === "sslrootcert" && path === "system")) continue;
    const content = readFile(path);
    if (content === undefined) {
      refuse(
        name,
        "a file that cannot be read here",
        `its content in the option tls: { ${option} }`,
      );
    } else options[option] = content;
  }
  const passphrase = said.get("sslpassword");
  if (passphrase !== undefined) options.passphrase = passphrase;
  return Object.keys(options).length === 0 ? undefined : options;
}

function readFile(path: string): string | undefined {
  try {
    // An import would fail where there are no files.
    return process.getBuiltinModule("node:fs").readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
