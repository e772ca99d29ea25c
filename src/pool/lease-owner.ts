/**
 * Gives all calls of one caller the same connection. Unlike a reserved connection, it is idle in its pool between the
 * calls, and these take the usual path: with retries, validation, health checks and statistics.
 *
 * @module
 */

import type { Bound } from "../async/wait.ts";
import type { CloseReason } from "../model/connection-event.ts";
import { clearSession } from "./session-reset/clear-session.ts";
import type { Reading } from "./session-reset/session-readings.ts";
import { heldBy, type Lease, type Owner, type Waiter } from "./lease.ts";
import type { Pool } from "./pool.ts";

/** An attempt of one of the owner's calls. */
export interface OwnWaiter extends Waiter {
  readonly pool: Pool;
  readonly isSettled: boolean;
  readonly operation: Waiter["operation"] & { readonly attempts: number };
}

/** Owns at most one connection at a time. */
export abstract class LeaseOwner implements Owner {
  abstract readonly isPrivate: boolean;
  /** `kept`: the server session is known to belong to the connection. */
  abstract readonly lending: string | undefined;
  lease: Lease | undefined;
  protected pool: Pool | undefined;
  /** Behind a pooler, from the first statement on. */
  #reading: Reading | undefined;
  #signal: AbortSignal | undefined;
  readonly #listener = { abort(): void {} };
  readonly #waiting: (() => void)[] = [];

  abstract keeps(because: CloseReason): boolean;

  /** With `frees`, gives up the idle connection unless the owner needs its session. */
  abstract check(frees: boolean): Promise<void>;

  /** As `Pool.acquire`. If a health check is using the connection, the attempt waits for it. */
  acquire(waiter: OwnWaiter, now: number): Lease | undefined {
    const { pool, operation } = waiter;
    // The server behind the address may have changed, and the retry would fail as the first attempt did.
    if (operation.attempts > 1 && this.isRetired) void this.check(true);
    const lease = pool === this.pool ? pool.takeValidated(now, this) : undefined;
    if (lease) return heldBy(lease, waiter, now);
    if (pool !== this.pool) return pool.acquire(waiter, now);
    void this.returned().then(() => {
      const next = waiter.isSettled ? undefined : this.acquire(waiter, pool.clock.now());
      if (next) waiter.granted(next);
    });
    return undefined;
  }

  review(): void {
    while (this.#waiting.length > 0) this.#waiting.shift()?.();
  }

  /** Resolves when the connection may have become idle, or is gone. */
  protected returned(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Whether other callers wait, and no connection can be opened for them. */
  protected get isAwaited(): boolean {
    const { pool } = this;
    if (!pool) return false;
    const { waiting, connecting, checking, allowed } = pool.permits;
    if (pool.counts.refusal) return waiting > 0;
    return waiting > connecting + checking && pool.size >= allowed;
  }

  protected get isRetired(): boolean {
    return this.lease?.generation !== this.pool?.generation;
  }

  /** `lease` is in use for the owner. Its calls share one listener on their `signal`, which is slow to add. */
  protected own(pool: Pool, lease: Lease, signal: AbortSignal): void {
    this.#signal = signal;
    pool.abortListeners.add(signal, this.#listener);
    this.pool = pool;
    this.lease = lease;
    lease.owner = this;
  }

  /**
   * Called before each statement. Reads a pooler's server session before the first, if it belongs to the connection.
   * Otherwise the owner has to close a connection on which a setting may have changed.
   */
  protected readSession(lease: Lease): Promise<void> | undefined {
    const { connection, isViaPooler } = lease;
    if (!isViaPooler || lease !== this.lease || this.#reading) return undefined;
    this.#reading = { found: undefined, isComplete: true };
    if (!connection.mayHaveConnectQuery || this.lending !== "kept") return undefined;
    return this.pool?.readings.read(connection, this.#reading);
  }

  protected disown(): void {
    if (this.#reading) this.pool?.readings.end(this.#reading);
    this.#reading = undefined;
    if (this.lease) this.lease.owner = undefined;
    if (this.#signal) this.pool?.abortListeners.delete(this.#signal, this.#listener);
    this.lease = undefined;
    this.pool = undefined;
    this.review();
  }

  /** Closes the connection, because its server is no longer the right one. */
  protected cut(): void {
    const { pool, lease } = this;
    if (!pool || !lease) return;
    pool.takeIdle(this);
    this.keeps("role changed");
    lease.connection.destroy();
    pool.destroy(lease, "role changed");
  }

  /** Returns the connection, which the owner has taken, to all callers. `discard`: a SET may have run. Never rejects. */
  protected async giveBack(
    how: "reuse" | "reset" | "discard" | "close",
    bound: Bound,
  ): Promise<void> {
    const pool = this.pool as Pool, lease = this.lease as Lease, { permits, clock } = pool;
    const keepsSession = this.lending === "kept";
    const reading = keepsSession ? this.#reading : undefined;
    this.disown();
    let isFit = how === "reuse";
    if (how === "reset" || how === "discard") {
      // As during a validation, a waiting caller will get this connection, and needs no other owner's.
      permits.inUse--;
      permits.checking++;
      lease.state = "checking";
      isFit = await clearSession(lease.connection, pool, bound, {
        dialect: "postgres",
        mayHaveSet: how === "discard",
        keepsSession,
        reading,
      });
      lease.state = "inUse";
      permits.checking--;
      permits.inUse++;
    }
    if (isFit && pool.keeps) pool.putBack(lease, clock.now());
    else pool.release(lease, isFit, clock.now());
  }
}
