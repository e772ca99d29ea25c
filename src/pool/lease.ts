/**
 * The lease of a pooled connection, and a caller that waits for one.
 *
 * @module
 */

import { type Permits, sizeOf } from "./rules/permits.ts";
import type { Queued } from "./wait-queue.ts";
import type { Lane } from "./pipelining/rules/limits.ts";
import type { PoolCounts } from "./pool-counts.ts";
import type { CloseReason } from "../model/connection-event.ts";
import type { Failure } from "../model/failure.ts";
import type { Connection } from "../ports/connector.ts";
import type { Clock } from "../ports/runtime.ts";

/** A pooled connection and what the pool knows of it. Only the pool changes it, except for `server` and `onlyReads`. */
export interface Lease {
  readonly connection: Connection;
  state: "idle" | "checking" | "inUse" | "gone";
  /** The caller that uses it, and since when. */
  holder: Waiter | undefined;
  heldAt: number;
  /** The only caller that may use it, even when it is idle. The owner sets this. */
  owner: Owner | undefined;
  /** Since when it has been idle. */
  idleSince: number;
  /** When it last answered the health monitor; `-Infinity`: never. */
  heardAt: number;
  /** Whether it keeps the process alive. */
  isRef: boolean;
  /**
   * The pool's generation it belongs to. A connection of an older one is closed when it is
   * returned.
   */
  generation: number;
  /** The server behind it; `undefined`: it was not asked. */
  server: string | undefined;
  /** Since when its statements go to the same server: since its login, or as `noteStatement` says. */
  boundAt: number;
  /** Whether a pooler is in between, which may choose another server for each transaction. */
  readonly isViaPooler: boolean;
  /** Whether a failover, or another task that manages the servers, has sent questions over it. */
  wasLent: boolean;
  /**
   * Whether its session is read-only by its database role's default, and not because of a
   * switchover.
   */
  onlyReads: boolean;
  /** From this time on it is closed as soon as it is idle. */
  readonly expiresAt: number;
}

/** What a pool knows of the owner of a connection (`lease-owner.ts`). */
export interface Owner {
  /** Whether health checks may not use the connection either. */
  readonly isPrivate: boolean;
  /** Asked before the connection is closed. `false`: the owner has forgotten it. */
  keeps(because: CloseReason): boolean;
  /** Called when the connection has become idle, and while it is idle and other callers wait. */
  review(): void;
}

/**
 * A caller that waits for a connection. Exactly one of the two functions is called, once, unless
 * the waiter is removed.
 */
export interface Waiter extends Queued {
  /** Absent: it needs a connection of its own. */
  readonly lane?: Lane;
  /** It has just been refused a login, so none is tried for it alone. */
  readonly wasRefused?: boolean;
  granted(lease: Lease): void;
  refused(failure: Failure): void;
  /** Sends its statement with the connection's login, if that is safe (`early-reads.ts`). */
  sendEarly?(connection: Connection): Promise<unknown> | undefined;
}

/** The lease of a new connection, in use by its caller. */
export function createLease(connection: Connection, now: number, lifeMs: number): Lease {
  return {
    connection,
    state: "inUse",
    holder: undefined,
    heldAt: now,
    owner: undefined,
    idleSince: now,
    heardAt: -Infinity,
    isRef: true,
    generation: 0,
    server: undefined,
    boundAt: now,
    isViaPooler: "processId" in connection && connection.processId === undefined,
    wasLent: false,
    onlyReads: false,
    expiresAt: now + lifeMs,
  };
}

/** Notes who gets the connection. */
export function heldBy(lease: Lease, holder: Waiter, now: number): Lease {
  lease.holder = holder;
  lease.heldAt = now;
  return lease;
}

/** A statement is about to be sent on the connection. */
export function noteStatement(lease: Lease, clock: Clock): void {
  if (lease.isViaPooler && lease.connection.inTransaction !== true) lease.boundAt = clock.now();
}

/** The connection has answered a health check, which spares it the validation before its next use. */
export function noteHealthCheck(lease: Lease, answeredAt: number): void {
  lease.heardAt = answeredAt;
}

/** Why a connection that is returned is closed and not kept. */
export function whyNotKept(
  lease: Lease,
  pool: ConnectionOwner & { readonly generation: number },
  now: number,
): CloseReason | undefined {
  if (!lease.connection.usable) return "broken";
  if (lease.generation !== pool.generation) return "retired";
  return now >= lease.expiresAt && replaceable(pool) > 0 ? "lifetime" : undefined;
}

/** The pool to which the connections belong. */
export interface ConnectionOwner {
  readonly permits: Permits;
  readonly counts: PoolCounts;
}

/**
 * One if all places are taken and the last connect was refused: only a free place can show whether
 * new connections can be opened.
 */
export function replaceable({ permits, counts }: ConnectionOwner): number {
  const { refusal } = counts;
  // A full server needs the places of idle connections.
  if (!refusal || counts.isFull) return Infinity;
  return sizeOf(permits) - permits.connecting < permits.most ? 0 : 1;
}

/** Whether at least one connection is open, as far as this process knows. */
export function isAnyUsable(leases: ReadonlySet<Lease>): boolean {
  for (const { connection } of leases) if (connection.usable) return true;
  return false;
}
