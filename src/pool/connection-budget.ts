/**
 * The connection budget of one request: its pools and its probes, for all endpoints, share one
 * limit.
 *
 * @module
 */

import { wait, type Waiting } from "../async/wait.ts";
import type { Permits } from "./rules/permits.ts";

/**
 * The most connections for each session of a request, all together. Workers open six at a time and hold a seventh
 * back; since April 2026 open ones do not count any more
 * (developers.cloudflare.com/workers/platform/limits, "simultaneous open connections").
 */
export const MAX_CONNECTIONS = 6;
/**
 * The most connections for each session of a request to one endpoint: postgres.js opens as many on Workers (3.4.8,
 * commit 94b7170).
 */
export const MAX_CONNECTIONS_PER_ENDPOINT = 3;
/**
 * This many are kept for probes: whether an endpoint is alive is asked when all its connections
 * hang.
 */
const FOR_PROBES = 1;

/** The parts of a request's pool that the budget uses. */
export interface BudgetedPool {
  readonly permits: Permits;
  readonly size: number;
  grow(): void;
  closeIdle(): boolean;
}

/** Counts the connections of one request. */
export class ConnectionBudget {
  readonly #pools: BudgetedPool[] = [];
  /** The functions that wake the probes, in the order of their arrival. */
  readonly #waitingProbes = new Set<() => void>();
  #probes = 0;
  /** How many sessions share it. */
  sessions = 1;

  /** The connections of its pools and probes. */
  get inUse(): number {
    return this.#probes + this.#open();
  }

  join(pool: BudgetedPool): void {
    this.#pools.push(pool);
  }

  /** How many more a pool may open. If there is no room, another pool closes an idle connection. */
  room(pool: BudgetedPool): number {
    if (this.#roomForPools() === 0) this.#closeIdle(pool);
    return this.#roomForPools();
  }

  /**
   * Takes a place for a probe that opens a connection of its own; `false`: none became free in
   * time.
   */
  async take(scope: Waiting, limitMs: number): Promise<boolean> {
    if (this.#roomForProbes() === 0) this.#closeIdle();
    if (this.#roomForProbes() > 0) {
      this.#probes++;
      return true;
    }
    let serve = (): void => {};
    const served = new Promise<void>((resolve) => this.#waitingProbes.add(serve = resolve));
    await wait(scope, undefined, limitMs, served);
    return !this.#waitingProbes.delete(serve);
  }

  /** Returns the place: the probe has ended, or a pool has taken over its connection. */
  release(): void {
    this.#probes--;
    this.freed();
  }

  /** Gives free places to the probes and pools that wait: a connection was closed, or is idle. */
  freed(): void {
    for (const serve of this.#waitingProbes) {
      if (this.#roomForProbes() === 0) break;
      this.#waitingProbes.delete(serve);
      this.#probes++;
      serve();
    }
    for (const pool of this.#pools) if (pool.permits.waiting > 0) pool.grow();
  }

  #roomForPools(): number {
    return Math.max(
      0,
      MAX_CONNECTIONS * this.sessions - Math.max(FOR_PROBES, this.#probes) - this.#open(),
    );
  }

  #roomForProbes(): number {
    return Math.max(0, MAX_CONNECTIONS * this.sessions - this.inUse);
  }

  #open(): number {
    return this.#pools.reduce((sum, { size }) => sum + size, 0);
  }

  #closeIdle(except?: BudgetedPool): void {
    this.#pools.find((pool) => pool !== except && pool.permits.idle > 0)?.closeIdle();
  }
}
