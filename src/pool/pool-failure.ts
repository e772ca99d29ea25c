/**
 * The failures that a pool reports itself, before anything was sent.
 *
 * @module
 */

import { type Permits, queued } from "./rules/permits.ts";
import { Failure, messageOf } from "../model/failure.ts";

/** The code of a failure because the queue is full. */
export const QUEUE_FULL = "QUEUE_FULL";
/** The code of a failure because the pool is closed. */
export const POOL_CLOSED = "POOL_CLOSED";
/** The code of a failure because no connection was returned in time. */
export const ACQUIRE_TIMEOUT = "ACQUIRE_TIMEOUT";

/**
 * No connection could be opened, and none is in use: that is the endpoint's fault, not the pool's.
 */
export function noFirstConnection(afterMs: number): Failure {
  return new Failure({
    origin: "network",
    phase: "connecting",
    code: "CONNECT_TIMEOUT",
    message: `No connection within ${afterMs} ms`,
    connection: "broken",
  });
}

/** The pool is closed for every caller. */
export function poolClosed(): Failure {
  return clientFailure(POOL_CLOSED, "The pool of this endpoint is closed");
}

/** The queue for a connection is full: the call fails at once. */
export function queueFull(permits: Permits): Failure {
  return clientFailure(QUEUE_FULL, `The queue for a connection is full (${usageOf(permits)})`);
}

/** The numbers that show why a call got no connection. An overloaded endpoint may be allowed fewer than `pool.max`. */
export function usageOf(permits: Permits): string {
  const { inUse, allowed, most } = permits;
  const waiting = queued(permits);
  const used = allowed === most
    ? `${inUse} of ${most} connections in use`
    : `${inUse} connections in use, ${allowed} of ${most} allowed now`;
  return `${used}, ${waiting} ${waiting === 1 ? "call" : "calls"} waiting`;
}

/** A failure with one of the codes above. */
export function clientFailure(code: string, message: string): Failure {
  return new Failure({
    origin: "client",
    phase: "connecting",
    code,
    message,
    connection: "usable",
  });
}

/**
 * Makes a `Failure` of anything else that a connector threw, and assumes the worst: it was sent,
 * and the connection is broken.
 */
export function asFailure(thrown: unknown): Failure {
  if (thrown instanceof Failure) return thrown;
  return new Failure({
    origin: "network",
    phase: "sent",
    message: messageOf(thrown),
    connection: "broken",
  });
}

/** A timeout by holdfast's own clock, whatever the connector reports. */
export function noResponse(message: string): Failure {
  return new Failure({
    origin: "network",
    phase: "sent",
    code: "SILENT",
    message,
    connection: "broken",
  });
}
