/**
 * A statement for a pinned connection, from when it is asked for until it has a result or an error.
 *
 * @module
 */

import type { Isolate } from "../call/state.ts";
import type { Call, InsideCall } from "../call/prepare-operation.ts";
import type { Result } from "../model/result.ts";
import type { Bookmark } from "../model/replication-position.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { SessionSettings } from "../model/session-settings.ts";
import type { Safety } from "../model/statement.ts";
import type { Trace } from "../ports/trace.ts";
import type { TransactionTerms } from "../model/transaction.ts";
import { endTrace } from "../observability/trace.ts";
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
  readonly comment?: string | undefined;
  readonly isolate?: Isolate | undefined;
  /** How often the caller's function may run. */
  readonly attempts: number;
  /** The caller has chosen `attempts`: they are also for a lock that NOWAIT did not get. */
  readonly retriesNowait?: boolean;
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
export interface QueuedStatement
  extends Pick<Call, "isControl" | "intent" | "preference" | "bookmark"> {
  readonly call: InsideCall;
  /** If it throws, the statements that were not sent yet stay in their queue. */
  readonly onResult?: (result: Result) => void;
  /** Makes the caller's error, if this statement is known to be the one that failed. */
  readonly toError?: (error: unknown) => unknown;
  /** No later statement may be sent before `onResult` was called. */
  readonly isAwaited?: boolean;
  /** @default {true} */
  readonly idempotent?: boolean;
  readonly isCommit?: boolean;
  /** As a call's. In MySQL it is set when the statement is sent, if that is at or after an implicit commit. */
  mayCommit?: boolean;
  /** Set from when it is first sent until it has a result or an error. */
  trace?: Trace | undefined;
}

/** A BEGIN or ROLLBACK of our own. */
export function controlStatement(text: string): QueuedStatement {
  return { call: { text, params: [] }, isControl: true };
}

/** Ends its trace, if it has one. */
export function endStatement(
  statement: QueuedStatement | undefined,
  failure?: { readonly error: unknown },
): void {
  if (!statement?.trace) return;
  endTrace(statement.trace, failure);
  statement.trace = undefined;
}
