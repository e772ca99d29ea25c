/**
 * The error classes: one for each decision that a caller can make. Each has a stable `code`, says whether the
 * statement ran (`executed`), and carries the details that the caller needs. None holds a URL, a password or a
 * parameter.
 *
 * @module
 */

import {
  type ErrorFacts,
  hasRpcBrand,
  HoldfastError,
  isLocalError,
  ORIGINAL_ERROR,
} from "./model/error.ts";
import type { ServerReport } from "./model/failure.ts";
import { describeProblem } from "./model/describe-problem.ts";

export {
  type ErrorCode,
  type ErrorFacts,
  HoldfastError,
  type ReportedErrorFields,
} from "./model/error.ts";

// Not a union by `code`: after a `switch` over all codes the error would be `never`, and its `default` would not compile.
/** A holdfast error of any class. The fields of a class, such as `constraint`, are set only for its `code`. */
export type AnyHoldfastError =
  & HoldfastError
  & Partial<
    & Omit<QueryError, keyof HoldfastError>
    & Pick<OptionError, "problems">
    & Pick<ParameterError, "expected" | "given">
    & Pick<RowCountError, "rowCount">
    & Pick<DeadlineError, "timeoutMs">
    & Pick<NoPrimaryError, "because">
    & Pick<StoreError, "overloaded">
  >;

// The second member keeps the errors that `T` names, so a `HoldfastError | string` is a `string` where the test fails.
/**
 * Whether a value is a holdfast error. Also true for an error from another copy of the package, or one that arrived
 * with all its fields from a Durable Object or a service binding. The latter fails `instanceof`, so compare `code`.
 */
export function isHoldfastError<T>(
  value: T | AnyHoldfastError,
): value is AnyHoldfastError | (T extends HoldfastError ? unknown extends T ? never : T : never);
/** The same test as a callback: `errors.filter(isHoldfastError)`. */
export function isHoldfastError(value: unknown): value is HoldfastError;
export function isHoldfastError(value: unknown): boolean {
  return isLocalError(value) || hasRpcBrand(value);
}

/** The longest chain of causes that is searched, because a chain may be circular (our choice). */
const MAX_CAUSES = 32;

/** Where an error may hold another. */
interface Wrapper {
  readonly [ORIGINAL_ERROR]?: () => unknown;
  readonly cause?: unknown;
  /** TypeORM's name for the cause. */
  readonly driverError?: unknown;
}

/**
 * Returns the holdfast error that was thrown, the one that an error of a drop-in such as `holdfast/pg` stands for, or
 * the first of these among the causes of what was thrown, where Drizzle puts it. `undefined`: there is none.
 *
 * For a statement on a connection that was already lost, it returns the error of that loss. An ORM throws the error of
 * its ROLLBACK, which hides that the COMMIT before it may have succeeded.
 */
export function findHoldfastError(thrown: unknown): AnyHoldfastError | undefined {
  let found: HoldfastError | undefined;
  let error = thrown;
  for (let depth = 0; depth <= MAX_CAUSES; depth++) {
    if (typeof error !== "object" || error === null) break;
    const wrapper: Wrapper = error, original = wrapper[ORIGINAL_ERROR]?.();
    if (!original && isHoldfastError(error)) {
      if (error.code !== "CLOSED" || error.executed !== "no") return error;
      found = error;
    }
    error = original ?? wrapper.cause ?? wrapper.driverError;
  }
  return found;
}

/** One invalid option. */
export interface OptionProblem {
  /** The option's path, such as `endpoints[1].weight`. For `connect`, the message has the path as you wrote it. */
  readonly path: string;
  /** The invalid value as text, without secrets. */
  readonly value: string;
  /** The values that are allowed. A sentence of advice may follow. */
  readonly allowed: string;
}

/** Options or arguments are invalid. The error lists every problem, not only the first. */
export class OptionError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "OptionError";
  declare readonly name: "OptionError";
  /** Every invalid option. */
  readonly problems: readonly OptionProblem[];

  constructor(problems: readonly OptionProblem[], facts: ErrorFacts = {}) {
    super(
      "OPTION",
      problems.map((one) => `Invalid ${one.path}: ${describeProblem(one)}.`).join("\n"),
      facts,
    );
    this.problems = problems;
  }
}

