/**
 * A connector's failure report: the errors of one driver, translated to common terms and not judged yet.
 * `outcomes/classify-failure.ts` turns it into an {@link Outcome}.
 *
 * @module
 */

import type { Outcome } from "./outcome.ts";
import { isInstance } from "./error-class.ts";

/** Where the error came from. */
export type FailureOrigin =
  /** The database answered with an error. `code` is its SQLSTATE or error number. */
  | "server"
  /**
   * The network: the connection, the name lookup, TLS, or no answer at all. `code` is a system code, if there
   * is one.
   */
  | "network"
  /** The client itself, before anything was sent: a parameter that cannot be encoded, a limit that was reached. */
  | "client";

/** How far the statement had come when it failed. */
export type FailurePhase =
  /** There was no usable connection yet. The statement was certainly not sent. */
  | "connecting"
  /** The statement was sent, or may have been, and no complete answer came. */
  | "sent"
  /** The database had begun to answer this statement. */
  | "answering";

/** The parts of a database's error that help a developer and hold no data of rows. */
export interface ServerReport {
  /** The severity, such as `NOTICE`, `WARNING` or `ERROR`. */
  readonly severity?: string;
  /** A secondary message with more detail. */
  readonly detail?: string;
  /** The server's suggestion for what to do. */
  readonly hint?: string;
  /** The character position in the SQL text that the message refers to, from 1. */
  readonly position?: number;
  /** The schema of the object that the message is about. */
  readonly schema?: string;
  /** The table that the message is about. */
  readonly table?: string;
  /** The column that the message is about. */
  readonly column?: string;
  /** The constraint that the message is about. */
  readonly constraint?: string;
  /** The function in the server's source that sent the message. */
  readonly routine?: string;
  /**
   * The function, trigger or line of a procedure where the error happened. It may quote the statement that ran
   * there.
   */
  readonly where?: string;
  /** The data type that the error is about, such as a domain. */
  readonly dataType?: string;
  /** The statement inside a function that the message is about. It may contain values. */
  readonly internalQuery?: string;
  /** The character position in `internalQuery` that the message refers to, from 1. */
  readonly internalPosition?: number;
  /** The file of the server's source that sent the message. */
  readonly file?: string;
  /** The line number in `file`. */
  readonly line?: number;
}

/** The fields of a {@link Failure}. */
export interface FailureFacts {
  /** Where the error came from. */
  readonly origin: FailureOrigin;
  /** How far the statement had come. */
  readonly phase: FailurePhase;
  /** A SQLSTATE, MySQL's error number as text, or a system code such as `ECONNREFUSED`. */
  readonly code?: string;
  /** The text of the error. */
  readonly message: string;
  /** Whether the connection can still be used. */
  readonly connection: "usable" | "broken";
  /** The details of a server's error, such as its constraint. */
  readonly report?: ServerReport;
  /** How long to wait before another try, if the server said so (HTTP's `Retry-After`). */
  readonly retryAfterMs?: number;
  /** The outcome, if the failure was judged already: the endpoint leads to another holdfast, which did that. */
  readonly judged?: Outcome;
  /** @internal The message is that of this or another holdfast, and holds no parameter. */
  readonly isRedacted?: boolean | undefined;
  /**
   * An error that the caller gets as it is, and not wrapped. Frameworks throw such errors from `fetch` as
   * signals to themselves.
   */
  readonly passOn?: Error;
}

/**
 * The code of a failed login preparation: the caller's own function for credentials threw, or gave none within
 * the connect timeout.
 */
export const CREDENTIALS_FAILED = "CREDENTIALS_FAILED";

/** @internal The code for a health check that reached its endpoint, and would have needed a caller's valid credentials. */
export const NO_CALLER = "NO_CALLER";

/** The code of a platform limit: this request may open no more connections, or the platform closed those it had. */
export const REQUEST_LIMIT = "REQUEST_LIMIT";

/** The code for a pipelined statement that certainly did not run, and is to be sent again by itself. */
export const NOT_RUN = "NOT_RUN";
/** @internal The code for a pipelined read that has run, and has to be sent again on a connection of its own. */
export const READ_AGAIN = "READ_AGAIN";

/** The error that every {@link Connection} and {@link Connector} rejects with. {@link FailureFacts} describes its fields. */
export class Failure extends Error {
  /** @internal */
  static readonly holdfastClass: string = "Failure";

  /** @internal Makes `instanceof` true for the same class of another copy of holdfast. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return isInstance(value, this);
  }

  override readonly name = "Failure";
  readonly origin: FailureOrigin;
  readonly phase: FailurePhase;
  readonly code: string | undefined;
  readonly connection: "usable" | "broken";
  readonly report: ServerReport | undefined;
  readonly retryAfterMs: number | undefined;
  readonly judged: Outcome | undefined;
  /** @internal */
  readonly isRedacted?: boolean | undefined;
  readonly passOn?: Error | undefined;

  constructor(facts: FailureFacts) {
    super(facts.message);
    this.origin = facts.origin;
    this.phase = facts.phase;
    this.code = facts.code;
    this.connection = facts.connection;
    this.report = facts.report;
    this.retryAfterMs = facts.retryAfterMs;
    this.judged = facts.judged;
    this.isRedacted = facts.isRedacted;
    this.passOn = facts.passOn;
  }
}

/** Copies a failure with changes. Its `judged`, `retryAfterMs`, `passOn` and `isRedacted` may no longer hold, and are dropped. */
export function changed(
  { origin, phase, code, message, connection, report }: Failure,
  changes: { readonly [Name in keyof FailureFacts]?: Failure[Name] },
): Failure {
  const facts = { origin, phase, code, message, connection, report, ...changes };
  return new Failure(facts as FailureFacts); // an `undefined` field counts as absent
}

/** Whether an error of PostgreSQL with this severity ends the session. */
export function isFatalSeverity(severity: string | undefined): boolean {
  return severity === "FATAL" || severity === "PANIC";
}

/**
 * Whether a notice is about a wait for a synchronous replica.
 *
 * The message is translated (`lc_messages`), the routine's name is not. A text of `RAISE WARNING` comes from
 * another routine and may contain anything.
 */
export function isSyncWait(
  { routine, message }: { readonly routine?: string; readonly message: string },
): boolean {
  return routine === undefined
    ? /wait for synchronous replication/i.test(message)
    : routine === "SyncRepWaitForLSN";
}

/** The message of whatever was thrown. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
