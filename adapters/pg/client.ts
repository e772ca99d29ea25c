/**
 * Subclasses of `pg.Client` that send their queries through holdfast instead of a socket.
 *
 * @module
 */

import pg from "pg";
import { UsageError } from "../../src/errors.ts";
import type { Holdfast } from "../../src/holdfast.ts";
import type { Session } from "../../src/session.ts";
import { captureContext, type QueuedCall, runInCallerContext } from "./waiting/caller-context.ts";
import { ClientGroup, type HoldfastPgOptions } from "./client-group.ts";
import { ClientConnection, type Membership } from "./connection.ts";
import { reportAddress } from "./config/address.ts";
import { warnOfIgnored } from "./config/ignored-options.ts";
import { sharedSource, type Source } from "./config/owned-client.ts";
import { copyConfig, isHoldfast, type Resolved, type Server } from "./config/resolve.ts";
import type { ClientConfig } from "./config/types.ts";
import { nextTick } from "./waiting/next-tick.ts";

/** The options of `new Client(db, options)`. The address and credentials are configured on the holdfast client instead. */
export interface ClientOptions
  extends
    HoldfastPgOptions,
    Pick<ClientConfig, "connectionTimeoutMillis" | "query_timeout" | "types"> {}

/**
 * A `pg.Client` that runs its queries through holdfast, for libraries that pool clients themselves, such as Sequelize.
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
export class Client extends pg.Client {
  /** The holdfast client that this client runs over. `undefined` if it was given a session. */
  declare readonly holdfast?: Holdfast;

  /**
   * Creates a client from a configuration of `pg`. Clients with equal configurations share one holdfast client, which
   * closes when the last of them ends.
   */
  constructor(config?: string | ClientConfig);
  /**
   * Creates a `pg` client that sends its queries through `db`. If `db` is a `Session`, every query uses that session.
   */
  constructor(db: Holdfast | Session, options?: ClientOptions);
  constructor(first?: string | ClientConfig | Holdfast | Session, options: ClientOptions = {}) {
    const given = isHoldfast(first) ? membershipOf({ db: first, options }) : undefined;
    if (given !== undefined) warnOfIgnored(options, "Client");
    const config = isHoldfast(first) ? { ...options, ...NO_ADDRESS } : copyConfig(first);
    const connection = new ClientConnection(() => given ?? joinShared(serverOf(this, config)));
    // A pool passes its own `connection`.
    super({ connection, ...config } as ClientConfig);
    if (!("connection" in config)) adopt(this, config, given);
  }

  static {
    // Not a method, because the result type of `connect` differs between releases of `@types/pg`.
    Object.defineProperty(this.prototype, "connect", {
      configurable: true,
      writable: true,
      value: connect,
    });
  }
}

/** Gives a failed `connect()` the stack of its caller, as `pg` does for `query()`. */
function connect(this: pg.Client, ...callback: unknown[]): Promise<unknown> | undefined {
  const original = Reflect.get(pg.Client.prototype, "connect");
  const connected = Reflect.apply(original, this, callback) as Promise<unknown> | undefined;
  return connected?.catch((error: Error) => {
    Error.captureStackTrace(error);
    throw error;
  });
}

/** Keeps `pg.Client` from reading the TLS files that an ignored connection string names. */
const NO_ADDRESS = { connectionString: undefined, ssl: false };

function membershipOf(source: Source): Membership {
  return { ...source, group: groupForCurrentRequest(new ClientGroup(source.db, source.options)) };
}

/** Joins the clients outside a pool that have the same configuration. */
export function joinShared(server: Server): Membership {
  return membershipOf(sharedSource(server));
}

function serverOf(client: pg.Client, config: ClientConfig): Server {
  return { config, resolved: client as unknown as Resolved };
}

function groupForCurrentRequest(group: ClientGroup): ClientGroup {
  if (!group.spansRequests) return group;
  try {
    return group.within(group.runningRequest());
  } catch (cause) {
    throw new UsageError(`There is no request here. ${ONE_REQUEST}`, { cause });
  }
}

const ONE_REQUEST = "In Workers a client of holdfast/pg belongs to one request: " +
  "create or check out one in each request, and keep only the Pool at module scope";

