/**
 * The pool of one request and one endpoint, where connections cannot outlive their request
 * (Workers).
 *
 * @module
 */

import type { Connector } from "../ports/connector.ts";
import { EarlyReads } from "./early-reads.ts";
import type { Lease, Waiter } from "./lease.ts";
import { Pool } from "./pool.ts";
import type { PoolEnvironment, PoolLimits, PoolWatch } from "./pool-limits.ts";
import type { PoolEndpoint, WaitUntil } from "./state.ts";

/**
 * The most connections for each session of a request to one endpoint: postgres.js opens as many on Workers (3.4.8,
 * commit 94b7170). Cloudflare limits only pending connects, and queues those beyond six itself
 * (developers.cloudflare.com/workers/platform/limits, "simultaneous open connections").
 */
export const MAX_CONNECTIONS_PER_ENDPOINT = 3;

/** The environment of a request's pool. */
export interface RequestPoolEnvironment extends PoolEnvironment {
  readonly endpoint: PoolEndpoint;
  readonly waitUntil: WaitUntil;
  /** A statement or a transaction has ended, and its caller goes on. */
  readonly onRelease: () => void;
}

/** A pool that follows what other requests find out about its endpoint. */
export class RequestPool extends Pool {
  declare readonly waitUntil: WaitUntil;
  readonly earlyReads: EarlyReads = new EarlyReads(this);
  readonly #environment: RequestPoolEnvironment;
  #connector: Connector;
  #generation: number;

  constructor(environment: RequestPoolEnvironment, limits: PoolLimits, watch: PoolWatch) {
    const { endpoint } = environment;
    // Statements that a request starts together would otherwise wait for each other's logins.
    const maxConnecting = limits.isMaxConnectingDefault === true
      ? MAX_CONNECTIONS_PER_ENDPOINT
      : limits.maxConnecting;
    super(endpoint.connector, environment, { ...limits, maxConnecting }, watch);
    this.#environment = environment;
    this.waitUntil = environment.waitUntil;
    this.#connector = endpoint.connector;
    this.#generation = endpoint.pool.generation;
  }

  /**
   * Applies what other requests have found out: the endpoint has another role, or another client.
   * The limit of connections rises to `max`.
   */
  follow(max: number): void {
    if (max > this.permits.most) this.raiseMax(max);
    const { connector, pool } = this.#environment.endpoint;
    if (this.#connector === connector && this.#generation === pool.generation) return;
    this.#generation = pool.generation;
    if (this.#connector === connector) return this.clear("retired");
    this.#connector = connector;
    this.rebuild(connector);
  }

  override forget(waiter: Waiter): void {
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
}
