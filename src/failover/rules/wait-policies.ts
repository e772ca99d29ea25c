/**
 * The policies of the wait queue: for each reason why a call waits, what ends the wait, for how long it lasts, and which
 * error follows. `waiting/choose-policy.ts` says which one applies.
 *
 * @module
 */

import { REJOIN_EXPECTED_MS } from "../../topology/rules/rejoin-status.ts";

/** How a call waits. */
export interface WaitPolicy {
  /** What it waits for: the end of a search or of this process's failover, or an endpoint that can serve it. */
  readonly awaits: "search" | "endpoint";
  /**
   * The longest wait. `window` is `buffer.windowMs`: only those calls count for the queue's limit and in the statistics,
   * because the others wait for a moment and also where the options turn waiting off.
   */
  readonly maxMs: number | "window";
  /** What the call throws after waiting in vain: that no primary came, or the error that it would have had at once. */
  readonly failsWith: "noPrimary" | "cause";
}

/** The roles are not known yet, or turned out wrong. The probes' timeouts end the wait. */
export const DISCOVERY: WaitPolicy = { awaits: "search", maxMs: Infinity, failsWith: "noPrimary" };

/** A failover is known to come: by the options, because this process runs one, or because the primary became a replica. */
export const FAILOVER: WaitPolicy = { awaits: "endpoint", maxMs: "window", failsWith: "noPrimary" };

/** The endpoints that could serve the call are out. One may come back, or the platform may promote another. */
export const RECOVERY: WaitPolicy = { awaits: "endpoint", maxMs: "window", failsWith: "cause" };

/** After a failover the replicas get no reads until they follow the new primary. */
export const REJOIN: WaitPolicy = {
  awaits: "endpoint",
  maxMs: REJOIN_EXPECTED_MS,
  failsWith: "cause",
};

/** How long before the deadline a wait ends with its cause: this share of the timeout, and no more than this (our choice). */
const EARLY_SHARE = 0.05;
const MAX_EARLY_MS = 1_000;

/**
 * When a wait that begins now ends. A cause is thrown a little before the deadline: a caller with the same deadline, such
 * as a process that relays the call, then knows that nothing ran. Its own timeout would leave a write in doubt.
 */
export function waitEndsAt(
  { maxMs, failsWith }: WaitPolicy,
  call: { readonly now: number; readonly deadlineAt: number; readonly timeoutMs: number },
  windowMs: number,
): number {
  const earlyMs = failsWith === "cause" ? Math.min(MAX_EARLY_MS, EARLY_SHARE * call.timeoutMs) : 0;
  return Math.min(call.deadlineAt - earlyMs, call.now + (maxMs === "window" ? windowMs : maxMs));
}
