/**
 * Replication positions: where a server stands in the database's stream of changes (PostgreSQL: the WAL), and
 * how far a session needs it to be.
 *
 * @module
 */

import type { Role } from "./endpoint.ts";
import type { Failure } from "./failure.ts";

/** One server's replication position, as it reports it. */
export interface ReplicationPosition {
  readonly role: Role;
  /** The id of this run of the server (PostgreSQL: its start time). One address may lead to several servers. */
  readonly server: string;
  /** The database's id (PostgreSQL: the system identifier). */
  readonly system: string;
  /** @internal The name of the session's database. All databases of a cluster have the same position. */
  readonly databaseName?: string;
  /** On a primary: the timeline that it writes. On a replica: the newest one that it has changes of. */
  readonly timeline: number;
  /** On a primary: the end of its stream. On a replica: the position up to which its readers see. */
  readonly position: bigint;
  /** @internal On a primary: a time at which it wrote this timeline already, in milliseconds by its clock. */
  readonly timelineSince?: number | undefined;
  /**
   * @internal On a replica that receives changes and may not say of which timeline: when the last transaction that it
   * has replayed was committed, in milliseconds by its primary's clock.
   */
  readonly lastCommitAt?: number | undefined;
}

/** A position to wait for, and for how long. */
export interface PositionWait {
  readonly position: bigint;
  readonly withinMs: number;
}

/** @internal What the server that runs a statement is asked first. */
export interface PositionCheck extends PositionWait {
  /** Takes the server's position, `undefined` if it reports none. Returns the statement's failure, if it must not count. */
  judge(place: ReplicationPosition | undefined): Failure | undefined;
  /** The failure of a statement that cannot be checked there, and that another endpoint is to serve. */
  decline(): Failure;
}

/** A session's bookmark: a read must see everything up to this position. */
export interface Bookmark {
  readonly system: string;
  readonly timeline: number;
  readonly position: bigint;
  /** Until when a replica that reports no position must not serve the read. Absent: it never may. */
  pinnedUntil?: number;
  /**
   * @internal While a caller's bookmark is not known to be valid here: has the primary decide, and rejects with the call's
   * error. Until then only a server's own position counts, also that of the primary.
   */
  check?: ((timeoutMs: number, signal: AbortSignal | undefined) => Promise<void>) | undefined;
  /** @internal The check found it invalid, and its calls go on without it. */
  isDropped?: boolean;
}

/**
 * Whether readers of that server see everything up to the bookmark. Only the bookmark's timeline and the primary's count:
 * in any other the position may be higher, but in a history that was abandoned.
 */
export function hasReached(
  place: ReplicationPosition,
  bookmark: Bookmark,
  primaryTimeline: number,
): boolean {
  const { system, timeline, position } = place;
  return system === bookmark.system && position >= bookmark.position &&
    (timeline === bookmark.timeline ||
      (timeline > bookmark.timeline && timeline === primaryTimeline));
}

/** The later of two bookmarks. The one with the newer timeline is later, because the old timeline continues in it. */
export function later(one: Bookmark | undefined, other: Bookmark): Bookmark {
  if (!one) return other;
  if (one.timeline !== other.timeline) return one.timeline > other.timeline ? one : other;
  return one.position > other.position ? one : other;
}

/** @deprecated Use {@link ReplicationPosition}. */
export type Place = ReplicationPosition;

/** @deprecated Use {@link PositionWait}. */
export type Reach = PositionWait;
