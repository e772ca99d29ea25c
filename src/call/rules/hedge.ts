/**
 * Hedged reads: a read that takes long is sent to a second endpoint as well, and the first answer counts
 * (Dean & Barroso, "The Tail at Scale", CACM 2013: after the 95th percentile it adds some 5 % of load).
 * Pure: numbers in, a decision out.
 *
 * @module
 */

import type { OutcomeKind } from "../../model/outcome.ts";
import { NEVER_AGAIN } from "./retry.ts";
import { STALL_MS } from "../../time/awake.ts";

/** When a second attempt is made: after a fixed time, or when most answers would have come. */
export type HedgeStrategy =
  | { readonly afterMs: number }
  | { readonly after: "p95"; readonly minMs: number };

/** After how long the second attempt is due; `undefined`: not known yet. `p95Ms`: of the endpoint; 0: unknown. */
export function hedgeDelayMs(strategy: HedgeStrategy, p95Ms: number): number | undefined {
  if ("afterMs" in strategy) return strategy.afterMs;
  // Timers are imprecise: a percentile of a millisecond or two would hedge reads that are not slow.
  return p95Ms > 0 ? Math.max(p95Ms, strategy.minMs) : undefined;
}

/** A first attempt that has not been answered when a second one is due. */
export interface HedgeSituation {
  readonly dueAt: number;
  readonly now: number;
  /** Attempts made so far, and how many there may be: a hedge is one of them (gRPC A6). */
  readonly attempt: number;
  readonly maxAttempts: number;
  /** Whether there is another admitted endpoint to go to. */
  readonly elsewhere: boolean;
  /** Whether the retry budget, which hedges share (gRPC A6), has something left, or the read can move without it. */
  readonly budget: boolean;
}

/** Send the second attempt, wait, or leave the first one alone. */
export type HedgeDecision = "send" | "wait" | "leave";

/**
 * Whether the second attempt is sent. After a pause of the whole process (garbage collection, a long function) answers may
 * have arrived that were not read yet. They are read first: otherwise every running read would be sent twice at once.
 */
export function decideHedge(situation: HedgeSituation): HedgeDecision {
  const { now, dueAt, attempt, maxAttempts, elsewhere, budget } = situation;
  if (attempt >= maxAttempts || !elsewhere || !budget) return "leave";
  return now - dueAt > STALL_MS ? "wait" : "send";
}

/**
 * Whether the failure of one attempt ends both (gRPC A6: a fatal status): the other endpoint would fail in the same way, or
 * the caller has given up. After any other failure, the call waits for the other attempt.
 */
export function endsHedge(kind: OutcomeKind): boolean {
  return kind === "readOnly" || kind in NEVER_AGAIN;
}
