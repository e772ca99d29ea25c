/**
 * A `pg.Pool` that runs its queries through holdfast.
 *
 * @module
 */

import { nextTick } from "node:process";
import { setImmediate } from "node:timers";
import pg, { type PoolClient, type PoolConfig } from "pg";
import type { Holdfast } from "../../src/holdfast.ts";
import type { Session } from "../../src/session.ts";
import { clientClass } from "./client.ts";
import { ClientGroup, type HoldfastPgOptions } from "./client-group.ts";
import { ClientConnection } from "./connection.ts";
import { RequestPools } from "./request-pools.ts";
import { warnOfIgnored } from "./ignored-options.ts";
import { Checkouts } from "./waiting/checkouts.ts";
import { followSuspension } from "./suspension.ts";

/** The options of {@link Pool}. The address and credentials are configured on the holdfast client instead. */
export interface PoolOptions extends
  HoldfastPgOptions,
  Pick<
    PoolConfig,
    | "max"
    | "min"
    | "maxUses"
    | "maxLifetimeSeconds"
    | "idleTimeoutMillis"
    | "connectionTimeoutMillis"
    | "query_timeout"
    | "types"
    | "onConnect"
    | "verify"
    | "log"
  > {
  /** A subclass of `pg.Client` to use for the pool's clients. @default {pg.Client} */
  readonly Client?: typeof pg.Client;
  /** Whether the process may exit while clients are idle. @default {the holdfast client's `pool.allowExitOnIdle`} */
  readonly allowExitOnIdle?: boolean;
}

/**
 * A `pg.Pool` for Drizzle, Kysely, Prisma, Knex, TypeORM and other libraries built on `pg`. Reads follow the read
 * preference and are retried; writes and transactions go to the primary. A query runs in the current session (see
 * `withSession`). Without a current session, all pools of a holdfast client share one session, so each query sees
 * earlier writes. Create the pool at module scope, even in Workers, where each request gets separate clients.
 *
 * Any statement other than a read without session state pins its client to one connection. A released client keeps that
 * connection while session state may remain, for example after `set`, `listen` or an advisory lock. `max` limits the
 * number of clients. Each client can have a connection, unless the holdfast client has a lower `pool.max`. `end()`
 * leaves the holdfast client open; close it with `db.close()`.
 *
 * As with `pg`, clients keep the process alive until `idleTimeoutMillis` expires or `end()` is called, or with
 * `allowExitOnIdle` until they are released. Once a pool exists, the holdfast client's idle connections no longer keep
 * the process alive.
 *
 * @example
 * ```ts
 * import { createHoldfast } from "holdfast";
 * import { Pool } from "holdfast/pg";
 * import { postgres } from "holdfast/postgres";
 *
 * const db = createHoldfast({
 *   endpoints: [
 *     { id: "a", role: "primary", connector: postgres("postgres://app@db-a/shop") },
 *     { id: "b", role: "replica", connector: postgres("postgres://app@db-b/shop") },
 *   ],
 *   readPreference: "secondaryPreferred",
 * });
 * const pool = new Pool(db);
 * const { rows } = await pool.query("select * from users where id = $1", [1]);
 * ```
 */
export class Pool extends pg.Pool {
  /** The per-request pools in Workers. `undefined` in other runtimes, or if this pool belongs to a single request. */
  readonly #requests: RequestPools | undefined;
  readonly #checkouts: Checkouts | undefined;
  /** Whether the caller has a current session that differs from the session in which the pool was created. */
  readonly #isInOtherSession: () => boolean;

