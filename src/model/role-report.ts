/**
 * A role report: what a probe finds out about a server's role in replication.
 *
 * @module
 */

import type { Role } from "./endpoint.ts";

/** What a server reports about itself and its role. */
export interface RoleReport {
  readonly role: Role;
  /** The server does not tell its role: `role` holds only if no other one is declared. */
  readonly isAssumed?: boolean;
  /**
   * On a primary: its generation, if the database has generations (PostgreSQL: the timeline). A lower one than
   * the highest known means that an old primary came back.
   */
  readonly generation?: number;
  /** On a primary: whether new transactions are read-only by default, as during a switchover. */
  readonly refusesWrites?: boolean;
  /** @internal On a primary: the same by a setting of the database or the role, as of this session's login. */
  readonly isReadOnly?: boolean;
  /** @internal On a primary whose server or database is in read-only mode: for how long at least. */
  readonly readOnlyMs?: number;
  /** @internal On a primary: whether it has a subscription of logical replication, enabled or not. */
  readonly isSubscriber?: boolean;
  /**
   * The database's id (PostgreSQL: the system identifier). Servers with different ids are never the same
   * database.
   */
  readonly system?: string;
  /** @internal Which of the cluster's databases the session uses (PostgreSQL: its OID and its present name). */
  readonly database?: { readonly id: string; readonly name: string };
  /** The id of this run of the server (PostgreSQL: its start time). Several addresses may lead to one server. */
  readonly server?: string;
  /**
   * On a replica: the newest timeline that it has changes of. If it is lower than the topology's `epoch`, the
   * replica has old data, perhaps of a history that was abandoned.
   */
  readonly timeline?: number;
  /** On a replica: a timeline that it has certainly replayed changes of; perhaps not the newest one. */
  readonly replayedTimeline?: number;
  /** On a replica: the `position` up to which it has received changes, of whichever primary. */
  readonly receivedPosition?: number;
  /** The `position` up to which it has replayed changes since its start, its own as a former primary too. */
  readonly replayedPosition?: number;
  /** On a replica: whether it receives changes at present. */
  readonly receiving?: boolean;
  /** On a primary: the number of replicas that stream from it at present. */
  readonly followers?: number;
  /**
   * The number of transactions that have written so far, those on former primaries included (PostgreSQL: the
   * next transaction id).
   */
  readonly transactions?: number;
  /** @internal How many of those have ended. Only reported where the stream of changes may end inside a record. */
  readonly endedTransactions?: number;
  /**
   * When the last transaction ended that the server received as a replica, in milliseconds by its primary's
   * clock.
   */
  readonly replicatedAt?: number;
  /** On a primary: the position in its stream of changes, in bytes. */
  readonly position?: number;
  /** On a primary that was a replica: the position up to which its history is its former primary's. */
  readonly forkedAt?: number;
  /** @internal On a primary: it has followed another primary since its start. */
  readonly hasStreamed?: boolean;
  /** @internal On a primary: whether it has changed a row of this database. Replay and autovacuum do not count. */
  readonly hasWritten?: boolean;
  /** @internal On a primary: the `position` of its last checkpoint. */
  readonly checkpointPosition?: number;
  /** @internal On a primary: when this run of the server began, by the clock of `reportedAt`. */
  readonly startedAt?: number;
  /** The time of this report by the server's clock, in milliseconds since 1970. */
  readonly reportedAt?: number;
}
