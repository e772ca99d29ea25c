/**
 * How long a server may be silent, for everyone who waits for it. Nothing here ends a health check: that has
 * `probe.timeoutMs`. The values are our choices unless a source is named.
 *
 * @module
 */

/**
 * By who waits, and for what. `connecting`: the next step of a connect. `loggingIn`: all its steps, up to six round trips,
 * where the connector reports none. `asking`: a health check over an open connection.
 */
export const SILENCE_MS = {
  /** A read that another replica would serve as well. `connecting` is the Connection Attempt Delay of RFC 8305. */
  peer: { connecting: 250, asking: 200 },
  /** A read whose next server is less wanted: well over a round trip to the other side of the world. */
  read: { connecting: 650, loggingIn: 2_500, asking: 500 },
  /**
   * A write, for the role of a rival of the primary. `answering`: the server itself has replied to the login. `answered`:
   * its claim waits for the other servers (`first-round.ts`).
   */
  write: { connecting: 450, loggingIn: 2_000, asking: 1_000, answering: 1_500, answered: 10_000 },
  /** Whoever can do without the answer: a server in the same region has replied by then. */
  nearby: 25,
  /** A search for the primary, for the other servers once the known primary has answered. */
  search: 200,
  /** A read, before a health check tells a slow statement from a silent server. */
  check: 150,
  /** Any statement, before its first liveness check: pauses of a garbage collector or a checkpoint take as long. */
  liveness: 100,
  /** A process that may have to replace the primary, before it examines it. Most answer within a millisecond. */
  failover: 250,
  /** A replica's check, for the primary's timeline: a frozen primary must not hide a promotion. */
  timeline: 500,
  /** A replica's check, for the primary's position: the default of `probe.timeoutMs`. */
  lag: 1_000,
  /** A waiting isolate, for its store, which may have failed together with the primary. */
  store: 300,
} as const;

/** A limit grows to this multiple of the usual time, so that a server or a text known to be slow does not count as silent. */
export const SLOWER = { read: 2, probe: 3, liveness: 20 } as const;

/** The time between two looks at a server that may be silent. Requests in Workers cannot wake each other. */
export const LOOK_MS = 50;
