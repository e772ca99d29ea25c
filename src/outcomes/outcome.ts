/**
 * The outcomes that several tables of error codes name.
 *
 * @module
 */

import type { Executed, Outcome, OutcomeKind, OutcomeScope } from "../model/outcome.ts";

export function outcome(kind: OutcomeKind, scope: OutcomeScope, executed: Executed): Outcome {
  return { kind, scope, executed };
}

export const STATEMENT: Outcome = { kind: "statement", scope: "statement", executed: "no" };
export const CONFLICT: Outcome = { kind: "conflict", scope: "statement", executed: "no" };
/** PostgreSQL and InnoDB roll the interrupted statement back. MyISAM keeps what is done, and cannot be safe. */
export const CANCELLED: Outcome = { kind: "cancelled", scope: "statement", executed: "no" };
export const OVERLOADED: Outcome = { kind: "overloaded", scope: "endpoint", executed: "no" };
export const UNAVAILABLE: Outcome = { kind: "unavailable", scope: "endpoint", executed: "no" };
/** The server has no room for a login, or its compute is not ready. Even a client's first call waits for it. */
export const FULL: Outcome = {
  kind: "overloaded",
  scope: "endpoint",
  executed: "no",
  isThere: true,
};
export const NOT_READY: Outcome = {
  kind: "unavailable",
  scope: "endpoint",
  executed: "no",
  isThere: true,
};
/**
 * Scope "endpoint", although the endpoint may be healthy: it cannot serve this client, and an open circuit
 * avoids a failed login with every query. Law 7 keeps the endpoint available to other clients.
 */
export const MISCONFIGURED: Outcome = { kind: "misconfigured", scope: "endpoint", executed: "no" };
/** The account's quota is used up. No wait ends that, and the first call after an upgrade is served. */
export const OVER_QUOTA: Outcome = {
  kind: "misconfigured",
  scope: "endpoint",
  executed: "no",
  isThere: true,
};
/**
 * Scope "client": the endpoint is healthy, and the client's topology is out of date. A healthy replica must not
 * lose its traffic for that.
 */
export const READ_ONLY: Outcome = { kind: "readOnly", scope: "client", executed: "no" };
export const DISCONNECTED: Outcome = {
  kind: "disconnected",
  scope: "endpoint",
  executed: "unknown",
};

/** A limit of the client's own machine. It must not count for the endpoint's circuit breaker. */
export const OUR_LIMIT: Outcome = { kind: "exhausted", scope: "client", executed: "no" };
