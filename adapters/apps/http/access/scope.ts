/**
 * Callers and their permissions.
 *
 * @module
 */

/**
 * What a token allows. `write` includes `read`; `admin` includes everything.
 *
 * - `stats`: read statistics and events
 * - `read`: run statements in read-only transactions
 * - `write`: run any statement
 * - `admin`: isolate, release, add and remove endpoints, fail over
 */
export type Scope = "stats" | "read" | "write" | "admin";

/** The authenticated sender of a request. */
export interface Caller {
  /** Identifies the caller in audit records and for rate limiting. It must not be a secret. */
  readonly name: string;
  readonly scopes: readonly Scope[];
  /** When the caller's access and event streams end; epoch milliseconds, or a date. @default {undefined}: never */
  readonly expiresAt?: number | Date;
}

/** An entry of `options.tokens`: a token's hash, and the caller that the token identifies. */
export interface TokenEntry extends Caller {
  /** The result of `hashToken()`: `"sha256:…"`. */
  readonly hash: string;
}

/** All scopes, from the least to the most privileged. */
export const SCOPES: readonly Scope[] = ["stats", "read", "write", "admin"];

/** Whether the caller has `scope`, or a scope that includes it. */
export function hasScope({ scopes }: Caller, scope: Scope): boolean {
  return scopes.includes(scope) || scopes.includes("admin") ||
    (scope === "read" && scopes.includes("write"));
}