/** How the clients of a pool find their group. */
export interface PoolOfClients {
  /** The group of a pool that was given a holdfast client or a session. */
  given(): Membership | undefined;
  /** The group for a client's configuration. */
  join(server: Server): Membership;
}

/** Returns the class of a pool's clients. `base` may be the application's subclass of `pg.Client`. */
export function clientClass(
  pool: PoolOfClients,
  base: typeof pg.Client = Client,
): typeof pg.Client {
  // An application's subclass receives even an ignored connection string, since it may use that.
  const ignored = base === Client || base === pg.Client ? NO_ADDRESS : { ssl: false };
  return class Client extends base {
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

/** Completes a client that was created with a `ClientConnection`, which `pg` takes although its types omit that. */
function adopt(client: pg.Client, config: ClientConfig, given: Membership | undefined): void {
  const connection = client.connection as unknown as ClientConnection;
  const { replication, connectionParameters } = client as unknown as Resolved;
  if (given !== undefined) {
    for (const one of [client, connectionParameters]) reportAddress(one, given.group.session);
  } else if (replication || (config.stream && typeof config.stream !== "function")) {
    // The replication protocol and a single socket can be neither routed nor retried, so `pg` keeps them.
    return void Object.assign(client, { connection: new pg.Client(config).connection });
  }
  // holdfast enforces `query_timeout`, because the timer in `pg` cancels nothing and leaves the transaction open.
  config.query_timeout = Number(connectionParameters.query_timeout);
  connectionParameters.query_timeout = false;
  Object.defineProperty(client, "holdfast", {
    configurable: true,
    get: () => "session" in connection.membership.db ? connection.membership.db : undefined,
  });
  attach(client, connection);
}

function attach(client: pg.Client, connection: ClientConnection): void {
  if (!Reflect.has(client, "unref")) {
    throw new UsageError("holdfast/pg needs pg 8.7 or later: npm install pg@8");
  }
  connection.wantsNotices = () => client.listenerCount("notice") > 0;
  // `processID` is not enumerable: reading it reserves a connection, which printing or copying a client must not do.
  Object.defineProperty(client, "processID", {
    get: () => connection.claimProcess() ?? null,
    set: noop,
    enumerable: false,
  });
  // Drop an `error` event that has no listener, because it would end the process. The next query on the client reports
  // the error.
  const emit = client.emit.bind(client);
  client.emit = (event: string | symbol, ...args: unknown[]): boolean =>
    (event !== "error" || client.listenerCount("error") > 0) && emit(event, ...args);
  const queue = client as unknown as PgQueryQueue;
  connection.activeQuery = () => queue._queryQueue ? queue._activeQuery : queue.activeQuery;
  preserveCallerContexts(queue, connection);
}

/** The private query queue of a `pg.Client`. `_queryQueue` and `_activeQuery` are the names since `pg` 8.17. */
interface PgQueryQueue {
  readonly _queryQueue?: QueuedQuery[];
  readonly queryQueue: QueuedQuery[];
  readonly _activeQuery?: QueuedQuery | null;
  readonly activeQuery?: QueuedQuery | null;
  readonly readyForQuery?: boolean;
  _pulseQueryQueue(): void;
}

interface QueuedQuery extends QueuedCall {
  handleError(error: Error, connection: ClientConnection): void;
}

/**
 * Starts each queued query in its caller's asynchronous context, and rejects queries from another Workers request. `pg`
 * calls `_pulseQueryQueue` after queueing a query, still in the caller's context, and after each response.
 */
function preserveCallerContexts(client: PgQueryQueue, connection: ClientConnection): void {
  const pulse = client._pulseQueryQueue.bind(client);
  client._pulseQueryQueue = () => {
    const queue = client._queryQueue ?? client.queryQueue;
    if (queue.length > 0 && connection.belongsToOtherRequest) {
      const query = queue.pop();
      const error = new UsageError(`This client belongs to another request. ${ONE_REQUEST}`);
      return nextTick(() => query?.handleError(error, connection));
    }
    if (client.readyForQuery !== true || queue.length > 1) captureContext(queue.at(-1));
    runInCallerContext(queue[0], pulse);
  };
}

function noop(): void {}
