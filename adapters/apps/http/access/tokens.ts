/**
 * Creates and verifies tokens. A SHA-256 hash is enough: unlike a password, 256 random bits need no slow hash.
 *
 * @module
 */

import { builtinModule } from "../../../shared/runtimes/async-local.ts";
import type { Caller, TokenEntry } from "./scope.ts";
import { sha256Of } from "../../../shared/web/hex.ts";

/** The random bytes in a token: 256 bits. */
const BYTES = 32;
const HASH = /^sha256:[0-9a-f]{64}$/;
/** A longer token is rejected without being hashed. */
const MAX_CHARACTERS = 1_000;

/**
 * Node's synchronous `crypto.hash`, if available. On Node, Web Crypto hands each digest to the thread pool, which costs
 * far more than the hashing itself.
 */
function hashSync(text: string): string | undefined {
  try {
    return builtinModule<{ hash(algorithm: string, text: string): string }>("node:crypto")
      ?.hash?.("sha256", text);
  } catch {
    // Edge runtimes have stubs of Node's API that throw.
    return undefined;
  }
}

/**
 * Creates a token of 256 random bits: `"hf_"` and 43 characters. Give the token to the caller, and store only its hash
 * (see `hashToken`).
 */
export function newToken(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(BYTES));
  const text = btoa(String.fromCharCode(...bytes));
  return `hf_${text.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`;
}

/** Hashes a token for `options.tokens`. The result is `"sha256:"` and 64 hexadecimal digits. */
export async function hashToken(token: string): Promise<string> {
  return `sha256:${hashSync(token) ?? await sha256Of(token)}`;
}

/** Whether the value has the format that `hashToken` returns. */
export function isTokenHash(hash: unknown): hash is string {
  return typeof hash === "string" && HASH.test(hash);
}

/** Finds a token's entry, unless it has expired. Every entry is compared in full, to prevent timing attacks. */
export async function findToken(
  entries: readonly TokenEntry[],
  token: string,
): Promise<TokenEntry | undefined> {
  if (token.length > MAX_CHARACTERS) return undefined;
  const hash = await hashToken(token);
  let found: TokenEntry | undefined;
  for (const entry of entries) if (constantTimeEqual(entry.hash, hash)) found = entry;
  return found !== undefined && isValid(found) ? found : undefined;
}

/** Compares two hashes in constant time. Their lengths are equal, because `isTokenHash` has validated the options. */
function constantTimeEqual(one: string, other: string): boolean {
  let difference = one.length ^ other.length;
  for (let at = 0; at < other.length; at++) difference |= one.charCodeAt(at) ^ other.charCodeAt(at);
  return difference === 0;
}

/** Whether the caller's access has not ended. */
export function isValid({ expiresAt }: Caller): boolean {
  return expiresAt === undefined || Date.now() < Number(expiresAt);
}
