/**
 * The pool of one request and one endpoint, where connections cannot outlive their request
 * (Workers).
 *
 * @module
 */

import type { Connector } from "../ports/connector.ts";
import { EarlyReads } from "./early-reads.ts";
import type { Lease, Waiter } from "./lease.ts";
import { type ConnectionBudget, MAX_CONNECTIONS_PER_ENDPOINT } from "./connection-budget.ts";
import { Pool } from "./pool.ts";
import type { PoolEnvironment, PoolLimits, PoolWatch } from "./pool-limits.ts";
import type { PoolEndpoint, WaitUntil } from "./state.ts";

/** The environment of a request's pool. */
export interface RequestPoolEnvironment extends PoolEnvironment {
  readonly endpoint: PoolEndpoint;
  readonly budget: ConnectionBudget;
  readonly waitUntil: WaitUntil;
  /** A statement or a transaction has ended, and its caller goes on. */
  readonly onRelease: () => void;
}

/** A pool that shares its limit with the request's other pools. */
export class RequestPool extends Pool {
  readonly waitUntil: WaitUntil;
  readonly earlyReads: EarlyReads = new EarlyReads(this);
  readonly #endpoint: PoolEndpoint;
  readonly #budget: ConnectionBudget;
  readonly #onRelease: () => void;
  #connector: Connector;
  #generation: number;

  constructor(environment: RequestPoolEnvironment, limits: PoolLimits, watch: PoolWatch) {
    const { endpoint } = environment;
    // Statements that a request starts together would otherwise wait for each other's logins.
    const maxConnecting = limits.isMaxConnectingDefault === true
      ? MAX_CONNECTIONS_PER_ENDPOINT
      : limits.maxConnecting;
    super(endpoint.connector, environment, { ...limits, maxConnecting }, watch);
    this.#endpoint = endpoint;
    this.#budget = environment.budget;
    this.#onRelease = environment.onRelease;
    this.waitUntil = environment.waitUntil;
    this.#connector = endpoint.connector;
    this.#generation = endpoint.pool.generation;
    this.#budget.join(this);
  }

  /**
   * Applies what other requests have found out: the endpoint has another role, or another client.
   * The limit of connections rises to `max`.
   */
  follow(max: number): void {
    if (max > this.permits.most) {
      this.permits.most = max;
      this.allow(max);
    }
    const { connector, pool } = this.#endpoint;
    if (this.#connector === connector && this.#generation === pool.generation) return;
    this.#generation = pool.generation;
    if (this.#connector === connector) return this.clear("retired");
    this.#connector = connector;
    this.rebuild(connector);
  }

  /** How many more connections it may open. */
  room(): number {
    return this.#budget.room(this);
  }

  /** Opens connections after another pool made room. */
  grow(): void {
    super.ended();
  }

  /** Closes an idle connection; `false`: there is none. */
  closeIdle(): boolean {
    const lease = this.takeIdle();
    if (lease === undefined) return false;
    this.permits.inUse--;
    this.left(lease, "idle");
    return true;
  }

  override forget(waiter: Waiter): void {
    this.earlyReads.forget(waiter);
    super.forget(waiter);
  }

  override cancelUnwantedConnects(): void {
    if (!this.earlyReads.hasWaiters) super.cancelUnwantedConnects();
  }

  override release(lease: Lease, reuse: boolean, now: number): void {
    this.earlyReads.abandon(lease.connection);
    super.release(lease, reuse, now);
    this.#onRelease();
    this.#budget.freed();
  }

  override putBack(lease: Lease, now: number): void {
    super.putBack(lease, now);
    this.#budget.freed();
  }

  override ended(): void {
    super.ended();
    this.#budget.freed();
  }
}