/** The call cannot work as it is written, whatever the database does. */
export class UsageError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "UsageError";
  declare readonly name: "UsageError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("USAGE", message, facts);
  }
}

/** The parameters do not fit the statement. */
export class ParameterError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "ParameterError";
  declare readonly name: "ParameterError";
  /** The number of parameters that the statement needs. */
  readonly expected: number;
  /** The number of parameters that were given. */
  readonly given: number;

  constructor(message: string, expected: number, given: number, facts: ErrorFacts = {}) {
    super("PARAMETER", message, facts);
    this.expected = expected;
    this.given = given;
  }
}

/**
 * The bookmark cannot be used: it is damaged, not signed with your secret, or of another database. Drop it and
 * continue without one.
 */
export class BookmarkError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "BookmarkError";
  declare readonly name: "BookmarkError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("BOOKMARK", message, facts);
  }
}

/** The client or session was closed, or the transaction or reservation has ended. */
export class ClosedError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "ClosedError";
  declare readonly name: "ClosedError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("CLOSED", message, facts);
  }
}

/** The caller's `AbortSignal` fired. `cause` is the signal's reason. */
export class AbortedError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "AbortedError";
  declare readonly name: "AbortedError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("ABORTED", message, facts);
  }
}

/** The call took longer than its timeout. A write may have run: see `executed`. */
export class DeadlineError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "DeadlineError";
  declare readonly name: "DeadlineError";
  /** The timeout that applied, in milliseconds. */
  readonly timeoutMs: number;
  constructor(message: string, timeoutMs: number, facts: ErrorFacts = {}) {
    super("DEADLINE", message, facts);
    this.timeoutMs = timeoutMs;
  }
}

/** No endpoint may serve this statement: none has the required role, tags or access. */
export class NoEndpointError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "NoEndpointError";
  declare readonly name: "NoEndpointError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("NO_ENDPOINT", message, facts);
  }
}

/** Every endpoint that could serve this statement has an open circuit. Nothing was sent. */
export class CircuitOpenError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "CircuitOpenError";
  declare readonly name: "CircuitOpenError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("CIRCUIT_OPEN", message, facts);
  }
}

/** Why a call did not wait for a primary, or stopped waiting. */
export type NoPrimaryReason =
  /** The queue is full (`buffer.maxWrites`, `buffer.maxBytes`). */
  | "full"
  /** No primary appeared within `buffer.windowMs`. */
  | "window";

/**
 * There is no primary, and this call could not wait for one, or waited for as long as allowed. Reads that
 * accept a replica still work. Try the call again after `retryAfterMs`.
 */
export class NoPrimaryError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "NoPrimaryError";
  declare readonly name: "NoPrimaryError";
  /** Why the call did not wait for a primary, or stopped waiting. */
  readonly because: NoPrimaryReason;
  constructor(message: string, because: NoPrimaryReason, facts: ErrorFacts = {}) {
    super("NO_PRIMARY", message, facts);
    this.because = because;
  }
}

/** No connection came free in time, or the queue for one was full. Nothing was sent. */
export class ExhaustedError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "ExhaustedError";
  declare readonly name: "ExhaustedError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("EXHAUSTED", message, facts);
  }
}

/** The database cannot be reached, or refuses work at present. `executed` says whether the statement may have run. */
export class UnavailableError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "UnavailableError";
  declare readonly name: "UnavailableError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("UNAVAILABLE", message, facts);
  }
}

/**
 * The connection was lost after a write was sent: the write may or may not be committed. Check the data before
 * you run it again.
 */
export class AmbiguousWriteError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "AmbiguousWriteError";
  declare readonly name: "AmbiguousWriteError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("AMBIGUOUS_WRITE", message, { ...facts, executed: "unknown" });
  }
}

/** The idempotency key was used before, for other statements or other parameters. Nothing was executed. */
export class KeyReusedError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "KeyReusedError";
  declare readonly name: "KeyReusedError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("KEY_REUSED", message, facts);
  }
}

/**
 * The work of an idempotency key is committed, but its stored result cannot be read: a newer version of
 * holdfast wrote it, or it was changed since. Nothing ran again. A process with that version can read the
 * result.
 */
export class UnreadableOutcomeError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "UnreadableOutcomeError";
  declare readonly name: "UnreadableOutcomeError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("UNREADABLE_OUTCOME", message, { executed: "yes", kind: "statement", ...facts });
  }
}

