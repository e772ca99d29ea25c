/**
 * In-memory leases for the clients of one process.
 *
 * @module
 */

import { StoreError } from "../../../src/errors.ts";
import type { Clock } from "../../../src/ports/runtime.ts";
import type { LeasingStore } from "../../../src/ports/store.ts";
import { readHolder, readLease } from "../cell/lease-request.ts";

/** The maximum number of simultaneous leases (our choice). Acquiring more throws. holdfast itself uses one or two. */
const MAX_LEASES = 64;

interface MemoryLease {
  readonly holder: string;
  readonly token: number;
  readonly until: number;
}

/** Creates an empty lease table. All leases share one counter, so a fencing token is never reused. */
export function createLeases(clock: Pick<Clock, "now">): Pick<LeasingStore, "lease" | "unlease"> {
  const leases = new Map<string, MemoryLease>();
  let tokens = 0;

  return {
    async lease(request) {
      const { name, holder, ttlMs } = readLease(request);
      const now = clock.now();
      for (const [key, { until }] of leases) if (until <= now) leases.delete(key);
      const before = leases.get(name);
      if (before !== undefined && before.holder !== holder) {
        return { held: false, retryAfterMs: before.until - now };
      }
      if (before === undefined && leases.size >= MAX_LEASES) {
        throw new StoreError(`The memory store is at its limit of ${MAX_LEASES} leases.`);
      }
      const token = before?.token ?? ++tokens;
      leases.set(name, { holder, token, until: now + ttlMs });
      return { held: true, token, forMs: ttlMs };
    },
    async unlease(request) {
      const { name, holder } = readHolder(request);
      if (leases.get(name)?.holder === holder) leases.delete(name);
    },
  };
}
