/**
 * Decides which clients of a pool that was given a configuration use the pool's holdfast client.
 *
 * @module
 */

import { UsageError } from "../../../../src/errors.ts";
import type { PgDriver } from "../driver.ts";
import { needsOwnConnection, NO_SESSIONS, type PoolConfig, type Server } from "./config.ts";
import type { Source } from "./source.ts";

const DIFFERS =
  "A client of this pool has another address or other settings than pool.holdfast, whose sessions would not " +
  "apply to it. Give them in the pool's configuration, and create a new pool when they change";

/**
 * The server of a pool's first use, with the latest credentials for it. `pg` reads `pool.options` again for each client,
 * and a subclass in the option `Client` may change what it is given. Programs use both to rotate credentials.
 */
export class PoolServer {
  /** The `destinationKey` of the first use. */
  #key: string | undefined;
  #latest: Server | undefined;
  #isExposed = false;
  #hasOthers = false;
  readonly #driver: PgDriver;
  readonly #options: PoolConfig;

  constructor(driver: PgDriver, options: PoolConfig) {
    this.#driver = driver;
    this.#options = options;
    try {
      if (options.connectionString) this.#report(driver.resolve(options));
    } catch {
      // As with `pg`, an invalid connection string throws at the pool's first use, not in its constructor.
    }
  }

  readonly #current = (): Server => {
    if (this.#latest === undefined) {
      this.#latest = this.#driver.resolve(this.#options);
      this.#report(this.#latest);
      this.#key = this.#driver.destinationKey(this.#latest);
    } else if (this.#options.Client === undefined) {
      this.#follow(this.#driver.resolve(this.#options));
    }
    return this.#latest;
  };

  /** Creates the pool's own holdfast client. */
  createSource(): Source {
    return this.#driver.sourceOfPool(this.#current);
  }

  /** Whether a client may use the pool's connections. If so, later logins have its credentials. */
  admits(server: Server): boolean {
    if (this.#latest === undefined) this.#current();
    if (this.#follow(server)) return true;
    if (this.#isExposed) throw new UsageError(DIFFERS);
    this.#hasOthers = true;
    return false;
  }

  /**
   * Called when the application reads `pool.holdfast`. From then on every client must use that holdfast client, or the
   * role and settings of its sessions would not apply.
   */
  expose(): void {
    if (this.#hasOthers) throw new UsageError(DIFFERS);
    if (needsOwnConnection(this.#current())) throw new UsageError(NO_SESSIONS);
    this.#isExposed = true;
  }

  #follow(server: Server): boolean {
    if (this.#driver.destinationKey(server) !== this.#key) return false;
    this.#latest = server;
    return true;
  }

  /** Completes `pool.options` for OpenTelemetry and Sentry. A connection string overrides these fields. */
  #report({ resolved: { host, port, database, user } }: Server): void {
    Object.assign(this.#options, { host, port, database, user });
  }
}
