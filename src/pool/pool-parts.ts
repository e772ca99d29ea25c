/**
 * A pool as its parts see it: the idle connections, the connection factory and the bulkhead. `pool.ts` and
 * `request-pool.ts` describe the members.
 *
 * @module
 */

import type { CloseReason, ConnectReason } from "../model/connection-event.ts";
import type { Connection } from "../ports/connector.ts";
import type { InContext } from "../ports/runtime.ts";
import type { EarlyReadHost, EarlyReads } from "./early-reads.ts";
import type { GracefulClose } from "./graceful-close.ts";
import type { Lease, Waiter } from "./lease.ts";
import type { PoolCounts } from "./pool-counts.ts";
import type { PoolEnvironment, PoolLimits, PoolWatch } from "./pool-limits.ts";

export interface PoolParts extends PoolEnvironment, EarlyReadHost {
  readonly limits: PoolLimits;
  readonly watch: PoolWatch;
  readonly counts: PoolCounts;
  readonly closer: GracefulClose;
  readonly generation: number;
  readonly leases: ReadonlySet<Lease>;
  /** The asynchronous contexts of the callers that wait, if a login may need them. */
  readonly callerContexts: WeakMap<Waiter, InContext> | undefined;
  progressAt: number;
  /** Keeps the platform awake for what a connection has to do after its caller was answered. */
  readonly waitUntil?: (work: Promise<unknown>) => void;
  /** Only a request's pool has them. Other connections live so long that a round trip of their login does not matter. */
  readonly earlyReads?: EarlyReads;
  requeue(waiter: Waiter, since?: number): void;
  add(connection: Connection, askedAt: number, because: ConnectReason): void;
  makeAvailable(lease: Lease, now: number): void;
  left(lease: Lease, because: CloseReason): void;
  ended(): void;
}
