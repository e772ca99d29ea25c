/**
 * Converts an error response of the HTTP API to a local `Failure`.
 *
 * The remote client (the holdfast client behind the HTTP API) has already classified the error, so `executed` and most
 * values of `kind` are kept. The scope, which decides whether an error counts as a failure of the endpoint, is assigned
 * again, because the local endpoint is the whole HTTP API and not one database.
 *
 * The remote client has its own circuit breaker for each database. Opening the local circuit too would block reads when
 * only writes fail, and would delay recovery. An error therefore gets the scope `endpoint` only if it affects every
 * statement: an unknown token, a wrong URL, or a remote client that is closing.
 *
 * Retries are left to the remote client, which knows the state of the databases. Its errors are marked `relayed`, which
 * lets the local client retry only on another endpoint. The exception is a request that the HTTP API did not admit (see
 * `NOT_ADMITTED`): it may be sent again, after `retryAfterMs` if the error has that field.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Executed, Outcome, OutcomeKind, OutcomeScope } from "../../../src/model/outcome.ts";
import type { Problem } from "../../shared/api-format/problem.ts";

type RemoteErrorClass = readonly [kind: OutcomeKind, scope: OutcomeScope];

const REFUSED: RemoteErrorClass = ["statement", "statement"];
const UNAVAILABLE: RemoteErrorClass = ["unavailable", "statement"];
const MISCONFIGURED: RemoteErrorClass = ["misconfigured", "endpoint"];

const ERROR_CLASSES: Readonly<Record<Problem["code"], RemoteErrorClass>> = {
  QUERY: REFUSED,
  OPTION: REFUSED,
  USAGE: REFUSED,
  PARAMETER: REFUSED,
  BOOKMARK: REFUSED,
  KEY_REUSED: REFUSED,
  UNREADABLE_OUTCOME: REFUSED,
  ROW_COUNT: REFUSED,
  INVALID_ROW: REFUSED,
  AFTER_COMMIT: REFUSED,
  MALFORMED: REFUSED,
  TOO_SLOW: ["timeout", "client"],
  TOO_LARGE: REFUSED,
  NOT_ALLOWED: REFUSED,
  NOT_CONFIGURED: REFUSED,
  FAILOVER: REFUSED,
  STORE: REFUSED,
  CONFLICT: ["conflict", "statement"],
  UNREPLICATED_WRITE: ["unreplicated", "statement"],
  // The scope is only `statement`, because the token may still be allowed to run other statements.
  FORBIDDEN: ["misconfigured", "statement"],
  UNAUTHENTICATED: MISCONFIGURED,
  NOT_FOUND: MISCONFIGURED,
  CLOSED: ["unavailable", "endpoint"],
  UNAVAILABLE,
  NO_ENDPOINT: UNAVAILABLE,
  CIRCUIT_OPEN: UNAVAILABLE,
  NO_PRIMARY: UNAVAILABLE,
  INTERNAL: UNAVAILABLE,
  AMBIGUOUS_WRITE: ["disconnected", "statement"],
  // The request was aborted on the remote side, not by the local caller.
  ABORTED: ["disconnected", "statement"],
  // Timeouts and capacity limits do not show that the endpoint is unhealthy.
  DEADLINE: ["timeout", "client"],
  EXHAUSTED: ["exhausted", "client"],
  TOO_MANY: ["overloaded", "client"],
};

/**
 * The remote `kind` values that override the default for the error code. `readOnly` is excluded: it would make the
 * local client search for another primary, which is the remote client's task.
 */
const PRESERVED_KINDS: ReadonlySet<unknown> = new Set<OutcomeKind>([
  "unavailable",
  "disconnected",
  "overloaded",
  "exhausted",
  "timeout",
  "conflict",
  "cancelled",
  "misconfigured",
  "statement",
  "unreplicated",
]);

/** Whether a response body is an error of the HTTP API, and not, for example, a proxy's error page. */
export function isProblem(body: unknown): body is { readonly error: Problem } {
  if (typeof body !== "object" || body === null || !("error" in body)) return false;
  const { error } = body;
  return typeof error === "object" && error !== null &&
    "code" in error && typeof error.code === "string" &&
    "message" in error && typeof error.message === "string" &&
    "executed" in error && isExecuted(error.executed);
}

function isExecuted(value: unknown): value is Executed {
  return value === "no" || value === "unknown" || value === "yes";
}

/** Converts an error of the HTTP API to a `Failure`. `mayBeCallers`: other calls may have other credentials. */
export function toRemoteFailure(problem: Problem, mayBeCallers = false): Failure {
  const { code, message, database, retryAfterMs } = problem;
  return new Failure({
    origin: "server",
    phase: "answering",
    code: database?.code ?? code,
    message,
    // A database may quote a value that the HTTP API saw only as a part of the statement.
    isRedacted: database === undefined && code !== "QUERY",
    // The connection holds no socket that the error could have broken.
    connection: "usable",
    judged: mayBeCallers && code === "UNAUTHENTICATED"
      ? { ...outcomeOf(problem), scope: "client" }
      : outcomeOf(problem),
    ...(database === undefined ? {} : { report: database }),
    ...(retryAfterMs === undefined ? {} : { retryAfterMs }),
  });
}

/**
 * Codes of requests that were not admitted and may be sent again: a rate or concurrency limit was reached, or the
 * remote process is closing and may already have a replacement.
 */
const NOT_ADMITTED: ReadonlySet<Problem["code"]> = new Set(["TOO_MANY", "CLOSED"] as const);

function outcomeOf({ code, kind, executed, retryAfterMs }: Problem): Outcome {
  // A newer version of the HTTP API may send unknown codes.
  const [defaultKind, scope] = ERROR_CLASSES[code] ?? UNAVAILABLE;
  return {
    kind: PRESERVED_KINDS.has(kind) && kind !== undefined && code !== "ABORTED"
      ? kind
      : defaultKind,
    scope,
    executed,
    ...(NOT_ADMITTED.has(code) ? {} : { relayed: true }),
    ...(typeof retryAfterMs === "number" ? { retryAfterMs } : {}),
  };
}
