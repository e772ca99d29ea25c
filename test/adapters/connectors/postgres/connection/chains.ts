/** Valid and forged certificates for `localhost`, made by `openssl`. */

import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const SERVER = "subjectAltName=DNS:localhost,IP:127.0.0.1";
export const AUTHORITY = "basicConstraints=critical,CA:TRUE";

export interface Issued {
  readonly path: string;
  readonly cert: string;
  readonly key: string;
}

interface Order {
  /** Without it, the certificate is self-signed. */
  readonly by?: Issued;
  readonly name?: string;
  /** Without them, OpenSSL before 3.2 writes version 1. */
  readonly extensions?: string;
  readonly keyType?: string;
  readonly flags?: string;
}

export const curve = (name: string): string => `ec -pkeyopt ec_paramgen_curve:${name}`;

export function issuerIn(folder: string): (order: Order) => Issued {
  let count = 0;
  const openssl = (line: string) =>
    execFileSync("openssl", line.trim().split(/ +/), { cwd: folder, stdio: "pipe" });
  return ({ by, name = "localhost", extensions, keyType = curve("P-256"), flags = "" }) => {
    const path = join(folder, String(++count));
    openssl(
      `req -new -newkey ${keyType} -nodes -subj /CN=${name} -keyout ${path}.key -out request`,
    );
    writeFileSync(join(folder, "extensions"), extensions ?? "");
    const signer = by ? `-CA ${by.path}.crt -CAkey ${by.path}.key` : `-signkey ${path}.key`;
    openssl(
      `x509 -req -in request ${signer} -out ${path}.crt ${
        extensions ? "-extfile extensions" : ""
      } ${flags}`,
    );
    return {
      path,
      cert: readFileSync(`${path}.crt`, "utf8"),
      key: readFileSync(`${path}.key`, "utf8"),
    };
  };
}

/** Writes a revocation list that names `leaf`, and returns its path. */
export function revoke(leaf: Issued, { path }: Issued): string {
  writeFileSync(`${path}.index`, "");
  writeFileSync(`${path}.cnf`, `[ca]\ndefault_ca=own\n[own]\ndatabase=${path}.index\n`);
  const ca = `ca -config ${path}.cnf -cert ${path}.crt -keyfile ${path}.key -md sha256`;
  for (const step of [`-revoke ${leaf.path}.crt`, `-gencrl -crldays 1 -out ${path}.crl`]) {
    execFileSync("openssl", `${ca} ${step}`.split(" "), { stdio: "pipe" });
  }
  return `${path}.crl`;
}
