/**
 * The address by which clients and stores recognise a server.
 *
 * @module
 */

/** @internal Where a connector leads, the same in every process. It never holds a password. */
export interface ServerAddress {
  /** Each as `host:port`, or the origin of an HTTP API. */
  readonly hosts: readonly string[];
  /** The proxies through which the hosts are reached. Errors name their host and port. Empty: no host may be shown. */
  readonly urls?: readonly string[];
  readonly database?: string | undefined;
  /** Counts only as far as it selects the server or the database. So does the startup parameter `options`. */
  readonly user?: string | undefined;
  readonly options?: string | undefined;
  /** All startup parameters. They tell the clients of one process apart. A function, so that no log shows them. */
  readonly startup?: () => object;
  /** The `sslmode` that the sockets to all hosts have at least. Absent: unknown. */
  readonly tls?: string | undefined;
  /** The kind of server that is chosen at these hosts. */
  readonly target?: string | undefined;
}
