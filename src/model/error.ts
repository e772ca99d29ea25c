/**
 * The base class of all errors: a stable `code`, and whether the statement ran.
 *
 * @module
 */

import { declaredId } from "./endpoint.ts";
import type { Executed, OutcomeKind } from "./outcome.ts";
import { isInstance } from "./error-class.ts";

/** Marks an error as one of holdfast's, in every copy and version of the package (undici does the same). */
const BRAND: unique symbol = Symbol.for("holdfast.error") as never;

/**
 * The same mark under a name, for Workers RPC. It makes a plain `Error` with the original's own properties, also those
 * that are not enumerable, but without its symbols (measured, workerd of November 2026). Before the compatibility date
 * 2026-04-21 (`enhanced_error_serialization`) only the message arrives: no mark, and nothing that it would promise.
 */
const RPC_BRAND = "isHoldfastError";

/**
 * On the error of a drop-in, the key of a function that returns holdfast's error. As a field, that would be printed
 * with the hidden properties.
 */
export const ORIGINAL_ERROR: unique symbol = Symbol.for("holdfast.original");

/** All error codes. They are stable across versions. */
export type ErrorCode =
  | "OPTION"
  | "USAGE"
  | "PARAMETER"
  | "BOOKMARK"
  | "CLOSED"
  | "ABORTED"
  | "DEADLINE"
  | "NO_ENDPOINT"
  | "CIRCUIT_OPEN"
  | "NO_PRIMARY"
  | "EXHAUSTED"
  | "UNAVAILABLE"
  | "AMBIGUOUS_WRITE"
  | "UNREPLICATED_WRITE"
  | "KEY_REUSED"
  | "UNREADABLE_OUTCOME"
  | "CONFLICT"
  | "QUERY"
  | "ROW_COUNT"
  | "INVALID_ROW"
  | "AFTER_COMMIT"
  | "FAILOVER"
  | "STORE";

/**
 * What the database or the network reported about a failure. All fields are absent for a failure of another
 * origin.
 */
export interface ReportedErrorFields {
  /** The database's error code: a SQLSTATE such as `25P03`, or MySQL's error number. */
  readonly sqlState?: string | undefined;
  /**
   * PostgreSQL's severity. `ERROR`: the statement was rolled back. `FATAL`, `PANIC`: the connection was closed
   * as well.
   */
  readonly severity?: string | undefined;
  /**
   * The function in the server's source that raised the error. It tells errors with the same code apart, in any
   * language.
   */
  readonly routine?: string | undefined;
  /** The function, trigger or line of a procedure where the error happened. */
  readonly where?: string | undefined;
  /** The error code of the network, the operating system or TLS, such as `ECONNREFUSED`. */
  readonly networkCode?: string | undefined;
}

/** The details that every holdfast error can carry. */
export interface ErrorFacts extends ReportedErrorFields {
  /** Whether the statement ran. @default {"no"} */
  readonly executed?: Executed;
  /** The endpoint of the last attempt, if there was one. */
  readonly endpoint?: string | undefined;
  /** How many attempts were made. @default {0} */
  readonly attempts?: number;
  /** What kind of failure ended the last attempt. */
  readonly kind?: OutcomeKind | undefined;
  /** How long to wait before another try, if that is known. */
  readonly retryAfterMs?: number | undefined;
  /** Whether a value was refused that may come from a request. @default by `sqlState` */
  readonly invalidInput?: boolean | undefined;
  /** The underlying error. */
  readonly cause?: unknown;
}

/** The base class of every error that holdfast throws. */
export class HoldfastError extends Error {
  /** @internal */
  static readonly holdfastClass: string = "HoldfastError";

  /** @internal Makes `instanceof` true for the same class of another copy of holdfast. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }

  /** The name of the error's class, such as `QueryError`. */
  override readonly name: string;
  /** The stable error code, such as `DEADLINE`; docs/errors.md lists them all. */
  readonly code: ErrorCode;
  /**
   * Whether the statement took effect. `no`: it did not, and is safe to run again. `unknown`: it may have been
   * committed. `yes`: it ran.
   */
  readonly executed: Executed;
  /** The id of the last attempt's endpoint, if there was an attempt. */
  readonly endpoint: string | undefined;
  /** The number of attempts. */
  readonly attempts: number;
  /** What kind of failure ended the last attempt. */
  readonly kind: OutcomeKind | undefined;
  /**
   * Whether to try the call again later: the database was unreachable or busy, and `executed` is `no`. It is never true
   * if this call may have written. It says nothing about the calls before it.
   */
  declare readonly retryLater?: boolean;
  /**
   * Whether holdfast or the database has refused a value that may come from a request, such as an empty object, a text
   * with a NUL or a malformed UUID. Nothing was written by this call: answer with the status 400.
   */
  declare readonly invalidInput?: boolean;
  /** How long to wait before another try, if that is known. */
  readonly retryAfterMs: number | undefined;
  /** The database's error code: a SQLSTATE such as `23505`, or MySQL's error number. */
  readonly sqlState?: string | undefined;
  /** PostgreSQL's severity: `ERROR`, or `FATAL` if the server closed the connection. */
  readonly severity?: string | undefined;
  /** The function in the server's source that raised the error. */
  readonly routine?: string | undefined;
  /** The function, trigger or line of a procedure where the error happened. */
  readonly where?: string | undefined;
  /** The error code of the network, such as `ECONNREFUSED`. */
  readonly networkCode?: string | undefined;
  /** In a batch: the index of the statement that failed, from 0, if it is known. */
  declare readonly statement?: number;
  /** The write's token, if it had one. `db.tokens.outcome(token)` reports whether the write was committed. */
  declare readonly token?: string;

