/**
 * HMAC-SHA256 signatures with WebCrypto, which every runtime has.
 *
 * The key is imported for each call, because a promise from one request of a Worker must not be awaited in another.
 *
 * @module
 */

import type { Signer } from "../../../src/ports/signer.ts";

/** Creates a signer whose key is `secret`. */
export function webSigner(secret: string): Signer {
  return {
    async sign(text) {
      const key = await keyOf(secret, "sign");
      return base64url(new Uint8Array(await crypto.subtle.sign("HMAC", key, bytesOf(text))));
    },
    async verify(text, signature) {
      const bytes = fromBase64url(signature);
      if (bytes === undefined) return false;
      const key = await keyOf(secret, "verify");
      return await crypto.subtle.verify("HMAC", key, bytes, bytesOf(text));
    },
  };
}

function keyOf(secret: string, use: "sign" | "verify"): Promise<CryptoKey> {
  const algorithm = { name: "HMAC", hash: "SHA-256" };
  return crypto.subtle.importKey("raw", bytesOf(secret), algorithm, false, [use]);
}

function bytesOf(text: string): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(text);
}

function base64url(bytes: Uint8Array): string {
  return btoa(String.fromCharCode(...bytes))
    .replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

function fromBase64url(text: string): Uint8Array<ArrayBuffer> | undefined {
  try {
    const binary = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
    return Uint8Array.from(binary, (char) => char.charCodeAt(0));
  } catch {
    return undefined;
  }
}
