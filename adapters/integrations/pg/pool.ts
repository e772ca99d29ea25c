/**
 * A `pg.Pool` that runs its queries through holdfast.
 *
 * @module
 */

import type pg from "pg";
import type { PoolClient } from "pg";
import { UsageError } from "../../../src/errors.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { Session } from "../../../src/session.ts";
import { isClient } from "../../shared/query-builders/session.ts";
import { connectionOf, joinShared, poolClientClass } from "./client-class.ts";
import { ClientGroup, type HoldfastPgOptions } from "./client-group.ts";
import type { ClientConnection, Membership } from "./connection.ts";
import { reportAddress } from "./config/given-client.ts";
import { refuseUnapplied } from "./config/given-options.ts";
import { PoolServer } from "./config/pool-server.ts";
import type { Source } from "./config/source.ts";
import type { PgDriver } from "./driver.ts";
import { copyConfig, isHoldfast, type PoolConfig, refuseMisplacedGuard } from "./config/config.ts";
import { hasOneClient, refuseQuery, spansCalls } from "./open-transaction.ts";
import { LOST } from "./to-pg-error.ts";
import { Checkouts } from "./waiting/checkouts.ts";
import { isVercelEdge, nextTick, setImmediate } from "./platform.ts";
import { quietly } from "../../../src/model/quietly.ts";

/** The options of `new Pool(db, options)`. The address and credentials are configured on the holdfast client instead. */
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

/** The class of a driver's pools. `module.ts` describes it for users. */
export type PoolClass = Omit<typeof pg.Pool, "prototype"> & {
  readonly prototype: pg.Pool & { readonly holdfast: Holdfast };
  new (
    first?: PoolConfig | Holdfast | Session,
    options?: PoolOptions,
  ): pg.Pool & { readonly holdfast: Holdfast };
};