  constructor(code: ErrorCode, message: string, facts: ErrorFacts = {}) {
    super(message, facts.cause === undefined ? undefined : { cause: facts.cause });
    this.name = new.target.holdfastClass;
    this.code = code;
    this.executed = facts.executed ?? "no";
    this.endpoint = facts.endpoint && declaredId(facts.endpoint);
    this.attempts = facts.attempts ?? 0;
    this.kind = facts.kind;
    this.retryAfterMs = facts.retryAfterMs;
    this.sqlState = facts.sqlState;
    this.severity = facts.severity;
    this.routine = facts.routine;
    this.where = facts.where;
    this.networkCode = facts.networkCode;
    const isInput = facts.invalidInput ?? INPUT_STATES.includes(facts.sqlState ?? "");
    Object.defineProperties(this, {
      invalidInput: {
        value: isInput && this.executed === "no",
        writable: true,
        configurable: true,
      },
      [BRAND]: { value: true },
      [RPC_BRAND]: { value: true },
      retryLater: { get: retryLater, set: replaceRetryLater, configurable: true },
    });
  }
}

/**
 * The database's errors for a value. PostgreSQL (its manual, appendix A): too long, out of range, no date, no zone, a
 * NUL, an invalid argument, a negative limit or offset, not of its type, not in the encoding, NULL, against a check. MySQL (its error
 * reference): NULL, out of range, cut, no date, missing, not of its type, too long, no JSON, against a check. The last two are the connectors' own.
 */
const INPUT_STATES: readonly string[] =
  "22001 22003 22007 22008 22009 22021 22023 2201W 2201X 22P02 22P05 23502 23514 1048 1264 1265 1292 1364 1366 1406 3140 3819 NUL NOT_UNICODE"
    .split(" ");

/** The facts of an error for a value that may come from a request. */
export const INVALID_INPUT: ErrorFacts = { invalidInput: true };

/** The codes of the failures that may pass without a change to the program. */
export const TEMPORARY: readonly ErrorCode[] = [
  "UNAVAILABLE",
  "CIRCUIT_OPEN",
  "NO_PRIMARY",
  "EXHAUSTED",
  "DEADLINE",
  "CONFLICT",
];

/**
 * A getter, because a transaction corrects `executed` after an earlier run that may have been committed. It is not named
 * `retryable`: by that property Cloudflare's users decide to repeat a whole call of a Durable Object.
 */
function retryLater(this: HoldfastError): boolean {
  return this.executed === "no" && this.kind !== "misconfigured" && TEMPORARY.includes(this.code);
}

/** An application may have a field of its own by this name. */
function replaceRetryLater(this: HoldfastError, value: unknown): void {
  Object.defineProperty(this, "retryLater", {
    value,
    writable: true,
    enumerable: true,
    configurable: true,
  });
}

/** Whether it has the mark and the fields that a holdfast error keeps across Workers RPC. */
export function hasRpcBrand(value: unknown): boolean {
  return value instanceof Error && RPC_BRAND in value && "executed" in value;
}

/**
 * Whether it is a holdfast error that did not cross RPC. One that did tells of one statement of the other side, and not
 * of what else the remote call has done.
 */
export function isLocalError(value: unknown): value is HoldfastError {
  return typeof value === "object" && value !== null && BRAND in value;
}

/** Added to `Error.stackTraceLimit`, for the frames of holdfast, a tracer and an ORM (our choice). */
const OWN_FRAMES = 20;

/** Replaces the stack by the frames of the callers of `above`. */
export function capture(error: Error, above: (...args: never[]) => unknown = capture): Error {
  const engine = Error as {
    readonly stackTraceLimit?: number;
    captureStackTrace?(error: Error, above: unknown): void;
  };
  const limit = engine.stackTraceLimit;
  if (!limit) return error;
  // `Error` may be frozen.
  Reflect.set(Error, "stackTraceLimit", limit + OWN_FRAMES);
  engine.captureStackTrace?.(error, above);
  Reflect.set(Error, "stackTraceLimit", limit);
  return error;
}
