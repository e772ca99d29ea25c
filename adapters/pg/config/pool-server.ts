/**
 * Follows the configuration of a pool. `pg` reads `pool.options` again for each client, and a subclass in the option
 * `Client` may change what it is given. Programs use both to rotate credentials.
 *
 * @module
 */

import { UsageError } from "../../../src/errors.ts";
import { destinationKey } from "./key.ts";
import { resolve, type Server } from "./resolve.ts";
import type { PoolConfig } from "./types.ts";

const DIFFERS =
  "A client of this pool has another address or other settings than pool.holdfast, whose sessions would not " +
  "apply to it. Give them in the pool's configuration, and create a new pool when they change";

/** The server of a pool's first use, with the latest credentials for it. */
export class PoolServer {
  readonly #options: PoolConfig;
  #key: string | undefined;
  #latest: Server | undefined;
  #isExposed = false;
  #hasOthers = false;

  constructor(options: PoolConfig) {
    this.#options = options;
    try {
      if (options.connectionString) this.#report(resolve(options));
    } catch {
      // As with `pg`, the first use throws it.
    }
  }

  readonly current = (): Server => {
    if (this.#latest === undefined) {
      this.#report(this.#latest = resolve(this.#options));
      this.#key = destinationKey(this.#latest);
    } else if (this.#options.Client === undefined) this.#follow(resolve(this.#options));
    return this.#latest;
  };

  /** Whether a client may use the pool's connections. If so, later logins have its credentials. */
  admits(server: Server): boolean {
    if (this.#latest === undefined) this.current();
    if (this.#follow(server)) return true;
    if (this.#isExposed) throw new UsageError(DIFFERS);
    this.#hasOthers = true;
    return false;
  }

  /** The application takes the holdfast client. The role and settings of its sessions have to reach every client. */
  expose(): void {
    if (this.#hasOthers) throw new UsageError(DIFFERS);
    this.#isExposed = true;
  }

  #follow(server: Server): boolean {
    if (destinationKey(server) !== this.#key) return false;
    this.#latest = server;
    return true;
  }

  /** Completes `pool.options` for OpenTelemetry and Sentry. A connection string overrides these fields. */
  #report({ resolved: { host, port, database, user } }: Server): void {
    Object.assign(this.#options, { host, port, database, user });
  }
}
