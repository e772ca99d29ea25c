/**
 * Validates lease requests.
 *
 * @module
 */

import { isId } from "../../../src/sharing/rules/read-json.ts";
import { StoreError } from "../../../src/errors.ts";
import type { LeaseRequest } from "../../../src/ports/store.ts";

/** The longest lease: one day. A holder that crashes blocks all other processes until its lease expires. */
export const MAX_LEASE_MS = 86_400_000;

/** Returns the request with `ttlMs` rounded up. Throws a `StoreError` if the request is invalid. */
export function readLease({ name, holder, ttlMs }: LeaseRequest): LeaseRequest {
  const whole = Math.ceil(ttlMs);
  if (whole >= 1 && whole <= MAX_LEASE_MS) return { ...readHolder({ name, holder }), ttlMs: whole };
  throw new StoreError(
    `A lease lasts 1 to ${MAX_LEASE_MS} ms (a day), not ${String(ttlMs)}.`,
  );
}

/** Returns the lease's name and holder. Throws a `StoreError` if either is invalid. */
export function readHolder(
  { name, holder }: Pick<LeaseRequest, "name" | "holder">,
): Pick<LeaseRequest, "name" | "holder"> {
  if (isId(name) && isId(holder)) return { name, holder };
  throw new StoreError(
    "Lease and holder names are 1 to 128 characters, without control characters.",
  );
}
