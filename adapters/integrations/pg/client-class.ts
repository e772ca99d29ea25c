/**
 * Subclasses of `pg.Client` that send their queries through holdfast instead of a socket.
 *
 * @module
 */

import type { EventEmitter } from "node:events";
import type pg from "pg";
import { UsageError } from "../../../src/errors.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { Session } from "../../../src/session.ts";
import { prismaRefusal } from "../../shared/query-builders/prisma-guard.ts";
import { isClient } from "../../shared/query-builders/session.ts";
import { captureContext, runInCallerContext } from "./waiting/caller.ts";
import { ClientGroup, type HoldfastPgOptions } from "./client-group.ts";
import { ClientConnection, type Membership, type PgQuery } from "./connection.ts";
import { reportAddress } from "./config/given-client.ts";
import { refuseUnapplied } from "./config/given-options.ts";
import type { Source } from "./config/source.ts";
import {
  type ClientConfig,
  copyConfig,
  isHoldfast,
  needsOwnConnection,
  NO_SESSIONS,
  refuseMisplacedGuard,
  type Resolved,
  type Server,
} from "./config/config.ts";
import type { PgDriver } from "./driver.ts";
import { emitSafely } from "./messages.ts";
import { refuseQuery } from "./open-transaction.ts";
import { nextTick } from "./platform.ts";

/** The options of `new Client(db, options)`. The address and credentials are configured on the holdfast client instead. */
export interface ClientOptions
  extends
    HoldfastPgOptions,
    Pick<ClientConfig, "connectionTimeoutMillis" | "query_timeout" | "types"> {}

/** The class of a driver's clients. */
export type ClientClass = Omit<typeof pg.Client, "prototype"> & {
  new (first?: string | ClientConfig | Holdfast | Session, options?: ClientOptions): pg.Client;
};

export function clientClass(driver: PgDriver): ClientClass {
  return class Client extends withOverrides(driver.Client) {
    constructor(first?: string | ClientConfig | Holdfast | Session, options: ClientOptions = {}) {
      if (isHoldfast(first)) refuseUnapplied(first, options, "Client");
      const given = isHoldfast(first) ? membershipOf(driver, { db: first, options }) : undefined;
      const config = isHoldfast(first) ? { ...options, ...NO_ADDRESS } : copyConfig(first);
      refuseMisplacedGuard(config);
      const connection = new ClientConnection(
        driver,
        () => given ?? joinShared(driver, serverOf(this, config)),
      );
      // A pool passes its own `connection`.
      super({ connection, ...config } as ClientConfig);
      if (!("connection" in config)) adopt(driver, this, config, given);
    }
  };
}

/** Keeps `pg.Client` from reading the TLS files that an ignored connection string names. */
const NO_ADDRESS = { connectionString: undefined, ssl: false };

function membershipOf(driver: PgDriver, source: Source): Membership {
  const group = new ClientGroup(driver, source.db, source.options);
  try {
    return { ...source, group: group.spansRequests ? group.within(group.runningRequest()) : group };
  } catch (cause) {
    throw new UsageError(`There is no request here. ${ONE_REQUEST}`, { cause });
  }
}

/** Joins the clients outside a pool that have the same configuration, if the driver lets them share connections. */
export function joinShared(driver: PgDriver, server: Server): Membership {
  return membershipOf(driver, driver.sourceOfClient(server));
}

function serverOf(client: pg.Client, config: ClientConfig): Server {
  return { config, resolved: client as unknown as Resolved };
}

const ONE_REQUEST = "In Workers a client of holdfast/pg belongs to one request: " +
  "create or check out one in each request, and keep only the Pool at module scope";

/**
 * Returns the class of a pool's clients. `Own` is the result of `clientClass`, and `base` may be the application's
 * subclass of `pg.Client`. They join the `given`
 * group if the pool was given a holdfast client or a session, or else the group for their configuration.
 */
export function poolClientClass(
  driver: PgDriver,
  Own: typeof pg.Client,
  pool: { given(): Membership | undefined; join(server: Server): Membership },
  base: typeof pg.Client = Own,
): typeof pg.Client {
  // An application's subclass receives even an ignored connection string, since it may use that.
  const ignored = base === Own || base === driver.Client ? NO_ADDRESS : { ssl: false };
  const parent = base === Own || base.prototype instanceof Own ? base : withOverrides(base);
  return class Client extends parent {
    constructor(first?: string | ClientConfig) {
      const given = pool.given();
      const config = { ...copyConfig(first), ...(given && ignored) };
      const connection = new ClientConnection(
        driver,
        () => given ?? pool.join(serverOf(this, config)),
      );
      const connected: ClientConfig & { connection: object } = { ...config, connection };
      super(connected);
      if ("native" in this) {
        throw new UsageError(
          "The Client of pg.native opens its own connections, bypassing holdfast: omit the option Client",
        );
      }
      if (Object.is(this.connection, connection)) adopt(driver, this, config, given);
      else if (given !== undefined) throw new UsageError(OWN_CONNECTION);
    }
  };
}

const OWN_CONNECTION =
  "The class in the option Client opens its own connection, where the sessions of the holdfast client would not " +
  "apply. Let its constructor pass its configuration on: super(config)";

