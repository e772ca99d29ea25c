/**
 * A server's replication status, on which a failover is decided. It holds no secrets.
 *
 * @module
 */

import type { Role } from "./endpoint.ts";

/** One server's replication status at one moment, as the server reports it. */
export interface ServerView {
  readonly role: Role;
  /** The database's id (PostgreSQL: the system identifier); `undefined`: the user may not read it. */
  readonly system: string | undefined;
  /**
   * On a primary: the timeline that it writes. On a replica: the newest one that it has changes of, whether or
   * not it receives any at present. `undefined`: the user may not read it.
   */
  readonly timeline: number | undefined;
  /** The server's position (PostgreSQL: the LSN). On a replica: received or replayed, whichever is higher. */
  readonly position: bigint;
  /**
   * Where the server's timeline began; `undefined`: it is the first one, or the user may not read it. Two
   * timelines may have the same number, and then this tells them apart.
   */
  readonly forkedAt?: bigint | undefined;
  /** On a primary: the position up to which changes are on disk, and can be sent. Absent: `position`. */
  readonly flushed?: bigint;
  /** The position up to which readers see changes. On a primary it equals `position`. */
  readonly replayed: bigint;
  /** On a replica: whether it receives changes at present. On a primary: false. */
  readonly receiving: boolean;
  /** The server that a replica is configured to follow: `host:port`, {@link FENCED}, or empty for none. */
  readonly upstream: string;
  /**
   * The name that the replica gives its primary (PostgreSQL: `application_name`, else `cluster_name`, in lower
   * case).
   */
  readonly name: string;
  /** The names of the replicas that stream from this server. */
  readonly standbys: readonly string[];
  /** How many of `synchronousNames` must confirm a commit before it is acknowledged; 0: none. */
  readonly synchronous: number;
  /** The replicas whose confirmation counts. `["*"]`: all. */
  readonly synchronousNames: readonly string[];
  /**
   * Whether new transactions are read-only by the server's settings: a switchover is under way, or was
   * interrupted.
   */
  readonly refusesWrites: boolean;
  /** The number of open transactions that have written; `undefined`: the user may not read it. */
  readonly writers: number | undefined;
}

/** The `upstream` of a replica that a failover has fenced: it follows no server. */
export const FENCED = "fenced";
