/**
 * A backend (PostgreSQL's term): the server process that serves one session.
 *
 * @module
 */

/** The server process behind one session. Other sessions of the same server can ask what it is doing. */
export interface Backend {
  /** The server that it belongs to, by the name in `RoleReport.server`. */
  readonly server?: string;
  /** Changes with every message that arrives from the process. */
  readonly received: number;
  /**
   * Asks, over this session, which of `others` do nothing for the statement they have under way: they wait for
   * their client, or they are gone. Processes of another server, and those that this session may not inspect,
   * are left out. Rejects with a `Failure`.
   */
  idleAmong(others: readonly Backend[]): Promise<readonly Backend[]>;
}
