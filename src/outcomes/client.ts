/**
 * Failures on the client's own side. They say nothing about the endpoint and never count for its circuit
 * breaker.
 *
 * @module
 */

import { type Failure, REQUEST_LIMIT } from "../model/failure.ts";
import type { Executed, Outcome } from "../model/outcome.ts";
import { OUR_LIMIT } from "./outcome.ts";

/** The names and codes of a fired `AbortSignal`; 20 is `DOMException.ABORT_ERR`. */
const ABORT_CODES: ReadonlySet<string> = new Set(["ABORT_ERR", "AbortError", "20"]);

/**
 * The codes of a pool without a free connection (`pool/pool-failure.ts`, or an overloaded pool object), and of
 * a platform that allows this request no further connection.
 */
const FULL_CODES: ReadonlySet<string> = new Set([
  "QUEUE_FULL",
  "ACQUIRE_TIMEOUT",
  "POOL_OVERLOADED",
  REQUEST_LIMIT,
]);

/** Judges a failure whose origin is the client: a parameter that cannot be encoded, a limit, a signal. */
export function judgeClient({ phase, code = "" }: Failure): Outcome {
  if (ABORT_CODES.has(code)) {
    // A signal may fire at any time. Only the phase says whether the statement was sent.
    const executed: Executed = phase === "connecting" ? "no" : "unknown";
    return { kind: "aborted", scope: "client", executed };
  }
  if (FULL_CODES.has(code)) {
    return OUR_LIMIT;
  }
  // A failure of the client happens before anything is sent, except for an answer that cannot be decoded.
  const executed: Executed = phase === "answering" ? "unknown" : "no";
  return { kind: "statement", scope: "client", executed };
}
