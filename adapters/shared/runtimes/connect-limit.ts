/**
 * Decides whether a connect or fetch of a Worker may begin. Cloudflare queues a request's seventh one that has no answer
 * (developers.cloudflare.com/workers/platform/limits, "simultaneous open connections"). A fetch can be aborted, but a
 * connect to a host that drops packets stays pending for about 21 s, also after `close()` (cloudflare/workerd#2060).
 *
 * @module
 */

import type { SlotUse } from "../../../src/ports/connect-slots.ts";

/** The sixth is left for the application's own `fetch`. */
export const MAX_PENDING = 5;
/** A connect counts for this long, unless its end is reported. */
export const PENDING_MS = 21_500;
/**
 * A silent server is probed about once a second. Its last slot skips one of those probes, so that its slots last for as
 * long as all six would (our choice).
 */
const LAST_SLOT_PAUSE_MS = 2_000;
/** Until a connect to a server has been abandoned, it leaves room for so many others, which lets three logins start together. */
const RESERVED_AT_FIRST = 2;

/** A connect or fetch without an answer. */
export interface Pending {
  readonly server: string;
  readonly since: number;
  readonly isAbandoned: boolean;
}

/** One that is to begin, for a client with `servers` endpoints. */
export interface Wanted {
  readonly server: string;
  readonly use: SlotUse;
  readonly servers: number;
}

export function mayBegin(
  { server, use, servers }: Wanted,
  pending: readonly Pending[],
  now: number,
): boolean {
  // The pending statements may wait for this transaction's locks.
  if (use === "transaction") return true;
  const own = pending.filter((one) => one.server === server);
  // The rules below have left room for each server's first one.
  if (own.length === 0) return true;
  if (use === "check") return own.length < MAX_PENDING;
  const free = MAX_PENDING - pending.length;
  // With other servers to turn to, the health check that finds this one silent must not wait.
  if (use === "statement") return free > (servers > 1 ? 1 : 0);
  const others = Math.max(0, servers - new Set(pending.map((one) => one.server)).size);
  if (!own.some(({ isAbandoned }) => isAbandoned)) {
    return free > Math.min(others, RESERVED_AT_FIRST);
  }
  const lastAt = Math.max(...own.map(({ since }) => since));
  return free > others + (now - lastAt < LAST_SLOT_PAUSE_MS ? 1 : 0);
}
