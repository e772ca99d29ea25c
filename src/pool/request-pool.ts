/**
 * The pool of one request and one endpoint, where connections cannot outlive their request
 * (Workers).
 *
 * @module
 */

import type { CriticalSections } from "../async/critical-sections.ts";
import type { ConnectReason } from "../model/connection-event.ts";
import type { Connection, Connector } from "../ports/connector.ts";
import { EarlyReads } from "./early-reads.ts";
import type { Lease, Waiter } from "./lease.ts";
import { Pool } from "./pool.ts";
import type { PoolEnvironment, PoolLimits, PoolWatch } from "./pool-limits.ts";
import type { PoolEndpoint, WaitUntil } from "./state.ts";

/**
 * The most connections for each session of a request to one endpoint, beside the pinned ones: postgres.js opens as many
 * on Workers (3.4.8, commit 94b7170). It saves logins, and so does not apply to fetches.
 * Cloudflare limits only pending connects, and queues those beyond six itself
 * (developers.cloudflare.com/workers/platform/limits, "simultaneous open connections").
 */
export const MAX_CONNECTIONS_PER_ENDPOINT = 3;

/** The environment of a request's pool. */
export interface RequestPoolEnvironment extends PoolEnvironment {
  readonly endpoint: PoolEndpoint;
  readonly waitUntil: WaitUntil;
  /** The endpoint's `pool.max`. */
  readonly max: () => number;
  readonly sections: CriticalSections | undefined;
  /** A statement or a transaction has ended, and its caller goes on. */
  readonly onRelease: () => void;
}

/** A pool that follows what other requests find out about its endpoint. */
export class RequestPool extends Pool {
  readonly waitUntil: WaitUntil;
  readonly earlyReads: EarlyReads = new EarlyReads(this);
  readonly #environment: RequestPoolEnvironment;
  #connector: Connector;
  #generation: number;
  #maxUnpinned = 0;
  /** During a critical section: the callers from before it, which have left the queue. */
  #suspended: Set<Waiter> | undefined;

  constructor(environment: RequestPoolEnvironment, limits: PoolLimits, watch: PoolWatch) {
    const { endpoint } = environment;
    // Statements that a request starts together would otherwise wait for each other's logins.
    const maxConnecting = limits.isMaxConnectingDefault
      ? MAX_CONNECTIONS_PER_ENDPOINT
      : limits.maxConnecting;
    // At a silent server, more would take the few pending connects that Cloudflare allows a request.
    super(endpoint.connector, environment, { ...limits, maxConnecting, opensAtOnce: false }, watch);
    this.#environment = environment;
    this.waitUntil = environment.waitUntil;
    this.#connector = endpoint.connector;
    this.#generation = endpoint.pool.generation;
  }

  /**
   * Applies what other requests have found out: the endpoint has another role, or another client.
   * The limit of connections that are not pinned rises to `max`.
   */
  follow(max: number): void {
    this.#maxUnpinned = Math.max(this.#maxUnpinned, max);
    this.#updateMax();
    const { connector, pool } = this.#environment.endpoint;
    if (this.#connector === connector && this.#generation === pool.generation) return;
    this.#generation = pool.generation;
    if (this.#connector === connector) return this.clear("retired");
    this.#connector = connector;
    this.rebuild(connector);
  }

  override acquire(waiter: Waiter, now: number): Lease | undefined {
    const lease = super.acquire(waiter, now);
    if (!lease) this.#watchForSection(waiter);
    this.#updateMax();
    return lease;
  }

  /** A call that finds its connection lost takes another one (`call/lost-while-idle.ts`). */
  override add(connection: Connection, askedAt: number, because: ConnectReason): void {
    connection.deferIdleWatch?.();
    super.add(connection, askedAt, because);
  }

  override makeAvailable(lease: Lease, now: number): void {
    super.makeAvailable(lease, now);
    this.#updateMax();
  }

  override forget(waiter: Waiter): void {
    this.#suspended?.delete(waiter);
    this.earlyReads.waiters.delete(waiter);
    super.forget(waiter);
  }

  override cancelUnwantedConnects(): void {
    if (this.earlyReads.waiters.size === 0) super.cancelUnwantedConnects();
  }

  override release(lease: Lease, reuse: boolean, now: number): void {
    this.earlyReads.abandon(lease.connection);
    super.release(lease, reuse, now);
    this.#environment.onRelease();
  }

  /** The code that has pinned a connection may wait for another call. In a critical section, any connection may be held up. */
  #updateMax(): void {
    let wanted = this.#suspended ? Infinity : this.#maxUnpinned;
    for (const { holder } of this.leases) {
      if (holder?.operation?.pinnedConnection !== undefined) wanted++;
    }
    const max = Math.min(wanted, this.#environment.max());
    if (max !== this.permits.most) this.setMax(max);
  }

  /** A caller in a critical section would wait in vain for the statements and connects from before it. */
  #watchForSection(waiter: Waiter): void {
    const { sections } = this.#environment;
    // The client keeps the tasks of a request that ends first, which must not keep the call and its parameters.
    const caller = new WeakSet([waiter]);
    sections?.ifInside(() => {
      const { size } = this;
      if (!this.#suspended) this.#suspendBefore(caller, sections);
      if (this.size === size) this.connectNow();
    });
  }

  /** With a connection of the section, the earlier callers would go on inside it. */
  #suspendBefore(caller: WeakSet<Waiter>, sections: CriticalSections): void {
    const queued = this.waiters.clear();
    const at = Math.max(0, queued.findIndex((one) => caller.has(one)));
    const since = queued[at]?.waitsSince ?? -Infinity;
    const suspended = new Set(queued.slice(0, at).filter(({ waitsSince }) => waitsSince <= since));
    for (const waiter of queued) if (!suspended.has(waiter)) this.waiters.add(waiter);
    this.permits.waiting -= suspended.size;
    this.#suspended = suspended;
    this.#updateMax();
    sections.afterwards(() => {
      this.#suspended = undefined;
      this.#updateMax();
      for (const waiter of suspended) this.requeue(waiter);
    });
  }
}
