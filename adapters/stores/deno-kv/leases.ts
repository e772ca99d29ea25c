/**
 * Leases in Deno KV. The fencing token has a separate key, so it keeps increasing after a lease has expired.
 *
 * @module
 */

import { StoreError } from "../../../src/errors.ts";
import type { LeaseAnswer, LeaseRequest } from "../../../src/ports/store.ts";
import { defaultSignal } from "../cell/abortable.ts";
import { newerFormatError } from "../cell/stored-state.ts";
import { MAX_LEASE_MS, readHolder, readLease } from "../cell/lease-request.ts";
import type { DenoKvAtomic, DenoKvCheck, DenoKvKey } from "./kv.ts";
import type { KvHandle } from "./kv-handle.ts";
import type { KvRequests } from "./kv-requests.ts";

/** After this many write conflicts in a row, the call fails as overloaded. */
const MAX_TRIES = 5;
/**
 * The tolerated clock skew (our choice). If a lease's remaining time exceeds its TTL by more than this, a clock must be
 * wrong, and the lease counts as expired.
 */
const MAX_SKEW_MS = 60_000;

/** The format version of a stored lease. */
const FORMAT = 1;

interface StoredLease {
  /** The format version. A lease without this field has version 1. */
  readonly v?: typeof FORMAT;
  readonly holder: string;
  readonly token: number;
  /** The expiry time, by `Date.now()`. `expireIn` is not enough, because Deno deletes expired keys with a delay. */
  readonly until: number;
  /** The requested duration. Older versions did not store it. */
  readonly ttlMs?: number;
}

/** All leases under one prefix. */
export class KvLeases {
  readonly #database: KvHandle;
  readonly #prefix: DenoKvKey;

  constructor(database: KvHandle, prefix: DenoKvKey) {
    this.#database = database;
    this.#prefix = prefix;
  }

  async lease(input: LeaseRequest): Promise<LeaseAnswer> {
    const request = readLease(input);
    const signal = defaultSignal();
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const answer = await this.#database.use(
        "to lease",
        signal,
        (kv) => this.#tryLease(kv, request, signal),
      );
      if (answer !== undefined) return answer;
    }
    throw conflictError(request.name);
  }

  async unlease(input: Pick<LeaseRequest, "name" | "holder">): Promise<void> {
    const { name, holder } = readHolder(input);
    const key = this.#leaseKey(name);
    const signal = defaultSignal();
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const isDone = await this.#database.use("to release a lease", signal, async (kv) => {
        const [check, value] = await read(kv, key, signal);
        if (parseLease(value)?.holder !== holder) return true;
        return (await kv.commit(key, (write) => write.check(check).delete(key), signal)).ok;
      });
      if (isDone) return;
    }
    throw conflictError(name);
  }

  /** Makes one attempt to acquire or renew the lease. Returns `undefined` after a write conflict. */
  async #tryLease(
    kv: KvRequests,
    { name, holder, ttlMs }: LeaseRequest,
    signal: AbortSignal,
  ): Promise<LeaseAnswer | undefined> {
    const tokenKey = [...this.#prefix, "token", name];
    const [[check, value], [tokenCheck, last]] = await Promise.all([
      read(kv, this.#leaseKey(name), signal),
      read(kv, tokenKey, signal),
    ]);
    const now = Date.now();
    const held = parseLease(value, now);
    if (held !== undefined && held.holder !== holder) {
      return { held: false, retryAfterMs: held.until - now };
    }
    // After any expiry even the same holder gets a new token, because another process may have held the lease since.
    const highest = last ?? 0;
    if (typeof highest !== "number") throw newerFormatError("deno-kv", "a lease");
    const token = held?.token ?? highest + 1;
    const lease: StoredLease = { v: FORMAT, holder, token, until: now + ttlMs, ttlMs };
    const build = (operation: DenoKvAtomic): DenoKvAtomic => {
      const write = operation.check(check, tokenCheck).set(check.key, lease, { expireIn: ttlMs });
      return token === last ? write : write.set(tokenKey, token);
    };
    const done = await kv.commit(check.key, build, signal);
    if (!done.ok) return undefined;
    return { held: true, token, forMs: Math.max(0, lease.until - Date.now()) };
  }

  #leaseKey(name: string): DenoKvKey {
    return [...this.#prefix, "lease", name];
  }
}

async function read(
  kv: KvRequests,
  key: DenoKvKey,
  signal: AbortSignal,
): Promise<[check: DenoKvCheck, value: unknown]> {
  const { value, versionstamp } = await kv.read(key, signal);
  return [{ key, versionstamp }, value];
}

/**
 * Parses a stored lease. Returns `undefined` if it is invalid or, given `now`, has expired or was written with a wrong
 * clock. Throws a `StoreError` if a newer version wrote it.
 */
function parseLease(value: unknown, now?: number): StoredLease | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { v = FORMAT, holder, token, until, ttlMs = MAX_LEASE_MS } = value as Partial<
    Record<keyof StoredLease, unknown>
  >;
  if (v !== FORMAT) throw newerFormatError("deno-kv", "a lease");
  if (
    typeof holder !== "string" || typeof token !== "number" || typeof until !== "number" ||
    typeof ttlMs !== "number"
  ) return undefined;
  const isExpired = now !== undefined && (until <= now || until > now + ttlMs + MAX_SKEW_MS);
  return isExpired ? undefined : { holder, token, until, ttlMs };
}

function conflictError(name: string): StoreError {
  return new StoreError(
    `The lease "${name}" in the deno-kv store had write conflicts ${MAX_TRIES} times in a row.`,
    { overloaded: true },
  );
}
