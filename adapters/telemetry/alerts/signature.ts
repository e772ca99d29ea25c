/**
 * The symmetric signature of Standard Webhooks 1.0.0 (standardwebhooks.com): a base64 HMAC-SHA256 of
 * `id.timestamp.body`. Uses WebCrypto, which every supported runtime has.
 *
 * @module
 */

/** Decodes a secret of the form `whsec_<base64>`. Returns `undefined` if the base64 is invalid. */
export function secretBytes(secret: string): Uint8Array<ArrayBuffer> | undefined {
  try {
    return Uint8Array.from(atob(secret.replace(/^whsec_/, "")), (char) => char.charCodeAt(0));
  } catch {
    return undefined;
  }
}

/** The fields that the signature covers. */
export interface SignedContent {
  readonly id: string;
  /** The Unix time of this delivery attempt, in seconds. */
  readonly timestamp: number;
  readonly body: string;
}

/**
 * Returns the value of the `webhook-signature` header. It has one signature per secret, so that secrets can be rotated
 * without rejected deliveries.
 */
export async function signatures(
  secrets: readonly Uint8Array<ArrayBuffer>[],
  { id, timestamp, body }: SignedContent,
): Promise<string> {
  const content = new TextEncoder().encode(`${id}.${timestamp}.${body}`);
  const all = await Promise.all(secrets.map((secret) => sign(secret, content)));
  return all.map((signature) => `v1,${signature}`).join(" ");
}

async function sign(
  secret: Uint8Array<ArrayBuffer>,
  content: Uint8Array<ArrayBuffer>,
): Promise<string> {
  const algorithm = { name: "HMAC", hash: "SHA-256" };
  const key = await crypto.subtle.importKey("raw", secret, algorithm, false, ["sign"]);
  const bytes = new Uint8Array(await crypto.subtle.sign("HMAC", key, content));
  return btoa(String.fromCharCode(...bytes));
}
