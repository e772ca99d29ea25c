/**
 * Manages the idle clients of a `pg.Pool`, and the callers that wait for a client. Each caller is served in its own
 * asynchronous context. If its holdfast session has a timeout or a signal, these limit the wait, and holdfast's
 * `WaitQueue` decides the order.
 *
 * @module
 */

import type pg from "pg";
import { type Queued, suspensionOf, WaitQueue } from "../../../../src/entries/native-session.ts";
import { ExhaustedError } from "../../../../src/errors.ts";
import { MAX_TIMEOUT_MS } from "../../../shared/query-builders/session.ts";
import type { ClientGroup } from "../client-group.ts";
import { captureContext, type QueuedCall, runInCallerContext, watchLimits } from "./caller.ts";

/** A pending checkout of `pg.Pool`. */
interface PendingItem extends QueuedCall {
  callback: (error: Error | undefined, client?: pg.PoolClient, done?: () => void) => void;
  checkout?: Checkout;
}

interface Checkout extends Queued {
  readonly item: PendingItem;
  readonly signal: AbortSignal | undefined;
  /** The time at which the caller left the queue to get a client. */
  heldAt?: number;
  /** Stops watching the caller's timeout and signal. */
  stop?: () => void;
}

/** The private members of a `pg.Pool`. */
interface PgPool extends pg.Pool {
  readonly _pendingQueue: PendingItem[];
  _clients: pg.PoolClient[];
  readonly _idle: readonly { client: pg.PoolClient }[];
  _remove(client: pg.PoolClient, then: () => void): void;
  _pulseQueue(): void;
  _isFull(): boolean;
}

export class Checkouts {
  readonly #pool: PgPool;
  readonly #group: ClientGroup;
  readonly #queue: WaitQueue<Checkout>;
  readonly #holders = new WeakMap<pg.PoolClient, Checkout>();

  constructor(given: pg.Pool, group: ClientGroup) {
    const pool = this.#pool = given as PgPool;
    this.#group = group;
    this.#queue = new WaitQueue({ most: pool.options.max });
    const pulse = pool._pulseQueue.bind(pool);
    // This method calls the first caller's callback, and the `connect` and `acquire` listeners.
    pool._pulseQueue = () => runInCallerContext(this.#putNextFirst(), pulse);
  }

  /** Called, in the caller's context, when `pool.connect()` has queued a checkout. */
  added(): void {
    const { _pendingQueue: pending, idleCount } = this.#pool;
    const item = pending.at(-1) as PendingItem;
    captureContext(item);
    if (pending.length <= idleCount) return;
    const caller = this.#group.caller();
    const timeoutMs = this.#group.timeoutOf(caller) ?? MAX_TIMEOUT_MS;
    const { signal } = caller;
    if (timeoutMs === MAX_TIMEOUT_MS && signal === undefined) return;
    const waitsSince = this.#now;
    const operation = { timeoutMs, startedAt: waitsSince, deadlineAt: waitsSince + timeoutMs };
    const checkout: Checkout = item.checkout = { item, signal, waitsSince, operation };
    this.#queue.add(checkout);
    checkout.stop = watchLimits(this.#group, caller, (error) => {
      this.#queue.delete(checkout);
      this.#refuse(checkout, error);
    });
    // `pg` sets `timedOut` when `connectionTimeoutMillis` expires, after removing the checkout from its own queue.
    if (this.#pool.options.connectionTimeoutMillis) {
      Object.defineProperty(item, "timedOut", {
        configurable: true,
        set: (value) => {
          Object.defineProperty(item, "timedOut", { value });
          this.#queue.delete(checkout);
          checkout.stop?.();
        },
      });
    }
  }

  /** Tells the queue how long a caller held its client, and rejects the waiting callers that the queue then refuses. */
  released(client: pg.PoolClient): void {
    const checkout = this.#holders.get(client);
    if (checkout?.heldAt === undefined) return;
    this.#holders.delete(client);
    if (checkout.signal?.aborted === true) this.#queue.cutOff(checkout, checkout.heldAt, this.#now);
    else this.#queue.finished(checkout, checkout.heldAt, this.#now);
    for (let next = this.#queue.at(0); next?.operation; next = this.#queue.at(0)) {
      if (!this.#queue.refuses(next.operation, this.#now)) return;
      this.#queue.take();
      const message =
        "More callers came than the pool could serve; nothing was sent. Raise max, or send less at once";
      this.#refuse(next, new ExhaustedError(message, { kind: "exhausted", executed: "no" }));
    }
  }

  /** Stops counting a checked-out client towards `max`, so that the next caller gets a new client. */
  freePlace(client: pg.PoolClient): void {
    const pool = this.#pool;
    pool._clients = pool._clients.filter((other) => other !== client);
    pool._pulseQueue();
  }

  /** Removes an idle client in the same way as the idle timer of `pg.Pool`. */
  removeIdle(client: pg.PoolClient): void {
    this.#pool._remove(client, () => this.#pool._pulseQueue());
  }

  /**
   * Supports `attachDatabasePool(pool)` of `@vercel/functions`, which delays the suspension of an instance until
   * `idleTimeoutMillis` has ended the pool's clients. The holdfast client owns the real connections, including those of
   * health checks, and must close them within that time. Has no effect outside a Vercel request.
   *
   * Every version of `attachDatabasePool` adds a `release` listener, so any `release` listener beside the pool's own one
   * is treated as that call.
   */
  followSuspension(): void {
    const pool = this.#pool, { client } = this.#group.session;
    // Remove all idle clients before suspension. The pool's idle timer would leave up to `min` clients, and each may
    // still hold a connection to preserve its settings.
    const removeAllIdle = (): void => {
      for (const idle of pool._idle.slice()) this.removeIdle(idle.client);
    };
    // Neon's pool takes a call of `on()` for a listener of the application.
    pool.prependListener("release", () => {
      client.suspension?.onPause.add(removeAllIdle);
      client.suspension?.noteCall();
    });
    pool.prependListener("remove", () => {
      if (pool.totalCount === 0) client.suspension?.onPause.delete(removeAllIdle);
    });
    const attach = (event: unknown): void => {
      if (event === "release") suspensionOf(client)?.attach(pool.options.idleTimeoutMillis);
    };
    if (pool.listenerCount("release") > 2) attach("release");
    (pool as NodeJS.EventEmitter).prependListener("newListener", attach);
  }

  get #now(): number {
    return this.#group.session.client.runtime.clock.now();
  }

  #putNextFirst(): PendingItem | undefined {
    const pool = this.#pool;
    const pending = pool._pendingQueue;
    const first = pending[0];
    if (first?.checkout === undefined || pool.ending) return first;
    if (pool.idleCount === 0 && pool._isFull()) return first;
    const checkout = this.#queue.next() ?? first.checkout;
    const { item } = checkout;
    if (item !== first && this.#remove(item)) pending.unshift(item);
    checkout.stop?.();
    checkout.heldAt = this.#now;
    const { callback } = item;
    item.callback = (error, client, done) => {
      if (client !== undefined) this.#holders.set(client, checkout);
      callback(error, client, done);
    };
    return item;
  }

  #refuse({ item, stop }: Checkout, error: Error): void {
    stop?.();
    if (!this.#remove(item)) return;
    queueMicrotask(() => runInCallerContext(item, () => item.callback(error, undefined, () => {})));
  }

  #remove(item: PendingItem): boolean {
    const pending = this.#pool._pendingQueue;
    const place = pending.indexOf(item);
    if (place >= 0) pending.splice(place, 1);
    return place >= 0;
  }
}