/** Sets up a client that was given a `ClientConnection` in the option `connection`, which the types of `pg` omit. */
function adopt(
  driver: PgDriver,
  client: pg.Client,
  config: ClientConfig,
  given: Membership | undefined,
): void {
  const connection = client.connection as unknown as ClientConnection;
  const { connectionParameters } = client as unknown as Resolved;
  if (given !== undefined) {
    if (Object.hasOwn(client, "host")) reportAddress(client, given.group.session, driver);
    reportAddress(connectionParameters, given.group.session, driver);
  } else if (needsOwnConnection(serverOf(client, config))) {
    if (config.holdfast?.requireTenant !== undefined) throw new UsageError(NO_SESSIONS);
    return void Object.assign(client, { connection: new driver.Client(config).connection });
  }
  // holdfast enforces `query_timeout`, because the timer in `pg` cancels nothing and leaves the transaction open.
  config.query_timeout = Number(connectionParameters.query_timeout);
  connectionParameters.query_timeout = false;
  if (!Reflect.has(client, "unref")) {
    throw new UsageError("holdfast/pg needs pg 8.7 or later: npm install pg@8");
  }
  connection.wantsNotices = () => client.listenerCount("notice") > 0;
  const inner = client as unknown as PgInternals;
  connection.queue = () => inner._queryQueue ?? inner.queryQueue;
  connection.activeQuery = () =>
    (inner._queryQueue ? inner._activeQuery : inner.activeQuery) ?? connection.nextQuery;
}

/** The members of `pg.Client` that its types omit, or that differ between their releases. */
interface PgInternals extends EventEmitter {
  /** The names with an underscore are those since `pg` 8.17. */
  readonly _queryQueue?: PgQuery[];
  readonly queryQueue: PgQuery[];
  readonly _activeQuery?: PgQuery | null;
  readonly activeQuery?: PgQuery | null;
  readonly readyForQuery?: boolean;
  readonly _ending: boolean;
  readonly connection: unknown;
  _pulseQueryQueue(): void;
  connect(...args: unknown[]): Promise<unknown> | undefined;
  query(...args: unknown[]): unknown;
}

/** Overrides members in a subclass, because V8 makes an object slow whose own properties are redefined. */
function withOverrides(base: typeof pg.Client): typeof pg.Client {
  return class extends (base as unknown as new () => PgInternals) {
    get holdfast(): Holdfast | undefined {
      const db = connectionOf(this)?.membership.db;
      return db && isClient(db) ? db : undefined;
    }

    /**
     * A getter on the prototype, because reading `processID` pins a connection, which printing or copying a client must
     * not do.
     */
    get processID(): number | null {
      return connectionOf(this)?.claimProcess() ?? null;
    }

    /** Only a connection of `pg` itself assigns a number. */
    set processID(value: number | null) {
      if (value !== null) Object.defineProperty(this, "processID", { value, writable: true });
    }

    /** Gives a failure the stack of its caller, as `pg` does for `query()`. */
    override connect(...args: unknown[]): Promise<unknown> | undefined {
      return super.connect(...args)?.catch((error: Error) => {
        Error.captureStackTrace(error);
        throw error;
      });
    }

    override query(...args: [Partial<PgQuery>?]): unknown {
      const { connection } = this;
      if (!(connection instanceof ClientConnection)) return super.query(...args);
      const [config] = args, { db } = connection;
      const refusal = db && config?.types ? prismaRefusal(db, config.text, config) : undefined;
      if (refusal !== undefined) return refuseQuery(args, refusal);
      connection.nextTimeout = config?.query_timeout;
      return super.query(...args);
    }

    /**
     * An `error` event without a listener would end the process, so it is dropped and the next query reports the loss.
     * The exception is a lost lock or LISTEN (`mustBeHeard`).
     */
    override emit(event: string | symbol, ...args: unknown[]): boolean {
      const connection = event === "error" ? connectionOf(this) : undefined;
      if (!connection) return super.emit(event, ...args);
      const emit = (): boolean => super.emit(event, ...args);
      const isHeard = this.listenerCount(event) > 0;
      if (isHeard || connection.mustBeHeard) emitSafely(emit);
      else connection.reportLater = () => connection.mustBeHeard && !this._ending && emit();
      return isHeard;
    }

    /**
     * Starts each queued query in its caller's asynchronous context, and rejects queries from another Workers request.
     * `pg` calls it after queueing a query, still in the caller's context, and after each response.
     */
    override _pulseQueryQueue(): void {
      const { connection } = this, queue = this._queryQueue ?? this.queryQueue, last = queue.at(-1);
      if (!last || !(connection instanceof ClientConnection)) return super._pulseQueryQueue();
      if (connection.request?.isHere() === false) {
        queue.pop();
        const error = new UsageError(`This client belongs to another request. ${ONE_REQUEST}`);
        return nextTick(() => last.handleError(error, connection));
      }
      if (connection.nextTimeout) last.query_timeout = connection.nextTimeout;
      connection.nextTimeout = undefined;
      if (this.readyForQuery !== true || queue.length > 1) captureContext(last);
      connection.nextQuery = queue[0];
      runInCallerContext(queue[0], () => super._pulseQueryQueue());
      connection.nextQuery = undefined;
    }
  } as unknown as typeof pg.Client;
}

/** `undefined` if the client has a connection of `pg` itself. */
export function connectionOf(
  { connection }: { connection: unknown },
): ClientConnection | undefined {
  return connection instanceof ClientConnection ? connection : undefined;
}
