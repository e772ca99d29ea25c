/**
 * What differs between the package `pg` and the copy of it in Neon's driver. Only `node-postgres.ts` and the files that
 * it imports use `pg` or Node's modules.
 *
 * @module
 */

import type pg from "pg";
import type { ClientConfig, Server } from "./config/config.ts";
import type { Source } from "./config/source.ts";
import type { ClientSocket } from "./socket.ts";
import type { DriverErrors } from "./to-pg-error.ts";

export interface PgDriver extends DriverErrors {
  readonly Pool: typeof pg.Pool;
  readonly Client: typeof pg.Client;
  readonly Socket: typeof ClientSocket;
  /** The database of a login that names none. */
  defaultDatabase(user: string): string;
  /** Resolves a configuration without connecting. Throws the errors of the constructor of `Client`. */
  resolve(config: ClientConfig): Server;
  /** Equal for the clients that may use each other's connections in a pool. */
  destinationKey(server: Server): string;
  /** Creates the holdfast client of a pool. `current` has the latest credentials. */
  sourceOfPool(current: () => Server): Source;
  /** Finds or creates the holdfast client of a client outside a pool. */
  sourceOfClient(server: Server): Source;
}
