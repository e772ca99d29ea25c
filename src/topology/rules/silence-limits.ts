/**
 * How long each kind of caller waits for a silent server. None of these limits ends a health check,
 * which has `probe.timeoutMs`. The values are our choices unless a source is named.
 *
 * @module
 */

/**
 * The limits by caller, and by what the caller waits for:
 *
 * - `connecting`: the next step of opening a connection.
 * - `loggingIn`: all those steps, up to six round trips, if the connector reports no progress.
 * - `asking`: a health check over an open connection.
 */
export const SILENCE_MS = {
  /** A read that another replica would serve as well. `connecting` is the Connection Attempt Delay of RFC 8305. */
  peer: { connecting: 250, asking: 200 },
  /**
   * A read that would have to move to a less preferred server. The limits are well over a round
   * trip to the other side of the world. `waking`: a database that scales to zero may be asleep. That is about as
   * long as its health check may take by default.
   */
  read: { connecting: 650, loggingIn: 2_500, asking: 500, waking: 6_000 },
  /**
   * A write that waits for the role of a rival of the primary. `answering`: the server itself has
   * replied to the login. `answered`: the server has reported that it is a primary, and that report
   * is deferred until the other servers have answered (`first-round.ts`).
   */
  write: { connecting: 450, loggingIn: 2_000, asking: 1_000, answering: 1_500, answered: 10_000 },
  /** A caller that can do without the answer. A server in the same region has replied by then. */
  nearby: 25,
  /**
   * How long a search for the primary waits for the other servers after the known primary's answer.
   */
  search: 200,
  /** How long a read runs before a health check tells a slow statement from a silent server. */
  check: 150,
  /**
   * How long any statement runs before its first liveness check. A garbage collection or a
   * checkpoint can cause a pause of this length.
   */
  liveness: 100,
  /**
   * How long a probe of the primary runs before a process that may have to replace that server
   * examines it. Most probes are answered within a millisecond.
   */
  failover: 250,
  /**
   * How long a replica's check waits for the primary's timeline. A frozen primary must not hide a
   * promotion.
   */
  timeline: 500,
  /**
   * How long a replica's check waits for the primary's position: the default of `probe.timeoutMs`.
   */
  lag: 1_000,
  /**
   * How long an isolate without a primary waits for its store, which may have failed together with
   * the primary.
   */
  store: 300,
} as const;

/** A limit grows to this multiple of the usual time, so that a server or a text known to be slow does not count as silent. */
export const SLOWER = { read: 2, probe: 3, liveness: 20 } as const;

/**
 * The polling interval while a server may be silent. Callers poll because requests in Workers
 * cannot wake each other.
 */
export const SILENCE_POLL_MS = 50;
