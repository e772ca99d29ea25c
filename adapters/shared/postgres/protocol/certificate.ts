/**
 * Reads the outer structure of an X.509 certificate in DER (RFC 5280, section 4.1).
 *
 * @module
 */

import { Buffer } from "node:buffer";
import { BIT_STRING, LONG_FORM, SEQUENCE, VERSION } from "./codes.ts";

type Bytes = Buffer<ArrayBuffer>;

/** The hash of a signature algorithm, by its OID: RSA (RFC 4055), then ECDSA (RFC 5758). */
const HASHES: Readonly<Record<string, string>> = {
  "2a864886f70d01010b": "sha256",
  "2a864886f70d01010c": "sha384",
  "2a864886f70d01010d": "sha512",
  "2a8648ce3d040302": "sha256",
  "2a8648ce3d040303": "sha384",
  "2a8648ce3d040304": "sha512",
};

interface CertificateParts {
  readonly signed: Bytes;
  readonly signature: Bytes;
  /** The hash of the signature algorithm, if it is in `HASHES`. */
  readonly hash: string | undefined;
  readonly isVersion1: boolean;
  /** The certificate as DER requires it: with the shortest lengths, and nothing after the signature. */
  readonly canonical: Bytes;
}

/** May throw if `der` is no certificate. */
export function readCertificate(der: Uint8Array): CertificateParts {
  const [content] = readElement(Buffer.from(der));
  const [fields, afterFields] = readElement(content);
  const [algorithm, afterAlgorithm] = readElement(afterFields);
  const [oid] = readElement(algorithm);
  // The first byte of a bit string counts its unused bits.
  const signature = readElement(afterAlgorithm)[0].subarray(1);
  const signed = element(SEQUENCE, fields);
  const bits = element(BIT_STRING, Buffer.alloc(1), signature);
  return {
    signed,
    signature,
    hash: HASHES[oid.toString("hex")],
    isVersion1: fields[0] !== VERSION,
    canonical: element(SEQUENCE, signed, element(SEQUENCE, algorithm), bits),
  };
}

/** Converts an ECDSA signature to WebCrypto's format: its two integers, each of `size` bytes. */
export function readEcdsaSignature(signature: Bytes, size: number): Bytes {
  const [r, rest] = readElement(readElement(signature)[0]);
  const [s] = readElement(rest);
  return Buffer.concat(
    [r, s].map((integer) => Buffer.concat([Buffer.alloc(size), integer]).subarray(-size)),
  );
}

function readElement(der: Bytes): [content: Bytes, rest: Bytes] {
  const first = der.readUInt8(1);
  const lengthBytes = Math.max(0, first - LONG_FORM);
  const start = 2 + lengthBytes;
  const end = start + (lengthBytes === 0 ? first : der.readUIntBE(2, lengthBytes));
  return [der.subarray(start, end), der.subarray(end)];
}

function element(tag: number, ...parts: Buffer[]): Bytes {
  const { length } = Buffer.concat(parts);
  const lengthBytes = length >> 8 ? [length >> 8, length] : [length];
  if (length >= LONG_FORM) lengthBytes.unshift(LONG_FORM + lengthBytes.length);
  return Buffer.concat([Buffer.from([tag, ...lengthBytes]), ...parts]);
}
