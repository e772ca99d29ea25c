/**
 * The clients: those of `pg`, with another connection.
 *
 * @module
 */

import pg, { type ClientConfig } from "pg";
import { UsageError } from "../../src/errors.ts";
import type { Holdfast } from "../../src/holdfast.ts";
import type { Session } from "../../src/session.ts";
import { ClientGroup, type HoldfastPgOptions } from "./client-group.ts";
import { ClientConnection } from "./connection.ts";
import { warnOfIgnored } from "./ignored-options.ts";

/** The options of {@link Client}: those of `pg.Client` that do not say where the database is. */
export interface ClientOptions
  extends
    HoldfastPgOptions,
    Pick<ClientConfig, "connectionTimeoutMillis" | "query_timeout" | "types"> {}

/**
 * A `pg.Client`, for tools that build their own pool of clients, such as Sequelize. Its plain reads go where the read
 * preference allows, until its first other statement. From then on it is one session of the primary.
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
  /** Takes a holdfast, or a session of its own. */
  constructor(db: Holdfast | Session, options: ClientOptions = {}) {
    const connection = new ClientConnection(new ClientGroup(db, options));
    warnOfIgnored(options, "Client");
    super(configOf({ ...options, connectionString: undefined }, connection));
    attach(this, connection);
  }
}

/** Makes the class that a pool makes its clients of. `base`: the application's own subclass of `pg.Client`. */
export function clientClass(
  group: ClientGroup,
  base: typeof pg.Client = pg.Client,
): typeof pg.Client {
  return class Client extends base {
    constructor(config?: string | ClientConfig) {
      const given = typeof config === "object" ? config : {};
      const connection = new ClientConnection(group);
      // `pg.Client` would read the files that it names. A class of the application's may have a use for it.
      const connectionString = base === pg.Client ? undefined : given.connectionString;
      super(configOf({ ...given, connectionString }, connection));
      if ("native" in this) {
        throw new UsageError(
          "The Client of pg.native opens its own connections, past holdfast: leave out the option Client",
        );
      }
      attach(this, connection);
    }
  };
}

/** `connection` is understood, and missing in the types. */
function configOf(
  given: ClientConfig,
  connection: ClientConnection,
): ClientConfig & { readonly connection: ClientConnection } {
  // holdfast applies `query_timeout`. The timer of `pg` cancels nothing, and leaves a transaction open for the next caller.
  return { ...given, ssl: false, query_timeout: undefined, connection };
}

function attach(client: pg.Client, connection: ClientConnection): void {
  connection.wantsNotices = () => client.listenerCount("notice") > 0;
  // Not enumerable: reading it reserves a connection, which printing or copying a client must not do.
  Object.defineProperty(client, "processID", {
    get: () => connection.claimProcess() ?? null,
    set: noop,
    enumerable: false,
  });
  // An `error` event without a listener would end the process. The next query on the client reports the error.
  const emit = client.emit.bind(client);
  client.emit = (event: string | symbol, ...args: unknown[]): boolean =>
    (event !== "error" || client.listenerCount("error") > 0) && emit(event, ...args);
}

function noop(): void {}
