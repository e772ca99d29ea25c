/**
 * The outcome of a failed attempt: its kind, its scope, and whether the statement ran. Circuit breakers and
 * retries decide by this alone.
 *
 * @module
 */

/** The kind of a failure. */
export type OutcomeKind =
  /** No connection could be opened: refused, unknown host, starting up, shutting down, no answer in time. */
  | "unavailable"
  /** An open connection was lost, or stopped answering, while a statement ran. */
  | "disconnected"
  /** The database has run out of a resource: connections, memory or disk. */
  | "overloaded"
  /** The client's own limits: no connection came free in time. */
  | "exhausted"
  /** The deadline passed before the response arrived. */
  | "timeout"
  /** The database refused a write, because it is a replica or read-only. */
  | "readOnly"
  /** Serialization failure, deadlock, lock not available, or recovery conflict: the transaction can run again. */
  | "conflict"
  /** The server cancelled the statement, on request or by its own `statement_timeout`. */
  | "cancelled"
  /** The caller's signal fired. */
  | "aborted"
  /** Credentials, user, database or TLS are configured wrongly. No retry helps. */
  | "misconfigured"
  /** The statement itself is wrong: syntax, constraint, unknown table, wrong parameter. */
  | "statement"
  /** The write is committed on the primary, but no synchronous replica confirmed it. A failover may lose it. */
  | "unreplicated";

/** What the failure is about. Only `endpoint` counts for the circuit breaker. */
export type OutcomeScope = "endpoint" | "statement" | "client";

/** Whether the statement ran. A write with `unknown` runs again only if it is marked idempotent or has a token. */
export type Executed = "no" | "unknown" | "yes";

/** The classification of a failed attempt. */
export interface Outcome {
  /** The kind of the failure. */
  readonly kind: OutcomeKind;
  /** Whether the endpoint, the statement or the client caused it. */
  readonly scope: OutcomeScope;
  /** Whether the statement ran. */
  readonly executed: Executed;
  /** How long to wait before another try, if the server said so. */
  readonly retryAfterMs?: number;
  /**
   * The server is up but cannot serve this client now: it is full, its quota is used up, or it accepted the connection
   * and does not answer yet, as a database that wakes up.
   */
  readonly isThere?: true;
  /** The HTTP API passed the failure on after its own retries. Retrying here as well would multiply them. */
  readonly relayed?: true;
}
