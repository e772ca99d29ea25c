/**
 * Gives each Workers request or Durable Object a separate `pg.Pool`, with its own clients, queue and `max`. A request
 * can be terminated at any moment without releasing its clients or firing its timers, which would exhaust a shared
 * pool.
 *
 * @module
 */

import type pg from "pg";
import { quietly } from "../../src/model/quietly.ts";
import type { ClientGroup } from "./client-group.ts";

/** The part of a pool that belongs to one request. */
export interface RequestPool {
  readonly group: ClientGroup;
  readonly pool: pg.Pool;
}

const COUNTS = ["totalCount", "idleCount", "waitingCount", "expiredCount"] as const;

/** The per-request pools behind one application pool. Each is garbage-collected with its request. */
export class RequestPools {
  readonly #pools = new WeakMap<object, RequestPool>();
  readonly #group: ClientGroup;
  readonly #shared: pg.Pool;
  readonly #create: (group: ClientGroup) => pg.Pool;

  /**
   * `shared` is the application's pool. It emits the events of all requests and reports the current request's counts.
   */
  constructor(shared: pg.Pool, group: ClientGroup, create: (group: ClientGroup) => pg.Pool) {
    this.#shared = shared;
    this.#group = group;
    this.#create = create;
    for (const name of COUNTS) {
      Object.defineProperty(shared, name, { get: () => this.#find()?.pool[name] ?? 0 });
    }
  }

  /** Returns the current request's pool, creating it on first use. Throws a `UsageError` outside a request. */
  open(): RequestPool {
    const request = this.#group.runningRequest();
    const known = this.#pools.get(request);
    if (known !== undefined) return known;
    const group = this.#group.within(request);
    const pool = this.#create(group);
    const emit = pool.emit.bind(pool);
    pool.emit = (event: string | symbol, ...args: unknown[]): boolean => {
      emit(event, ...args);
      return this.#shared.emit(event, ...args);
    };
    this.#pools.set(request, { group, pool });
    return { group, pool };
  }

  /** Ends the current request's pool once its clients are released. A later query creates a new pool. */
  async end(): Promise<void> {
    const found = this.#find();
    if (found?.group.request === undefined) return;
    const { group: { request }, pool } = found;
    this.#pools.delete(request);
    // Let pending checkouts finish first, because an ended `pg.Pool` never serves them. In a Durable Object they may
    // belong to other concurrent calls.
    while (pool.waitingCount > 0) await pool.connect().then((last) => last.release(), () => {});
    await pool.end();
  }

  #find(): RequestPool | undefined {
    // There is no current request in global scope.
    return quietly(() => this.#pools.get(this.#group.runningRequest()));
  }
}
