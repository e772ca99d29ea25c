/**
 * The copy of `pg` in Neon's driver, as the base of the classes of `holdfast/pg`.
 *
 * @module
 */

import * as driver from "@neondatabase/serverless";
import { UsageError } from "../../../../src/errors.ts";
import {
  type ClientConfig,
  copyConfig,
  type Resolved,
  type Server,
} from "../../pg/config/config.ts";
import type { PgDriver } from "../../pg/driver.ts";
import { ClientSocket } from "../../pg/socket.ts";
import { clientSettings } from "./settings.ts";
import { destinationKey, sourceOf } from "./source.ts";

class Client extends driver.Client {
  /** The driver keeps these on its socket. */
  readonly #settings = clientSettings();

  constructor(config: driver.ClientConfig) {
    super(config);
    if (config.stream || Reflect.get(this, "replication")) {
      throw new UsageError(
        'holdfast/compat has neither `stream` nor `replication`. Use the Client of "@neondatabase/serverless" there',
      );
    }
  }

  /** Resolves to the client, as in later releases of `pg`. */
  override connect(...args: unknown[]): never {
    const connected = super.connect(...args as []) as Promise<void> | undefined;
    return connected?.then(() => this) as never;
  }

  override get neonConfig(): driver.neonConfig {
    return this.#settings as driver.neonConfig;
  }
}

class Pool extends driver.Pool {
  /** Skips the driver's method, which may send the statement by its own `fetch`. */
  override query(...args: unknown[]): never {
    const ofPg = Object.getPrototypeOf(driver.Pool.prototype) as {
      query(...args: unknown[]): never;
    };
    return ofPg.query.apply(this, args);
  }
}

function resolve(given: ClientConfig): Server {
  const config = copyConfig(given);
  const resolved = new Client(
    { ...config, connection: {} } as driver.ClientConfig,
  ) as unknown as Resolved;
  // The driver's own check would come too late, because a pool writes the default host into its options.
  if (
    !config.connectionString && !config.host && resolved.host === "localhost" && !resolved.password
  ) {
    throw new UsageError(
      "No database host or connection string was set. Check that the variable is set",
    );
  }
  return { config, resolved };
}

export const NEON_DRIVER: PgDriver = {
  // The driver declares the classes of `pg` anew, with fewer members.
  Pool: Pool as never,
  Client: Client as never,
  DatabaseError: driver.DatabaseError as never,
  Socket: ClientSocket,
  errno: {},
  defaultDatabase: (user) => user,
  resolve,
  destinationKey,
  sourceOfPool: (current) => sourceOf(current()),
  sourceOfClient: sourceOf,
};
