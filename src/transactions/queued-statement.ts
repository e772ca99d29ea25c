/**
 * A statement of a transaction, from when it is asked for until it has a result or an error.
 *
 * @module
 */

import type { Isolate, PinnedConnection } from "../call/state.ts";
import type { InsideCall } from "../call/prepare-operation.ts";
import type { Row } from "../model/result.ts";
import type { Bookmark } from "../model/replication-position.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import type { Safety } from "../model/statement.ts";
import type { Trace } from "../ports/trace.ts";
import type { TransactionTerms } from "../model/transaction.ts";
import { endTrace } from "../observability/trace.ts";
import type { PinnedCall, PinnedResult } from "./pinned-statement.ts";
import type { Break } from "../call/retry/crashes.ts";

/** The options of a transaction, after they were checked. */
export interface TransactionCall extends TransactionTerms {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly preference: ReadPreference | undefined;
  /** The position that a replica has to have replayed for a read-only transaction. */
  readonly bookmark: Bookmark | undefined;
  /** The role and the settings of its session. */
  readonly settings: SessionSettings | undefined;
  readonly isolate?: Isolate | undefined;
  /** How often the caller's function may run. */
  readonly attempts: number;
  /** The caller has chosen `attempts`: they are also for a lock that was not available. */
  readonly retriesLocks?: boolean;
  /** The connections that broke under its runs. */
  readonly breaks?: Break[];
  /** It carries an idempotency key: whether it was committed can be found out later. */
  readonly hasIdempotencyKey?: boolean;
  /** It is known to write. */
  readonly writes?: boolean;
  /** How safe it is to commit it twice. @default {"write"} */
  readonly safety?: Safety;
  /** It is taken for a read, and may have been committed before: the database has to refuse it if it writes. */
  readonly isSecondCopy?: boolean;
  readonly trace?: Trace | undefined;
}

/** A statement that waits to be sent. */
export interface QueuedStatement {
  readonly call: InsideCall;
  /** If it throws, the statements that were not sent yet stay in their queue. */
  readonly onResult?: (result: PinnedResult<Row>) => void;
  /** Makes the caller's error, if this statement is known to be the one that failed. */
  readonly toError?: (error: unknown) => unknown;
  /** No later statement may be sent before `onResult` was called. */
  readonly isAwaited?: boolean;
  /** It can be repeated, and selects the endpoint for all statements that follow. */
  readonly isBegin?: boolean;
  readonly isCommit?: boolean;
  /** Set from when it is first sent until it has a result or an error. */
  trace?: Trace | undefined;
}

/** A BEGIN, COMMIT or ROLLBACK of our own. */
export function controlCall(text: string): InsideCall {
  return { text, params: [], isControl: true };
}

/** Whether it is the COMMIT of a transaction that may have written. */
export function mayCommit({ isCommit }: QueuedStatement, terms: TransactionCall): boolean {
  return isCommit === true && !(terms.readOnly && terms.safety === "read");
}

/** Its call. Every field is named, so that all calls have one shape: with more than four, V8 looks each field up in a table. */
export function callOf(
  statement: QueuedStatement,
  terms: TransactionCall,
  pinnedConnection: PinnedConnection,
  remainingMs: number,
): PinnedCall & Record<keyof InsideCall, unknown> {
  const { call, isBegin = false, isCommit = false } = statement;
  const { readOnly, safety = "write" } = terms;
  const commits = mayCommit(statement, terms);
  const hasIntent = isBegin || (isCommit && !(readOnly && commits));
  return {
    text: call.text,
    params: call.params,
    transfer: call.transfer,
    isControl: call.isControl,
    options: call.options,
    native: call.native,
    isSecondCopy: call.isSecondCopy,
    batch: undefined,
    trace: statement.trace,
    settings: terms.settings,
    isolate: terms.isolate,
    pinnedConnection,
    intent: !hasIntent ? undefined : readOnly ? "read" : "write",
    preference: isBegin ? terms.preference : undefined,
    bookmark: isBegin ? terms.bookmark : undefined,
    idempotent: !isCommit || safety !== "write",
    mayCommit: commits,
    hasIdempotencyKey: terms.hasIdempotencyKey === true,
    timeoutMs: Math.min(call.timeoutMs ?? remainingMs, remainingMs),
    signal: call.signal ?? terms.signal,
    readOnly,
    because: "it belongs to a transaction",
  };
}

/** Ends its trace, if it has one. */
export function endStatement(
  statement: QueuedStatement | undefined,
  failure?: { readonly error: unknown },
): void {
  if (statement?.trace === undefined) return;
  endTrace(statement.trace, failure && { error: failure.error });
  statement.trace = undefined;
}
