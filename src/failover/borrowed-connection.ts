/**
 * Connections of a failover. An idle connection is borrowed from the pool, if there is one, as no call can write while a new
 * one is opened. It goes back to the pool afterwards, because an idle connection that breaks is the first sign of a dead server.
 *
 * @module
 */

import type { Connection } from "../ports/connector.ts";
import type { Lease } from "../pool/lease.ts";
import { noResponse } from "../pool/pool-failure.ts";
import { type Bound, withTimeout } from "../async/wait.ts";
import type { HealthEndpoint } from "../health/state.ts";

/** One connection, borrowed from its endpoint's pool or opened for the failover. */
export class BorrowedConnection {
  readonly connection: Connection;
  /** Whether it ran anything but queries: its session may hold a lock then. */
  hasActed = false;
  readonly #endpoint: HealthEndpoint;
  readonly #lease: Lease | undefined;

  constructor(endpoint: HealthEndpoint, connection: Connection, lease?: Lease) {
    this.#endpoint = endpoint;
    this.connection = connection;
    this.#lease = lease;
  }

  /** Closes the connection. The server then frees all that its session holds. */
  destroy(): void {
    const because = this.hasActed ? "carries session state" : "failed a probe";
    this.connection.destroy();
    if (this.#lease !== undefined) this.#endpoint.pool.left(this.#lease, because);
  }

  /** Gives the connection to the pool, or closes it. Nothing may run on it. Never rejects. */
  async release(bound: Bound): Promise<void> {
    const { pool, member } = this.#endpoint;
    const askedAt = bound.clock.now();
    // Each failover opens a new connection to the primary: the pool would grow with each.
    const stays = !this.#isBeside && (this.#lease !== undefined || member.role !== "primary");
    if (!stays || !(await this.#clear(bound))) return this.destroy();
    if (this.#lease === undefined) pool.adopt(this.connection, askedAt, "a failover left it");
    else pool.takeBack(this.#lease, bound.clock.now());
  }

  /** Whether the connection bypasses the pooler. Calls must not use such a connection. */
  get #isBeside(): boolean {
    return this.#endpoint.connector.direct !== undefined;
  }

  /** Hands the connection over to the calls that wait for the new primary. Never rejects. */
  async handOver(bound: Bound): Promise<void> {
    if (this.#isBeside) return this.destroy();
    const { pool } = this.#endpoint;
    const askedAt = bound.clock.now();
    // Before it is cleared: a connection given up meanwhile must not come back.
    if (this.#lease !== undefined) pool.renew(this.#lease);
    // Counted as connecting, so that the pool opens no other connection for the first waiting call.
    pool.permits.connecting++;
    const isClear = await this.#clear(bound);
    pool.permits.connecting--;
    // A session that still reports a replica would change the topology back.
    if (!isClear || this.connection.toldRole === "replica") {
      this.destroy();
      pool.ended();
    } else if (this.#lease === undefined) {
      pool.adopt(this.connection, askedAt, "a failover left it");
    } else pool.takeBack(this.#lease, bound.clock.now());
  }

  /** Gives its lock back. Resolves to whether the connection is as good as new. */
  async #clear(bound: Bound): Promise<boolean> {
    const { replication, usable } = this.connection;
    if (!this.hasActed || !usable || replication === undefined) return usable;
    try {
      await withTimeout(
        replication.unlock(),
        bound,
        () => noResponse("The lock was not given back in time"),
      );
      return true;
    } catch {
      return false;
    }
  }
}

/** Borrows an idle connection; `undefined`: there is none. */
export function borrowIdleConnection(endpoint: HealthEndpoint): BorrowedConnection | undefined {
  const lease = endpoint.pool.lend();
  return lease && new BorrowedConnection(endpoint, lease.connection, lease);
}
