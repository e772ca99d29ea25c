/**
 * The `Client` of `holdfast/pg`.
 *
 * @module
 */

import type { Holdfast } from "../../../src/holdfast.ts";
import type { Session } from "../../../src/session.ts";
import { type ClientClass, clientClass, type ClientOptions } from "./client-class.ts";
import type { ClientConfig } from "./config/config.ts";
import { NODE_POSTGRES } from "./node-postgres.ts";

const ClientBase: ClientClass = clientClass(NODE_POSTGRES);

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
  constructor(first?: string | ClientConfig | Holdfast | Session, options?: ClientOptions) {
    super(first, options);
  }
}
