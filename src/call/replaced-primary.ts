/**
 * A call on a primary that was replaced (`topology/replaced-primary.ts`). Nothing more is sent there, and what was sent
 * ends as if its connection had broken: a write is ambiguous, and what is safe to repeat runs on the new primary.
 *
 * @module
 */

import type { Lease } from "../pool/lease.ts";
import { inDoubtFrom } from "../pool/rules/replacement.ts";
import { disconnected, type LocalFailure } from "./local-failure.ts";
import type { RunningAttempt } from "./running-attempt.ts";

/**
 * How often a statement without an answer looks whether its server was replaced (our choice). It is not notified: in
 * Workers the news arrives in another request.
 */
export const REPLACEMENT_CHECK_MS = 250;

/**
 * Whether the call may not use this connection, or its answer, because it leads to a replaced primary.
 *
 * @param now `Infinity` for a statement that is not sent yet
 */
export function isOnReplaced(
  { endpoint: { replacement }, operation: { pinnedConnection, safety } }: RunningAttempt,
  { connection, boundAt }: Lease,
  now: number,
): boolean {
  if (!replacement) return false;
  // A read-only transaction has its snapshot, and so has a read that began before a switchover.
  const keepsSnapshot = pinnedConnection === undefined
    ? replacement.isPlanned && safety === "read" && now < Infinity
    : !pinnedConnection.needsPrimary && !(pinnedConnection.commits === true && safety === "write");
  const from = inDoubtFrom(replacement, connection.backend?.server, boundAt);
  return !keepsSnapshot && from < Infinity && from <= now;
}

/** Whether an answer has to be dropped. A read that accepts a replica's lag may keep it. */
export function isAnswerInDoubt(attempt: RunningAttempt, lease: Lease, now: number): boolean {
  if (!isOnReplaced(attempt, lease, now)) return false;
  const { work, safety, preference, bookmark, pinnedConnection } = attempt.operation;
  return work === "write" || safety === "write" || preference.mode === "primary" ||
    bookmark !== undefined || pinnedConnection !== undefined;
}

export function primaryReplaced(executed: "no" | "unknown"): LocalFailure {
  return disconnected(executed, "The primary was replaced while the call ran");
}
