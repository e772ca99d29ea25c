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
import { isClient } from "../../shared/query-builders/session.ts";
import { captureContext, runInCallerContext } from "./waiting/caller.ts";
import { ClientGroup, type HoldfastPgOptions } from "./client-group.ts";
import { ClientConnection, type Membership, type PgQuery } from "./connection.ts";
import { reportAddress, warnOfIgnored, warnOfTransaction } from "./config/given-client.ts";
import { sharedSource, type Source } from "./config/owned-client.ts";
import {
  type ClientConfig,
  copyConfig,
  isHoldfast,
  PgClient,
  type Resolved,
  type Server,
} from "./config/resolve.ts";
import { emitSafely, nextTick } from "./messages.ts";

/** The options of `new Client(db, options)`. The address and credentials are configured on the holdfast client instead. */
export interface ClientOptions
  extends
    HoldfastPgOptions,
    Pick<ClientConfig, "connectionTimeoutMillis" | "query_timeout" | "types"> {}

const ClientBase: typeof pg.Client = withOverrides(PgClient);

/**
 * A `pg.Client` that runs its queries through holdfast, for libraries that pool clients themselves, such as Sequelize.
 *
 * The usual way is `connect(url)`. Use `Client` for code or a library that is written for `pg`.
 *
 * Reads that leave no session state follow the read preference. The first statement of any other kind pins the client
 * to one connection to the primary. Inside `db.withSession()` or `sessionPerRequest()`, a query uses that `Session`.
 * In Workers, only the request that created a client can use it.
 *
 * @example
 * ```ts
 * import { Client } from "holdfast/pg";
 *
 * const client = new Client("postgres://app@db-a/shop");
 * await client.connect();
 * const { rows } = await client.query("select * from users where id = $1", [1]);
 * await client.end();
 * ```
 */
export class Client extends ClientBase {
  /** The holdfast client that this client runs over. `undefined` if it was given a session. */
  declare readonly holdfast?: Holdfast;

  /**
   * Creates a client from a configuration of `pg`. Clients with equal configurations share one holdfast client, which
   * closes when the last of them ends.
   *
   * The usual way is `connect(url)`. Use this form to keep code that is written for `pg`.
   */
  constructor(config?: string | ClientConfig);
  /**
   * Creates a `pg` client that sends its queries through `db`. If `db` is a `Session`, every query uses that session.
   *
   * The usual way is to query the client from `connect(url)` itself. Use this form for a library that needs a
   * `pg.Client`.
   */
  constructor(db: Holdfast | Session, options?: ClientOptions);
  constructor(first?: string | ClientConfig | Holdfast | Session, options: ClientOptions = {}) {
    warnOfTransaction(first, "Client");
    const given = isHoldfast(first) ? membershipOf({ db: first, options }) : undefined;
    if (given !== undefined) warnOfIgnored(options, "Client");
    const config = isHoldfast(first) ? { ...options, ...NO_ADDRESS } : copyConfig(first);
    const connection = new ClientConnection(() => given ?? joinShared(serverOf(this, config)));
    // A pool passes its own `connection`.
    super({ connection, ...config } as ClientConfig);
    if (!("connection" in config)) adopt(this, config, given);
  }
}

/** Keeps `pg.Client` from reading the TLS files that an ignored connection string names. */
const NO_ADDRESS = { connectionString: undefined, ssl: false };

function membershipOf(source: Source): Membership {
  const group = new ClientGroup(source.db, source.options);
  try {
    return { ...source, group: group.spansRequests ? group.within(group.runningRequest()) : group };
  } catch (cause) {
    throw new UsageError(`There is no request here. ${ONE_REQUEST}`, { cause });
  }
}

/** Joins the clients outside a pool that have the same configuration. */
export function joinShared(server: Server): Membership {
  return membershipOf(sharedSource(server));
}

function serverOf(client: pg.Client, config: ClientConfig): Server {
  return { config, resolved: client as unknown as Resolved };
}

const ONE_REQUEST = "In Workers a client of holdfast/pg belongs to one request: " +
  "create or check out one in each request, and keep only the Pool at module scope";

/**
 * Returns the class of a pool's clients. `base` may be the application's subclass of `pg.Client`. They join the `given`
 * group if the pool was given a holdfast client or a session, or else the group for their configuration.
 */
export function clientClass(
  pool: { given(): Membership | undefined; join(server: Server): Membership },
  base: typeof pg.Client = Client,
): typeof pg.Client {
  // An application's subclass receives even an ignored connection string, since it may use that.
  const ignored = base === Client || base === PgClient ? NO_ADDRESS : { ssl: false };
  const parent = base.prototype instanceof ClientBase ? base : withOverrides(base);
  return class Client extends parent {
    constructor(first?: string | ClientConfig) {
      const given = pool.given();
      const config = { ...copyConfig(first), ...(given && ignored) };
      const connection = new ClientConnection(() => given ?? pool.join(serverOf(this, config)));
      const connected: ClientConfig & { connection: object } = { ...config, connection };
      super(connected);
      if ("native" in this) {
        throw new UsageError(
          "The Client of pg.native opens its own connections, bypassing holdfast: omit the option Client",
        );
      }
      if (Object.is(this.connection, connection)) adopt(this, config, given);
    }
  };
}

/** Sets up a client that was given a `ClientConnection` in the option `connection`, which the types of `pg` omit. */
function adopt(client: pg.Client, config: ClientConfig, given: Membership | undefined): void {
  const connection = client.connection as unknown as ClientConnection;
  const { replication, connectionParameters } = client as unknown as Resolved;
  if (given !== undefined) {
    if (Object.hasOwn(client, "host")) reportAddress(client, given.group.session);
    reportAddress(connectionParameters, given.group.session);
  } else if (replication || (config.stream && typeof config.stream !== "function")) {
    // The replication protocol and a socket given as `stream` can be neither routed nor retried, so such a client gets a
    // real connection of `pg`.
    return void Object.assign(client, { connection: new PgClient(config).connection });
  }
  // holdfast enforces `query_timeout`, because the timer in `pg` cancels nothing and leaves the transaction open.
  config.query_timeout = Number(connectionParameters.query_timeout);
  connectionParameters.query_timeout = false;
  if (!Reflect.has(client, "unref")) {
    throw new UsageError("holdfast/pg needs pg 8.7 or later: npm install pg@8");
  }
  connection.wantsNotices = () => client.listenerCount("notice") > 0;
  const inner = client as unknown as PgInternals;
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
      if (connection instanceof ClientConnection) connection.nextTimeout = args[0]?.query_timeout;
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
