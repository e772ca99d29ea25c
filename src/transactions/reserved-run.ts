/**
 * One run of a statement on a reserved connection, and whether it may continue on another connection after a failure.
 *
 * @module
 */

import { type Break, refuseAfterCrashes } from "../call/retry/crashes.ts";
import { type HoldfastError, isHoldfastError } from "../errors.ts";
import { loneReplica } from "../routing/rules/lone-replica.ts";
import type { TransactionState } from "../ports/connector.ts";
import { isBegunOnReadOnly } from "./begin.ts";
import type { ConnectionHolder } from "./connection-holder.ts";
import type { QueuedStatement } from "./queued-statement.ts";
import { wroteAfterAll } from "./reserve-loss.ts";
import type { ReservedCall } from "./reserved-statement.ts";

/** How often the first statement may get another connection (our choice). */
export const MAX_EXCHANGES = 3;

/** The state of a statement, across the connections on which it is tried. */
export interface ReservedRun {
  call: ReservedCall;
  /** The deferred BEGIN that is sent with the statement. */
  readonly begin: QueuedStatement | undefined;
  /** Whether the statement, or its BEGIN, may begin a transaction on a connection that has no state. */
  readonly mayBegin: boolean;
  readonly breaks: readonly Break[];
  readonly deadlineAt: number;
  readonly leftMs: () => number;
  /** How often the connection was replaced. */
  exchanges: number;
  /** The error of the last attempt that may have run. */
  lost: HoldfastError | undefined;
}

/** What these functions need of a reservation. */
interface Holder extends ConnectionHolder {
  readonly transactionState: TransactionState;
  readonly isReplaceable: boolean;
}

/** Prepares a failed statement for another connection. Rejects with the caller's error if it must not be sent again. */
export async function prepareRetry(
  holder: Holder,
  run: ReservedRun,
  error: unknown,
): Promise<void> {
  if (!isHoldfastError(error) || holder.refused) throw error;
  if (run.lost && error.kind === "readOnly") throw wroteAfterAll(run.lost);
  if (run.exchanges === MAX_EXCHANGES) throw error;
  holder.writes ||= error.kind === "readOnly";
  // After its BEGIN was answered, a statement moves only for a reason that BEGIN would have found.
  const isBeginAnswered = run.begin !== undefined && !holder.begin;
  const mayReplace = isBeginAnswered
    ? holder.transactionState !== "idle" && await isBegunOnReadOnly(holder, run.leftMs())
    : holder.isReplaceable && maySucceedElsewhere(holder, error);
  if (!mayReplace) throw error;
  await refuseAfterCrashes(holder.scope, { ...run, signal: run.call.signal }, () => error);
  if (error.executed === "no") return;
  run.lost = error;
  run.call = { ...run.call, isSecondCopy: true };
}

/** Whether the connection was dead, or not to the primary, and the statement has not run or is a read. */
function maySucceedElsewhere(
  { client: { topology }, needsPrimary, lease }: Holder,
  error: HoldfastError,
): boolean {
  // A write that may have run is an `AmbiguousWriteError`.
  if (error.kind !== "readOnly") return error.code === "UNAVAILABLE" && !lease;
  return needsPrimary && error.executed === "no" &&
    (!loneReplica(topology) || topology.lastPrimary !== undefined);
}

/** Ends the reservation if a failure has left it without a connection, or without the transaction that its caller began. */
export function loseIfUnusable(holder: Holder, { begin }: ReservedRun, error: unknown): void {
  const hasBeginFailed = begin !== undefined && holder.begin !== undefined;
  if (!holder.lease || hasBeginFailed) holder.lose(error);
}
