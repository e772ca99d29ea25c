/**
 * Subclasses of `pg.Client` that send their queries through holdfast instead of a socket.
 *
 * @module
 */

import { nextTick } from "node:process";
import pg, { type ClientConfig } from "pg";
import { UsageError } from "../../src/errors.ts";
import type { Holdfast } from "../../src/holdfast.ts";
import type { Session } from "../../src/session.ts";
import { captureContext, type QueuedCall, runInCallerContext } from "./waiting/caller-context.ts";
import { ClientGroup, type HoldfastPgOptions } from "./client-group.ts";
import { ClientConnection } from "./connection.ts";
import { warnOfIgnored } from "./ignored-options.ts";

/** The options of {@link Client}. The address and credentials are configured on the holdfast client instead. */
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
 * import { createHoldfast } from "holdfast";
 * import { Client } from "holdfast/pg";
 * import { postgres } from "holdfast/postgres";
 *
 * const db = createHoldfast({ endpoints: [{ id: "a", connector: postgres("postgres://app@db-a/shop") }] });
 * const client = new Client(db);
 * await client.connect();
 * const { rows } = await client.query("select * from users where id = $1", [1]);
 * await client.end();
 * ```
 */
export class Client extends pg.Client {
  /**
   * Creates a `pg` client that sends its queries through `db`. If `db` is a `Session`, every query uses that session.
   */
  constructor(db: Holdfast | Session, options: ClientOptions = {}) {
    const connection = new ClientConnection(groupForCurrentRequest(new ClientGroup(db, options)));
    warnOfIgnored(options, "Client");
    super(configOf({ ...options, connectionString: undefined }, connection));
    attach(this, connection);
  }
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
  "create or check out one in each request, and keep only new Pool(db) at module scope";

/** Returns the class of a pool's clients. `base` is `pg.Client` or the application's subclass of it. */
export function clientClass(
  groupOf: () => ClientGroup,
  base: typeof pg.Client = pg.Client,
): typeof pg.Client {
  return class Client extends base {
    constructor(config?: string | ClientConfig) {
      const given = typeof config === "object" ? config : {};
      const connection = new ClientConnection(groupOf());
      // Omit the connection string, because `pg.Client` would read the TLS files that it names. An application's
      // subclass still receives the string, since the subclass may use it.
      const connectionString = base === pg.Client ? undefined : given.connectionString;
      super(configOf({ ...given, connectionString }, connection));
      if ("native" in this) {
        throw new UsageError(
          "The Client of pg.native opens its own connections, bypassing holdfast: omit the option Client",
        );
      }
      attach(this, connection);
    }
  };
}

/** Builds the configuration of a `pg.Client`. `pg` supports the `connection` option, although its types omit it. */
function configOf(
  given: ClientConfig,
  connection: ClientConnection,
): ClientConfig & { readonly connection: ClientConnection } {
  // holdfast enforces `query_timeout`, because the timer in `pg` cancels nothing and leaves the transaction open.
  return { ...given, ssl: false, query_timeout: undefined, connection };
}

function attach(client: pg.Client, connection: ClientConnection): void {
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
