/**
 * The errors of advisory locks behind a transaction pooler.
 *
 * @module
 */

import {
  type HealthEndpoint,
  type Lending,
  poolerError,
} from "../../../../src/entries/native-session.ts";
import { AbortedError, DeadlineError, ExhaustedError, UsageError } from "../../../../src/errors.ts";
import { Failure } from "../../../../src/model/failure.ts";
import { LOCK_NOT_AVAILABLE } from "./lock-connection.ts";

const OR_XACT = "or use pg_advisory_xact_lock() in a transaction";

export function notPlain(endpoint: HealthEndpoint, lending: Lending, by: string): UsageError {
  return poolerError(
    endpoint,
    lending,
    `${by} would take or release an advisory lock on a server session that other clients share. The lock was not ` +
      `changed. Send each lock and unlock as a statement of its own, such as "select pg_advisory_lock($1)", ${OR_XACT}`,
  );
}

export function noSecondSession({ id }: HealthEndpoint): ExhaustedError {
  return new ExhaustedError(
    `The advisory lock was not taken: behind a transaction pooler it needs one server session, and the client's statements ` +
      `need another, but endpoint "${id}" had no second one free. Raise the pooler's pool size, ${OR_XACT}. ` +
      `If the pooler is in session mode, say so: pooler: "session" beside the endpoint's id`,
    { kind: "exhausted", executed: "no", endpoint: id },
  );
}

export function heldTwice(name: string): UsageError {
  return new UsageError(
    `${name}() was not sent: the client holds a session lock with this key. Behind a transaction pooler that lock is on ` +
      "another server session, so the two would exclude each other. Use one kind of lock for a key",
  );
}

export function lateLock(timeoutMs: number): DeadlineError {
  return new DeadlineError(
    `The advisory lock was not free within ${timeoutMs} ms, and was not taken. Raise the timeout, or use pg_try_advisory_lock()`,
    timeoutMs,
    { kind: "timeout", executed: "no" },
  );
}

export function abortedLock(cause: unknown): AbortedError {
  const message = "The wait for an advisory lock was aborted; the lock was not taken";
  return new AbortedError(message, { kind: "aborted", executed: "no", cause });
}

/** The error that the server would send. */
export function timedOut(setting: "lock" | "statement"): Failure {
  const code = setting === "lock" ? LOCK_NOT_AVAILABLE : "57014";
  return asServer(code, `canceling statement due to ${setting} timeout`);
}

export function waitedInTransaction(limitMs: number): Failure {
  return asServer(
    LOCK_NOT_AVAILABLE,
    `The advisory lock was not free within ${limitMs} ms. Behind a transaction pooler a transaction waits no longer for ` +
      `it, because it may itself block the lock's holder. Take the lock before "begin", ${OR_XACT}`,
  );
}

function asServer(code: string, message: string): Failure {
  const facts = { origin: "server", phase: "answering", connection: "usable" } as const;
  return new Failure({ ...facts, code, message, report: { severity: "ERROR" } });
}
