/**
 * How a connection authenticates, and whether it is known before that who is at the other end of its socket.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import type { Target } from "../config/options.ts";
import { isLoopback, type TlsPlan } from "../config/tls.ts";
import { type Account, Authentication } from "../protocol/authentication.ts";
import { isWorkerd } from "./workerd.ts";

/** `isServerKnown`: a statement may be sent before the authentication is over. */
export function beginAuthentication(
  target: Target,
  account: Account,
  socket: Socket,
): { readonly authentication: Authentication; readonly isServerKnown: boolean } {
  const { address: { host, tls }, bindsChannel } = target;
  const binding = bindsChannel ? certificateHash(socket) : undefined;
  const isVerified = isCertificateVerified(tls, socket);
  return {
    authentication: new Authentication(account, bindsChannel ? { binding, isVerified } : undefined),
    // A caller that asks for channel binding does not rely on the certificate alone.
    isServerKnown: binding === undefined && (tls.on ? isVerified : isLoopback(host)),
  };
}

/** Whether TLS has verified the certificate and its name. */
function isCertificateVerified(tls: TlsPlan, socket: Socket): boolean {
  // With `prefer`, a server on this machine may have declined.
  if (!tls.on || !("encrypted" in socket)) return false;
  // workerd verifies both in every mode.
  if (isWorkerd) return true;
  const { rejectUnauthorized, checkServerIdentity } = tls.options;
  return rejectUnauthorized !== false && checkServerIdentity === undefined &&
    "authorized" in socket && socket.authorized === true;
}

/** The hash of a signature algorithm, by its OID: RSA (RFC 4055), then ECDSA (RFC 5758). */
const HASHES: Readonly<Record<string, string>> = {
  "2a864886f70d01010b": "sha256",
  "2a864886f70d01010c": "sha384",
  "2a864886f70d01010d": "sha512",
  "2a8648ce3d040302": "sha256",
  "2a8648ce3d040303": "sha384",
  "2a8648ce3d040304": "sha512",
};

/** For `tls-server-end-point` (RFC 5929). `undefined`: the runtime does not show the certificate, or it is signed in another way. */
function certificateHash(socket: Socket): Buffer | undefined {
  try {
    const der = Buffer.from((socket as TLSSocket).getPeerCertificate().raw);
    // A certificate is a sequence of its signed part, the algorithm and the signature (RFC 5280).
    const signed = contentAt(der, contentAt(der, 0).start);
    const oid = contentAt(der, contentAt(der, signed.end).start);
    const hash = HASHES[der.toString("hex", oid.start, oid.end)];
    return hash === undefined ? undefined : createHash(hash).update(der).digest();
  } catch {
    return undefined;
  }
}

/** Where the content of the DER element at `at` lies. */
function contentAt(der: Buffer, at: number): { readonly start: number; readonly end: number } {
  const first = der.readUInt8(at + 1);
  const lengthBytes = Math.max(0, first - 0x80);
  const start = at + 2 + lengthBytes;
  return { start, end: start + (lengthBytes === 0 ? first : der.readUIntBE(at + 2, lengthBytes)) };
}
