/**
 * Channel binding of the type `tls-server-end-point` (RFC 5929): the hash of the server's certificate.
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";

/** The hash of a signature algorithm, by its OID: RSA (RFC 4055), then ECDSA (RFC 5758). */
const HASHES: Readonly<Record<string, string>> = {
  "2a864886f70d01010b": "sha256",
  "2a864886f70d01010c": "sha384",
  "2a864886f70d01010d": "sha512",
  "2a8648ce3d040302": "sha256",
  "2a8648ce3d040303": "sha384",
  "2a8648ce3d040304": "sha512",
};

/** `undefined`: the runtime does not show the certificate, or it is signed in another way. */
export function certificateHash(socket: Socket): Buffer | undefined {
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
