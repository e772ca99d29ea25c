/**
 * Pipelining: which statements may be sent on one connection in one write, and how many.
 *
 * The server runs the statements of a connection one after the other, so a slow one delays all behind it (head-of-line
 * blocking). A read can then be sent again on another connection. A write cannot, so its rules are stricter.
 *
 * @module
 */

import type { Permits } from "../../rules/permits.ts";

/** How a statement may use a connection. */
export type Lane =
  /** If it is quick it may share one, and run twice at the same time. */
  | "read"
  /** If it is quick it may share one, and has to stay where it was sent. */
  | "write"
  /** Known to be slow: it gets a connection of its own, within the limit of `bulkhead.ts`. */
  | "slow"
  /** Anything else: it gets a connection of its own. */
  | "alone";

/** The most server time in one pipeline: no statement is expected to wait longer for those before it (our choice). */
export const MAX_PIPELINE_MS: number = 10;
/**
 * The same in a pool of one connection, where a read would wait as long in the queue. The limit remains for a slow read
 * whose caller has left: it is cancelled only after twice this time (our choice).
 */
const MAX_ONLY_PIPELINE_MS = 50;
/**
 * Reads are pipelined up to this server time although other connections are free: a write to a socket and the wake-up of
 * another server process cost more than running a few lookups in turn.
 */
const PACKED_MS = 0.8;
/** … and up to this number, so that a burst still uses several of the server's cores. */
const MAX_PACKED = 16;
/** A costlier read is not packed while each statement can have a connection: four callers of 200 kB lost a fifth of their rate. */
const CHEAP_READ_MS = 0.1;
/**
 * Statements of at most this cost are packed further, up to a third of all: three server processes answer them about as
 * fast as one event loop can ask, and more of them only compete for the server's caches.
 */
const LOOKUP_MS = 0.04;
const LOOKUP_CONNECTIONS = 3;
/** The most writes in one pipeline: if its connection breaks, the outcome of each is unknown (our choice). */
const MAX_WRITES = 8;
/** A write of at most this cost waits for no disk. Such writes are packed once there are over twice as many calls as connections. */
const CHEAP_WRITE_MS = 0.1;
/** Cheap writes go up to twice their even share, and to this limit: with eight, 200 callers lose a fifth of their rate. */
const MAX_CHEAP_WRITES = 32;
/** A write is cancelled only together with the others of its pipeline, so their deadlines may differ by this at most. */
export const MAX_DEADLINE_GAP_MS: number = 50;
/** A call with less time could not afford to wait behind a stalled statement. */
export const MIN_TIMEOUT_MS: number = 100;

/** The time between two checks for stalled pipelines. */
export const STALL_CHECK_MS: number = 5;
/** A pipeline has stalled after this time without an answer, beyond twice the expected time (our choice). */
const STALL_MS = 10;

/** Whether a pipeline of `depth` statements takes one more, which brings its server time to `costMs`. */
export function hasRoom(lane: Lane, depth: number, costMs: number, permits: Permits): boolean {
  if (permits.most === 1) return costMs <= MAX_ONLY_PIPELINE_MS;
  if (costMs > MAX_PIPELINE_MS) return false;
  const { inUse, pipelined, waiting, allowed } = permits;
  const all = inUse + pipelined + waiting;
  const isBelowEvenShare = depth * allowed < all;
  if (lane === "write") {
    if (costMs <= (depth + 1) * CHEAP_WRITE_MS) {
      // The write before it may wait for a lock. Up to two calls for each connection, only those share one for which the
      // pool cannot open another, in pairs, as in postgres.js. A read in a pipeline needs no connection.
      if (inUse + permits.pipelinedWrites + waiting <= 2 * allowed) {
        return depth === 1 && inUse + waiting > allowed;
      }
      return depth < (depth * allowed < 2 * all ? MAX_CHEAP_WRITES : MAX_WRITES);
    }
    // Commits on several connections share an fsync, those of one pipeline do not: every connection is used first.
    return isBelowEvenShare && inUse >= allowed && depth < MAX_WRITES;
  }
  const isWorthPacking = all >= allowed || costMs <= (depth + 1) * CHEAP_READ_MS;
  return isBelowEvenShare ||
    (isWorthPacking && costMs <= PACKED_MS && depth < MAX_PACKED) ||
    (costMs <= depth * LOOKUP_MS && depth * LOOKUP_CONNECTIONS < all);
}

/**
 * Whether a pipeline has stalled. Checks are counted, not time: the sockets are read between two of them, so a blocked
 * event loop is not taken for a slow statement.
 */
export function hasStalled(
  checksWithoutAnswer: number,
  expectedMs: number,
  marginMs: number,
): boolean {
  return (checksWithoutAnswer - 1) * STALL_CHECK_MS >= STALL_MS + 2 * expectedMs + marginMs;
}
