/**
 * The JSON format of errors. The fields that callers act on (`code`, `executed`, `retryAfterMs`) are sent unchanged.
 *
 * @module
 */

import type { ErrorCode, Executed, OutcomeKind, ServerReport } from "../../../mod.ts";

/** The codes of errors raised by the HTTP API itself, and not by the holdfast client behind it. */
export type RefusalCode =
  /** The token is missing or unknown (HTTP 401). */
  | "UNAUTHENTICATED"
  /** The token lacks permission for this request (HTTP 403). */
  | "FORBIDDEN"
  /** There is no such route or endpoint (HTTP 404). */
  | "NOT_FOUND"
  /** The request body is invalid for the route; `problems` lists every error (HTTP 400). */
  | "MALFORMED"
  /** The request body did not arrive in time (HTTP 408). */
  | "TOO_SLOW"
  /** The body, the parameters or the result exceed a size limit (HTTP 413). */
  | "TOO_LARGE"
  /** A rate or concurrency limit was exceeded; `retryAfterMs` is the delay before a retry (HTTP 429). */
  | "TOO_MANY"
  /** The statement is not on the allowlist, or is a write sent with a read-only token (HTTP 403). */
  | "NOT_ALLOWED"
  /** The requested feature is not configured (HTTP 501). */
  | "NOT_CONFIGURED"
  /** An unexpected error occurred in the HTTP API (HTTP 500). */
  | "INTERNAL";

/** One validation error in a request body. */
export interface BodyProblem {
  /** The path of the invalid field. */
  readonly path: string;
  /** Why the field is invalid. */
  readonly message: string;
}

/** An error as the HTTP API reports it. */
export interface Problem {
  /** The machine-readable error code. */
  readonly code: ErrorCode | RefusalCode;
  /** The human-readable description. */
  readonly message: string;
  /** Whether the statement took effect. */
  readonly executed: Executed;
  /** The classification of the failure. */
  readonly kind?: OutcomeKind;
  /** The id of the endpoint on which the failure occurred. */
  readonly endpoint?: string;
  /** The number of attempts, if there were any. */
  readonly attempts?: number;
  /** How long to wait before a retry. */
  readonly retryAfterMs?: number;
  /** The zero-based index of the statement that failed in a transaction. */
  readonly statement?: number;
  /** The database's own error: its code (the SQLSTATE, or MySQL's error number as a string) and its fields. */
  readonly database?: ServerReport & { readonly code: string };
  /** The invalid fields or options of the request. */
  readonly problems?: readonly BodyProblem[];
}

/** The body of every error response. */
export interface ProblemBody {
  readonly error: Problem;
}
