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
import { quietly } from "../../../../src/model/quietly.ts";
import {
  readCertificate,
  readEcdsaSignature,
} from "../../../shared/postgres/protocol/certificate.ts";
import { isBeforeDeno28 } from "../../../shared/postgres/connecting/ignored-tls.ts";
import { connectFailure } from "../../../shared/postgres/protocol/failure.ts";
import { nodeModule } from "../../../shared/postgres/protocol/node-modules.ts";
import { MAX_CHAIN_LENGTH } from "./limits.ts";

/** The versions that have the flaw, but do not show the chain. */
const WITHOUT_CHAIN = /^2\.7\.1[34]/;

declare const Deno: { readonly version: { readonly deno: string } };

/** Rejects with a `Failure` if Deno has accepted a chain that does not lead to `ca`, or that cannot be verified. */
export async function checkChain(socket: TLSSocket, options: ConnectionOptions): Promise<void> {
  if (options.rejectUnauthorized === false || !socket.authorized) return;
  if (options.ca && WITHOUT_CHAIN.test(Deno.version.deno)) {
    const message =
      "Deno 2.7.13 and 2.7.14 cannot verify a certificate against ca: use Deno 2.8 or later";
    throw connectFailure("CERT_UNTRUSTED", message);
  }
  // The other versions before 2.8 do not have the flaw.
  if (isBeforeDeno28()) return;
  if (options.ca && !await leadsTo(options.ca, socket).catch(() => false)) {
    const message = "The server's certificate has expired, or is not signed by a trusted authority";
    throw connectFailure("CERT_UNTRUSTED", message);
  }
  if (socket.destroyed) throw connectFailure("CONNECTION_CLOSED");
  if (readCertificate(socket.getPeerCertificate().raw).isVersion1) {
    const message =
      "Deno cannot verify that the server has the key of its X.509 version 1 certificate. " +
      "Give the server one of version 3, with a subjectAltName, or use Node or Bun";
    throw connectFailure("CERT_UNTRUSTED", message);
  }
}

async function leadsTo(
  ca: NonNullable<ConnectionOptions["ca"]>,
  socket: TLSSocket,
): Promise<boolean> {
  const roots = [ca].flat()
    .flatMap((pems) => Buffer.from(pems).toString().split(/(?=-----BEGIN)/))
    .flatMap((pem) => quietly(() => parse(pem)) ?? []);
  let peer = socket.getPeerCertificate(true);
  // Anyone can encode a valid certificate so that Deno cannot parse it, and then does not need its key.
  const leaf = parse(readCertificate(peer.raw).canonical);
  if (!leaf.raw.equals(peer.raw)) return false;
  const sent: X509Certificate[] = [];
  while ((peer = peer.issuerCertificate) && sent.length < MAX_CHAIN_LENGTH) {
    sent.push(parse(peer.raw));
  }
  // A server may send its chain in any order, and with certificates that are not needed.
  const reached = new Set([leaf]);
  for (const certificate of reached) {
    const { raw, validFrom, validTo } = certificate;
    if (Date.now() < Date.parse(validFrom) || Date.now() > Date.parse(validTo)) continue;
    for (const root of roots) {
      if (root.raw.equals(raw) || await isSignedBy(certificate, root)) return true;
    }
    for (const issuer of sent) {
      if (issuer.ca && await isSignedBy(certificate, issuer)) reached.add(issuer);
    }
  }
  return false;
}

function parse(certificate: string | Buffer): X509Certificate {
  return new (nodeModule("crypto").X509Certificate)(certificate);
}

async function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): Promise<boolean> {
  if (certificate.issuer !== issuer.subject) return false;
  if (quietly(() => certificate.verify(issuer.publicKey))) return true;
  // Deno's `verify` fails for RSA-PSS and P-521, and before 2.9.5 for a hash of another size than the curve.
  for (const hashBits of [256, 384, 512]) {
    if (await verifyByWebCrypto(certificate, issuer, hashBits).catch(() => false)) return true;
  }
  return false;
}

async function verifyByWebCrypto(
  certificate: X509Certificate,
  issuer: X509Certificate,
  hashBits: number,
): Promise<boolean> {
  const { signed, signature } = readCertificate(certificate.raw);
  const jwk = issuer.publicKey.export({ format: "jwk" });
  const algorithm = {
    name: jwk.x ? "ECDSA" : "RSA-PSS",
    namedCurve: jwk.crv,
    hash: `SHA-${hashBits}`,
    saltLength: hashBits / 8,
  };
  const key = await crypto.subtle.importKey("jwk", jwk, algorithm, false, ["verify"]);
  const bytes = jwk.x
    ? readEcdsaSignature(signature, Buffer.from(jwk.x, "base64").length)
    : signature;
  return await crypto.subtle.verify(algorithm, key, bytes, signed);
}