/** The write is committed on the primary, but no synchronous replica confirmed it. A failover may lose it. */
export class UnreplicatedWriteError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "UnreplicatedWriteError";
  declare readonly name: "UnreplicatedWriteError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("UNREPLICATED_WRITE", message, { ...facts, executed: "yes" });
  }
}

/** A serialization failure, deadlock or lock timeout. Run the whole transaction again. */
export class ConflictError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "ConflictError";
  declare readonly name: "ConflictError";
  /** The database's error code: a SQLSTATE such as `40001`. */
  declare readonly sqlState: string | undefined;
  constructor(message: string, sqlState: string | undefined, facts: ErrorFacts = {}) {
    super("CONFLICT", message, { ...facts, sqlState });
  }
}

/** The database refused the statement: syntax, a constraint, an unknown table, a missing privilege. */
export class QueryError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "QueryError";
  declare readonly name: "QueryError";
  /** The database's error code: a SQLSTATE such as `23505`. */
  declare readonly sqlState: string | undefined;
  /** The database's secondary message, such as the key that violated a constraint. */
  readonly detail: string | undefined;
  /** The database's suggestion for what to do. */
  readonly hint: string | undefined;
  /** The position of the error in the SQL text, from 1. */
  readonly position: number | undefined;
  /** The schema of the object that the error is about, if there is one. */
  readonly schema: string | undefined;
  /** The table that the error is about, if there is one. */
  readonly table: string | undefined;
  /** The column that the error is about, if there is one. */
  readonly column: string | undefined;
  /** The violated constraint, if there is one. */
  readonly constraint: string | undefined;

  constructor(
    message: string,
    sqlState: string | undefined,
    report: ServerReport = {},
    facts: ErrorFacts = {},
  ) {
    const { severity, routine, where } = report;
    super("QUERY", message, { severity, routine, where, ...facts, sqlState });
    this.detail = report.detail;
    this.hint = report.hint;
    this.position = report.position;
    this.schema = report.schema;
    this.table = report.table;
    this.column = report.column;
    this.constraint = report.constraint;
  }
}

/** `one()` or `maybeOne()` got another number of rows. The statement has run: `executed` says whether it was a write. */
export class RowCountError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "RowCountError";
  declare readonly name: "RowCountError";
  /** The number of rows that the statement returned. */
  readonly rowCount: number;
  constructor(message: string, rowCount: number, facts: ErrorFacts = {}) {
    super("ROW_COUNT", message, facts);
    this.rowCount = rowCount;
  }
}

/** A row does not fit the schema of `validate()`. The statement has run: `executed` says whether it was a write. */
export class InvalidRowError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "InvalidRowError";
  declare readonly name: "InvalidRowError";
  /** The first column that does not fit; `undefined` if the schema has refused the row as a whole. */
  readonly column: string | undefined;
  constructor(message: string, column: string | undefined, facts: ErrorFacts = {}) {
    super("INVALID_ROW", message, facts);
    this.column = column;
  }
}

/**
 * The transaction is committed, but a function of `afterCommit` has thrown. `cause` is its error, or an `AggregateError`
 * if several have.
 */
export class AfterCommitError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "AfterCommitError";
  declare readonly name: "AfterCommitError";
  constructor(thrown: readonly unknown[]) {
    super(
      "AFTER_COMMIT",
      "The transaction is committed, but a function of afterCommit() has failed: see the cause. Do not repeat the transaction",
      { executed: "yes", cause: thrown.length > 1 ? new AggregateError(thrown) : thrown[0] },
    );
  }
}

/** The failover failed. The message says which step failed and what the present state is. */
export class FailoverError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "FailoverError";
  declare readonly name: "FailoverError";
  constructor(message: string, facts: ErrorFacts = {}) {
    super("FAILOVER", message, facts);
  }
}

/** The shared store did not carry out a command. No query ever fails for this reason. */
export class StoreError extends HoldfastError {
  /** @internal */
  static override readonly holdfastClass: string = "StoreError";
  declare readonly name: "StoreError";
  /** Whether the store is overloaded. If so, wait before you try again. */
  readonly overloaded: boolean;
  constructor(message: string, facts: ErrorFacts & { readonly overloaded?: boolean } = {}) {
    super("STORE", message, facts);
    this.overloaded = facts.overloaded ?? false;
  }
}
