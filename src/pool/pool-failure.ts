/**
 * The failures that a pool reports itself, before anything was sent.
 *
 * @module
 */

import { type Permits, queued } from "./rules/permits.ts";
import { Failure, type FailureFacts, type FailurePhase, messageOf } from "../model/failure.ts";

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
  return networkFailure("connecting", `No connection within ${afterMs} ms`, "CONNECT_TIMEOUT");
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

/** holdfast itself has refused: nothing was sent, and the connection is usable. */
export function clientFailure(code: string | undefined, message: string, passOn?: Error): Failure {
  const facts = { origin: "client", phase: "connecting", code, message, connection: "usable" };
  return new Failure({ ...facts, passOn } as FailureFacts);
}

export function isClientFailure(thrown: unknown, code: string): thrown is Failure {
  return thrown instanceof Failure && thrown.origin === "client" && thrown.code === code;
}

/**
 * Makes a `Failure` of anything else that a connector threw, and assumes the worst: it was sent,
 * and the connection is broken.
 */
export function asFailure(thrown: unknown, phase: FailurePhase = "sent"): Failure {
  return thrown instanceof Failure ? thrown : networkFailure(phase, messageOf(thrown));
}

/** A timeout by holdfast's own clock, whatever the connector reports. */
export function noResponse(message: string): Failure {
  return networkFailure("sent", message, "SILENT");
}

/** A failure that leaves the connection broken. */
export function networkFailure(phase: FailurePhase, message: string, code?: string): Failure {
  const facts = { origin: "network", phase, code, message, connection: "broken" };
  return new Failure(facts as FailureFacts);
}
