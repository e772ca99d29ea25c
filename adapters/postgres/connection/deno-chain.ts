/**
 * Verifies the server's certificate chain on Deno. If its `node:tls` cannot parse a certificate, such as one of X.509
 * version 1, it only compares the issuers' names with those in `ca` (denoland/deno#36248). Without `ca` it refuses.
 *
 * `Deno.startTls` cannot serve instead: it trusts the default roots beside `ca`, and does not show the chain.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import type { X509Certificate } from "node:crypto";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import { quietly } from "../../../src/model/quietly.ts";
import { readCertificate } from "../protocol/certificate.ts";
import { connectionFailure } from "../protocol/failure.ts";
import { nodeModule } from "../protocol/node-modules.ts";
import { warnOnce } from "../protocol/warn-once.ts";

/** Limits the work that a server can cause (our choice). */
const MAX_CHAIN_LENGTH = 16;
/** These versions do not show the chain. */
const BEFORE_2_8 = /\b(?<!\.)v?2\.[0-7]\./;
/** Of those, these have the flaw. */
const FLAWED_BEFORE_2_8 = /^2\.7\.1[34]/;

/** Throws a `Failure` if Deno has accepted a chain that does not lead to `ca`. Warns of what cannot be verified. */
export function checkChainOnDeno(socket: TLSSocket, options: ConnectionOptions): void {
  const version = (globalThis as { Deno?: { version?: { deno: string } } }).Deno?.version?.deno;
  if (!version || options.rejectUnauthorized === false || !socket.authorized) return;
  if (options.secureContext || FLAWED_BEFORE_2_8.test(version)) return warnOfUnverified();
  if (BEFORE_2_8.test(version)) return;
  if (options.ca && !quietly(() => leadsTo(options.ca!, socket))) {
    const message = "The server's certificate has expired, or is not signed by a trusted authority";
    throw connectionFailure("CERT_UNTRUSTED", "connecting", message);
  }
  // Deno does not verify that the server has the key of such a certificate.
  if (readCertificate(socket.getPeerCertificate().raw).isVersion1) warnOfUnverified();
}

function warnOfUnverified(): void {
  warnOnce(
    "Deno cannot verify the server's identity. Use an X.509 version 3 certificate, tls: { ca }, and Deno 2.8 or later.",
  );
}

function leadsTo(ca: NonNullable<ConnectionOptions["ca"]>, socket: TLSSocket): boolean {
  const roots = [ca].flat()
    .flatMap((pems) => Buffer.from(pems).toString().split(/(?=-----BEGIN)/))
    .flatMap((pem) => quietly(() => parse(pem)) ?? []);
  let peer = socket.getPeerCertificate(true);
  // Anyone can encode a valid certificate so that Deno cannot parse it, and then does not need its key.
  const leaf = parse(readCertificate(peer.raw).canonical);
  if (!leaf.raw.equals(peer.raw)) return false;
  const sent: X509Certificate[] = [];
  while ((peer = peer.issuerCertificate) && sent.length < MAX_CHAIN_LENGTH) sent.push(parse(peer.raw));
  // A server may send its chain in any order, and with certificates that are not needed.
  const reached = new Set([leaf]);
  for (const certificate of reached) {
    const { raw, validFrom, validTo } = certificate;
    if (Date.now() < Date.parse(validFrom) || Date.now() > Date.parse(validTo)) continue;
    if (roots.some((root) => root.raw.equals(raw) || isSignedBy(certificate, root))) return true;
    for (const issuer of sent) if (issuer.ca && isSignedBy(certificate, issuer)) reached.add(issuer);
  }
  return false;
}

function parse(certificate: string | Buffer): X509Certificate {
  return new (nodeModule("crypto").X509Certificate)(certificate);
}

function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean | undefined {
  return certificate.issuer === issuer.subject && quietly(() => {
    const { hash, signed, signature } = readCertificate(certificate.raw);
    // The certificate's own `verify` lacks P-521, and before Deno 2.9.5 takes the hash from the curve.
    return hash
      ? nodeModule("crypto").verify(hash, signed, issuer.publicKey, signature)
      : certificate.verify(issuer.publicKey);
  });
}