  /**
   * Creates a pool on a holdfast client, or on a session that all its queries then use, such as `db.session({
   * readPreference: "nearest" })`.
   */
  constructor(db: Holdfast | Session, options: PoolOptions = {}) {
    // Internally, a per-request pool receives its `ClientGroup` as `db`.
    const group = db instanceof ClientGroup ? db : new ClientGroup(db, options);
    const { runtime, currentSession } = group.session.client;
    warnOfIgnored(options, "Pool");
    super({
      ...options,
      // With this option `pg` unrefs its idle timers, which would otherwise keep the process alive after `db.close()`.
      // The clients implement the application's `allowExitOnIdle` themselves. The value is false in Workers, where
      // timers may lack `unref()`.
      allowExitOnIdle: runtime.persistentIO,
      Client: clientClass(() => this.#requests?.open().group ?? group, options.Client),
    });
    const creatingSession = currentSession?.get();
    this.#isInOtherSession = () =>
      runtime.persistentIO && (currentSession?.get() ?? creatingSession) !== creatingSession;
    group.session.raiseDefaultPoolMax(this.options.max);
    // An `error` event without a listener would end the process. The event is safe to ignore, because the pool replaces
    // an idle client that lost its connection.
    this.on("error", noop);
    if (group.spansRequests) {
      this.#requests = new RequestPools(this, group, (requestGroup) => {
        const pool = new Pool(requestGroup as unknown as Session, options);
        requestGroup.hasConnectHook = () =>
          this.listenerCount("connect") > 0 || options.onConnect !== undefined;
        return pool;
      });
      return;
    }
    const checkouts = this.#checkouts = new Checkouts(this, group);
    this.on("connect", (client) => {
      const connection = connectionOf(client);
      if (connection === undefined) return;
      connection.freePlace = () => checkouts.freePlace(client);
      // A client's last statement may finish after the client's release, too late for the `release` listener below to
      // remove the client. `leavePool` lets the client remove itself.
      connection.leavePool = () => remove(this, client);
    });
    group.hasConnectHook = () =>
      this.listenerCount("connect") > 1 || options.onConnect !== undefined;
    this.on("acquire", (client) => connectionOf(client)?.acquire());
    this.on("release", (error, client) => {
      checkouts.released(client);
      const action = error ? "remove" : connectionOf(client)?.release() ?? "keep";
      // `pg.Pool` removes a released client that has `_ending` set.
      if (action !== "keep") Object.assign(client, { _ending: true });
      if (action === "lost") setImmediate(() => this.emit("error", terminated(client), client));
    });
    followSuspension(this, group.session.client, (client) => remove(this, client));
  }

  /** Checks a client out of the pool. Call `client.release()` to return it. */
  override connect(): Promise<PoolClient>;
  /** Checks a client out of the pool and passes it to `callback`. Call `done` to return the client. */
  override connect(
    callback: (
      error: Error | undefined,
      client: PoolClient | undefined,
      done: (release?: Error | boolean) => void,
    ) => void,
  ): void;
  override connect(callback?: Parameters<Pool["connect"]>[0]): Promise<PoolClient> | void {
    if (this.#requests !== undefined) return connectInRequest(this.#requests, callback);
    const { waitingCount } = this;
    const connected = callback === undefined
      ? super.connect().then(whenConnected)
      : super.connect((error, client, done) => {
        const connecting = client && connectionOf(client)?.ensureConnection();
        if (connecting === undefined) callback(error, client, done);
        else void connecting.then(() => nextTick(callback, error, client, done));
      });
    if (this.waitingCount > waitingCount) this.#checkouts?.added();
    return connected;
  }

  /**
   * Ends the pool and its clients. A request cannot end a pool that other requests share: in Workers, only the current
   * request's clients end. In other runtimes, a call inside `withSession` does nothing unless the pool was created in
   * that session.
   */
  override end(): Promise<void>;
  /** Ends the pool as `end()` does, and calls `callback` instead of returning a promise. */
  override end(callback: () => void): void;
  override end(callback?: () => void): Promise<void> | void {
    if (this.#requests === undefined && !this.#isInOtherSession()) {
      return callback === undefined ? super.end() : super.end(callback);
    }
    const ended = this.#requests?.end() ?? Promise.resolve();
    return callback === undefined ? ended : void ended.then(() => nextTick(callback));
  }
}

function connectInRequest(
  requests: RequestPools,
  callback: Parameters<Pool["connect"]>[0] | undefined,
): Promise<PoolClient> | void {
  let pool: pg.Pool;
  try {
    ({ pool } = requests.open());
  } catch (error) {
    if (callback === undefined) return Promise.reject(error);
    return callback(error as Error, undefined, noop);
  }
  return callback === undefined ? pool.connect() : pool.connect(callback);
}

function whenConnected(client: PoolClient): PoolClient | Promise<PoolClient> {
  return connectionOf(client)?.ensureConnection()?.then(() => client) ?? client;
}

function noop(): void {}

/** Creates the error for a lost connection, with the exact message of `pg` because libraries match on it. */
function terminated(client: PoolClient): Error {
  return Object.assign(new Error("Connection terminated unexpectedly"), { client });
}

/** Removes an idle client in the same way as the idle timer of `pg.Pool`. */
function remove(pool: pg.Pool, client: PoolClient): void {
  const inner = pool as unknown as {
    _remove(client: PoolClient, then: () => void): void;
    _pulseQueue(): void;
  };
  inner._remove(client, () => inner._pulseQueue());
}

function connectionOf(client: PoolClient): ClientConnection | undefined {
  const connection: unknown = client.connection;
  return connection instanceof ClientConnection ? connection : undefined;
}