/** `OwnClient` is the driver's result of `clientClass`. */
export function poolClass(driver: PgDriver, OwnClient: typeof pg.Client): PoolClass {
  return class Pool extends driver.Pool {
    /** The per-request pools in Workers. `undefined` in other runtimes, or if this pool belongs to a single request. */
    #requests: RequestPools | undefined;
    #checkouts: Checkouts | undefined;
    /** Whether the caller has a current session that differs from the session in which the pool was created. */
    #isInOtherSession = (): boolean => false;
    /** Set if the pool was given a configuration. As in `pg`, the configuration takes effect at the pool's first use. */
    readonly #server: PoolServer | undefined;
    #started: Membership | undefined;
    /** The connections of the pool's clients, including removed clients whose server session is still being reset. */
    readonly #connections = new Set<ClientConnection>();

    constructor(first?: PoolConfig | Holdfast | Session, options: PoolOptions = {}) {
      if (first instanceof driver.Pool) {
        throw new UsageError("Expected a configuration of pg or a holdfast client, not a pool");
      }
      if (isHoldfast(first)) refuseUnapplied(first, options, "Pool");
      const config: PoolConfig = isHoldfast(first) ? options : copyConfig(first);
      refuseMisplacedGuard(config);
      super(config);
      // An `error` event without a listener would end the process. The event is safe to ignore, because the pool replaces
      // an idle client that lost its connection. Only the loss of an advisory lock or a LISTEN must reach the application.
      this.on("error", (error, client) => {
        const connection = client && connectionOf(client);
        if (!connection || this.listenerCount("error") > 1) return;
        for (const listener of connection.listenersAtLoss) listener.call(client, error);
        if (connection.mustBeHeard && connection.listenersAtLoss.length === 0) throw error;
        connection.reportLater = () => connection.mustBeHeard && this.emit("error", error, client);
      });
      const Client = poolClientClass(driver, OwnClient, {
        given: () => this.#server ? undefined : this.#membership(),
        join: (server) =>
          this.#server?.admits(server) ? this.#membership() : joinShared(driver, server),
      }, config.Client as typeof pg.Client | undefined);
      Object.assign(this, { Client });
      if (isHoldfast(first)) {
        this.options.Client = Client;
        const { session } = this.#start({ db: first, options }).group;
        // On the prototype, because V8 makes an object slow whose own properties are redefined.
        for (const one of [this.options, Client.prototype]) reportAddress(one, session, driver);
      } else this.#server = new PoolServer(driver, this.options);
    }

    /** The holdfast client that the pool runs over, for `stats()`, events and sessions. */
    get holdfast(): Holdfast {
      const { db } = this.#ensureStarted();
      this.#server?.expose();
      if (isClient(db)) return db;
      throw new UsageError(
        "This pool was given a session: use the holdfast client that created it",
      );
    }

    #ensureStarted(): Membership {
      return this.#started ?? this.#start((this.#server as PoolServer).createSource());
    }

    #membership(): Membership {
      const { db, reach, group } = this.#ensureStarted();
      const resets = () =>
        Promise.all([...this.#connections].flatMap(({ cleared }) => cleared ?? []));
      return {
        db,
        reach: reach && (() => reach(resets())),
        group: this.#requests?.open().group ?? group,
      };
    }

    #start(source: Source, group = new ClientGroup(driver, source.db, source.options)): Membership {
      const { runtime, currentSession } = group.session.client;
      // With this option `pg` unrefs its idle timers, which would otherwise keep the process alive after `db.close()`.
      // The clients implement the application's `allowExitOnIdle` themselves. The value is false at the edge, where
      // timers may lack `unref()`.
      if (source.close === undefined || group.allowExitOnIdle) {
        this.options.allowExitOnIdle = runtime.persistentIO && !isVercelEdge;
      }
      const creatingSession = currentSession?.get();
      this.#isInOtherSession = () =>
        runtime.persistentIO && (currentSession?.get() ?? creatingSession) !== creatingSession;
      group.session.raiseDefaultPoolMax(Number(this.options.max));
      if (group.spansRequests) {
        this.#requests = new RequestPools(this, group, (requestGroup) => {
          const pool = new Pool();
          Object.assign(pool, {
            options: this.options,
            log: Reflect.get(this, "log"),
            Client: Reflect.get(this, "Client"),
          });
          // The request's pool can ignore `error`, because `RequestPools` forwards its events to this pool.
          pool.on("error", noop).#start({ db: source.db, options: source.options }, requestGroup);
          requestGroup.hasConnectHook = () =>
            this.listenerCount("connect") > 0 || this.options.onConnect !== undefined;
          return pool;
        });
      } else this.#followClients(group);
      return this.#started = { ...source, group };
    }

    /** Adds the pool's listeners, ahead of those that the application has added by now. */
    #followClients(group: ClientGroup): void {
      const checkouts = this.#checkouts = new Checkouts(this, group);
      const reportLateLoss = (client: PoolClient): void => {
        const connection = connectionOf(client);
        if (connection === undefined || connection.membership.session.isOver) return;
        connection.reportLater = (fatal) => this.emit("error", terminated(client, fatal), client);
      };
      this.prependListener("connect", (client: PoolClient) => {
        const connection = connectionOf(client);
        if (connection === undefined) return;
        this.#connections.add(connection.once("end", () => this.#connections.delete(connection)));
        connection.changesCallers = !hasOneClient(this);
        connection.freePlace = () => checkouts.freePlace(client);
        connection.tellPool = (error) => this.emit("error", terminated(client, error), client);
        connection.mayHaveLost = () => connection.listenersAtLoss = client.listeners("error");
        // A client's last statement may finish after the client's release, too late for the `release` listener below to
        // remove the client. `leavePool` lets the client remove itself.
        connection.leavePool = () => {
          reportLateLoss(client);
          checkouts.removeIdle(client);
        };
      });
      group.hasConnectHook = () =>
        this.listenerCount("connect") > 1 || this.options.onConnect !== undefined;
      this.prependListener("acquire", (client: PoolClient) => {
        const connection = connectionOf(client);
        if (connection === undefined) return;
        connection.acquire();
        if (connection.listenersAtLoss.length > 0) connection.listenersAtLoss = [];
      });
      this.prependListener("release", (error: unknown, client: PoolClient) => {
        checkouts.released(client);
        const action = error ? "remove" : connectionOf(client)?.release() ?? "keep";
        // `pg.Pool` removes a released client that has `_ending` set.
        if (action !== "keep") Object.assign(client, { _ending: true });
        if (action === "remove" && !error) reportLateLoss(client);
        if (action === "lost") setImmediate(() => this.emit("error", terminated(client), client));
      });
      checkouts.followSuspension();
    }

    /** `undefined` if the pool cannot start, which its `connect()` reports. */
    readonly #planOf = (text: string) =>
      this.ending ? undefined : quietly(() => this.#ensureStarted().group.session.planOf(text));

    override query(...args: unknown[]): never {
      if (spansCalls(this, args[0], this.#planOf)) return refuseQuery(args) as never;
      return super.query(...args as [never]) as never;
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
      let ofRequest: pg.Pool | undefined;
      try {
        if (!this.ending) this.#ensureStarted();
        ofRequest = this.#requests?.open().pool;
      } catch (error) {
        return callback ? callback(error as Error, undefined, noop) : Promise.reject(error);
      }
      if (ofRequest !== undefined) {
        return callback ? ofRequest.connect(callback) : ofRequest.connect();
      }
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
      const close = this.#started?.close;
      const endsAll = this.#requests === undefined && !this.#isInOtherSession();
      if (endsAll && (close === undefined || this.ending)) {
        return callback === undefined ? super.end() : super.end(callback);
      }
      // `pg.Pool` does not wait until its clients have ended, and closing the holdfast client would cut their connections
      // off.
      const clients = [...Reflect.get(this, "_clients") as PoolClient[]];
      const ended = (endsAll ? super.end() : this.#requests?.end())?.then(async () => {
        for (const client of clients) await connectionOf(client)?.cleared;
        await close?.();
      }) ?? Promise.resolve();
      return callback === undefined ? ended : void ended.then(() => nextTick(callback));
    }
  };
}

function whenConnected(client: PoolClient): PoolClient | Promise<PoolClient> {
  return connectionOf(client)?.ensureConnection()?.then(() => client) ?? client;
}

function noop(): void {}

function terminated(client: PoolClient, fatal?: Error): Error {
  return Object.assign(fatal ?? new Error(LOST), { client });
}

/** The part of a pool that belongs to one request. */
interface RequestPool {
  readonly group: ClientGroup;
  readonly pool: pg.Pool;
}

const COUNTS = ["totalCount", "idleCount", "waitingCount", "expiredCount"] as const;

/**
 * Gives each Workers request or Durable Object a separate `pg.Pool`, with its own clients, queue and `max`, which is
 * garbage-collected with it. A request can be terminated at any moment without releasing its clients or firing its timers,
 * which would exhaust a shared pool.
 */
class RequestPools {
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
