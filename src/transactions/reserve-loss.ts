/**
 * The errors for a reserved connection that was lost. What was committed on it stays.
 *
 * @module
 */

import {
  AbortedError,
  AmbiguousWriteError,
  ClosedError,
  DeadlineError,
  type ErrorFacts,
  type HoldfastError,
  UnavailableError,
  UsageError,
} from "../errors.ts";
import type { Executed } from "../model/outcome.ts";
import type { Failure } from "../model/failure.ts";
import { causeOf, detailsOfError, detailsOfFailure } from "../outcomes/error-details.ts";
import type { HealthEndpoint } from "../health/state.ts";

/** Creates the error; `executed`: whether the statement ran during which the connection was lost. */
export type Loss = (executed: Executed) => HoldfastError;

const UNDONE =
  "what was not committed is undone, and its locks, settings and temporary tables are gone";

export function closedWith(endpoint: HealthEndpoint): Loss {
  const message = `The client was closed while a connection was reserved: ${UNDONE}`;
  return (executed) => new ClosedError(message, facts(endpoint, executed));
}

export function abortedWith(endpoint: HealthEndpoint, cause: unknown): Loss {
  const message = `The reserved connection's signal fired: ${UNDONE}`;
  return (executed) => new AbortedError(message, { ...facts(endpoint, executed), cause });
}

export function lastedTooLong(endpoint: HealthEndpoint, limitMs: number): Loss {
  const message =
    `The connection was reserved for ${limitMs} ms (maxDurationMs) and taken back: ${UNDONE}`;
  return (executed) => new DeadlineError(message, limitMs, facts(endpoint, executed));
}

export function idleTooLong(endpoint: HealthEndpoint, limitMs: number): Loss {
  const message =
    `Nothing ran on the reserved connection for ${limitMs} ms (idleTimeoutMs), and it was taken back: ` +
    `${UNDONE}. Release it when you are done, or raise the limit`;
  return (executed) => new DeadlineError(message, limitMs, facts(endpoint, executed));
}

export function noLongerPrimary(endpoint: HealthEndpoint): Loss {
  const message =
    `Endpoint "${endpoint.id}" is no longer the primary, and the connection reserved there was given up: ` +
    `${UNDONE}. Reserve another one`;
  return (executed) =>
    new UnavailableError(message, { ...facts(endpoint, executed), kind: "unavailable" });
}

/** Later statements would run with the role and the schema of the login. */
export function settingsNotKept(endpoint: HealthEndpoint): Loss {
  const message =
    `A function has set a role or settings on a reserved connection, and endpoint "${endpoint.id}" is a pooler that ` +
    "may give each transaction another session. They were reset, and nothing more runs on the connection. " +
    "Call the function in the transaction that needs it, or use db.withSession(work, { role, settings }). " +
    'If the pooler is in session mode, say so in createHoldfast(): pooler: "session" beside the id of the endpoint';
  return (executed) => new UsageError(message, facts(endpoint, executed));
}

export function diedIdle(endpoint: HealthEndpoint, endedBy: Failure | undefined): Loss {
  const cause = causeOf(endedBy);
  const message =
    `The connection reserved on endpoint "${endpoint.id}" was lost while nothing ran on it` +
    `${cause ? ` (${cause.message})` : ""}: ${UNDONE}. Reserve another one`;
  const fields = { ...detailsOfFailure(endedBy), cause, kind: "disconnected" } as const;
  return (executed) => new UnavailableError(message, { ...facts(endpoint, executed), ...fields });
}

/** A read lost its connection, and its second copy was refused because it writes. */
export function wroteAfterAll(lost: HoldfastError): HoldfastError {
  const message = `${lost.message}. The statement writes: it may or may not be committed`;
  return new AmbiguousWriteError(message, { cause: lost, attempts: 2, ...detailsOfError(lost) });
}

export const RELEASED: string =
  "The reserved connection was released: nothing more can run on it. Reserve another one";

/** The error of every statement after the one that has reported the loss. */
export function lostEarlier(cause: Error | undefined, what: string = LOST): HoldfastError {
  return new ClosedError(cause ? `${what}. What ended it: ${cause.message}` : what, { cause });
}

const LOST = "The reserved connection is gone with its session: reserve another one";

/** In place of `diedIdle`, for a caller that has reserved nothing itself. */
export function transferLost(error: HoldfastError, endedBy: Failure): HoldfastError {
  const cause = causeOf(endedBy);
  const message =
    `A stream or COPY lost its connection to endpoint "${error.endpoint}" while it waited for the ` +
    `application (${cause?.message}): it has committed nothing. Start it again`;
  return new UnavailableError(message, Object.assign({ cause }, error) as ErrorFacts);
}

/** The connector has no sessions. */
export function cannotHold(connector = ""): string {
  return `A connection of the connector "${connector}" serves one statement, or one transaction: there is no session ` +
    "to reserve. Use db.transaction(), or an endpoint with a socket connector";
}

function facts({ id }: HealthEndpoint, executed: Executed): ErrorFacts {
  return { executed, attempts: 1, endpoint: id };
}

/** The error of a function whose connection was taken from it. `executed` speaks of all its statements. */
export function interrupted(loss: Loss | undefined, executed: Executed): HoldfastError {
  const reason = loss?.(executed);
  if (reason && (executed === "no" || reason.executed !== "no")) return reason;
  const message = reason?.message ?? "The connection was released";
  return new ClosedError(message, { executed, cause: reason });
}

export const IN_FUNCTION =
  "A transaction is open on this connection: use its tx, or wait for its end";
