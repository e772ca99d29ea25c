/**
 * Converts errors to the form that `pg` throws, because libraries inspect the class, `code` and other fields.
 *
 * @module
 */

import type pg from "pg";
import {
  type HoldfastError,
  isHoldfastError,
  QueryError,
  UnavailableError,
} from "../../../src/errors.ts";
import { Failure } from "../../../src/model/failure.ts";
import { withHoldfastError, withoutCause } from "../../shared/query-builders/driver-error.ts";
import { type PartialServerReport, pgFields } from "../../shared/query-builders/pg-fields.ts";

/** What the errors of a driver are made of. */
export interface DriverErrors {
  readonly DatabaseError: typeof pg.DatabaseError;
  /** The numbers of the system's error codes. */
  readonly errno: Readonly<Record<string, number | undefined>>;
}

/** The exact message of `pg` for a lost connection, because libraries match on it. */
export const LOST = "Connection terminated unexpectedly";

/**
 * Converts a holdfast error with an SQLSTATE or a network code to the equivalent `pg` error, in which
 * `findHoldfastError` finds it. Other errors keep their class.
 *
 * @param failures the server's reports, including the values that were redacted from the holdfast error
 */
export function toPgError(
  error: unknown,
  driver: DriverErrors,
  failures: readonly Failure[] = [],
  redacts = false,
): Error {
  if (!isHoldfastError(error)) return error instanceof Error ? error : new Error(String(error));
  if (error.sqlState === undefined) {
    return error.networkCode === undefined
      ? withoutCause(error)
      : systemError(error, error.networkCode, driver);
  }
  const reported = failures.findLast(({ code }) => code === error.sqlState);
  const isUnredacted = reported !== undefined && !redacts;
  const report = isUnredacted ? reported.report : { ...reported?.report, ...redactedReport(error) };
  const message = isUnredacted ? reported.message : (queryErrorIn(error) ?? error).message;
  return databaseError({ message, code: error.sqlState, report }, error, driver);
}

/** Returns the error with which the server ended an idle session, or `undefined` if the server sent no error. */
export function toFatalError(
  failure: Failure | undefined,
  original: Error,
  driver: Pick<DriverErrors, "DatabaseError">,
): Error | undefined {
  if (failure?.origin !== "server") return undefined;
  return databaseError(failure, original, driver);
}

/** Converts the failure of a connection that holdfast's core does not manage. */
export function fromFailure(thrown: Error, driver: DriverErrors): Error {
  if (!(thrown instanceof Failure)) return thrown;
  if (thrown.origin !== "server") {
    const isLogin = thrown.phase === "connecting";
    const message = isLogin ? `A second connection could not be opened: ${thrown.message}` : LOST;
    return new UnavailableError(message, { executed: "no", networkCode: thrown.code });
  }
  const { message, code = "", report = { severity: "ERROR" } } = thrown;
  return databaseError(
    thrown,
    new QueryError(message, code, report, { kind: "statement" }),
    driver,
  );
}

function databaseError(
  { message, code, report }: Pick<Failure, "message" | "code"> & {
    readonly report?: PartialServerReport | undefined;
  },
  original: Error,
  { DatabaseError }: Pick<DriverErrors, "DatabaseError">,
): Error {
  const error = new DatabaseError(message, message.length, "error");
  Object.assign(error, pgFields({ severity: "ERROR", ...report }, code));
  return withHoldfastError(error, original);
}

export function isUsageError(error: unknown): boolean {
  return isHoldfastError(error) && error.code === "USAGE";
}

export function isTimeout(error: unknown): error is HoldfastError {
  return isHoldfastError(error) && error.kind === "timeout";
}

/** Returns the `QueryError` that holds the server's message: either the error itself or its cause. */
function queryErrorIn(error: HoldfastError): QueryError | undefined {
  return [error, error.cause].find((one): one is QueryError =>
    isHoldfastError(one) && one.code === "QUERY"
  );
}

function redactedReport(error: HoldfastError): PartialServerReport {
  const { severity = "ERROR", where, routine } = error;
  const { detail, hint, position, schema, table, column, constraint } = queryErrorIn(error) ?? {};
  const names = { schema, table, column, constraint };
  return { severity, detail, hint, position, where, routine, ...names, internalQuery: undefined };
}

/** Maps the network codes that connectors define to the equivalent system error codes. */
const SYSTEM_CODES: ReadonlyMap<string, string> = new Map([
  ["CONNECTION_CLOSED", "ECONNRESET"],
  ["CONNECTION_DESTROYED", "ECONNRESET"],
  ["CONNECT_TIMEOUT", "ETIMEDOUT"],
]);

/** Creates an error shaped like a Node socket error. Prisma's adapter requires `code`, `errno` and `syscall`. */
function systemError(error: HoldfastError, networkCode: string, { errno }: DriverErrors): Error {
  const code = SYSTEM_CODES.get(networkCode) ?? networkCode;
  const number = errno[code];
  return Object.assign(withHoldfastError(new Error(error.message), error), {
    code,
    ...(number === undefined ? undefined : { errno: -number }),
    syscall: error.attempts === 0 || code === "ECONNREFUSED" ? "connect" : "read",
  });
}
