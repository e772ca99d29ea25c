/**
 * Retry limit of an automatic failover by promotion alone: a few tries per outage, with growing pauses.
 *
 * - **The tries end.** A failed try may have left a replica half promoted. After three failed tries a person should look at
 *   the cluster.
 * - **Waiting is no try.** While no replica is alive, none was asked to promote. Such an attempt is repeated as long as the
 *   outage lasts, at most every half minute.
 *
 * @module
 */

import { backoffMs } from "../../time/backoff.ts";

/** The tries of one outage; `phase` says whether another one may begin. */
export interface PromotionAttempts {
  readonly phase: "waiting" | "trying" | "over";
  /** Tries that failed. */
  readonly failed: number;
  /** How often there was no replica to promote. */
  readonly postponed: number;
  /** When the next try may begin. */
  readonly dueAt: number;
}

/** What changes the state. */
export type PromotionAttemptsEvent =
  | { readonly type: "begun" }
  /** A replica was asked to promote in vain, or the replicas left the choice in doubt. */
  | { readonly type: "failed" }
  /** There was no replica to ask. */
  | { readonly type: "postponed" };

/** Before the first try. */
export const noPromotionAttempts: PromotionAttempts = {
  phase: "waiting",
  failed: 0,
  postponed: 0,
  dueAt: 0,
};

/** A passing fault may fail one try; a fault that fails three is not passing. */
export const MAX_TRIES = 3;
/** After the first failed try; each further one doubles it. A replica that replays what it has needs seconds. */
const PAUSE_MS = 5_000;
/** Between two checks for a living replica; doubles, up to the longest pause of the recovery ladder. */
const POSTPONED_MS = 1_000;
const MAX_POSTPONED_MS = 30_000;

/** Whether a try may begin. */
export function mayAttemptPromotion({ phase, dueAt }: PromotionAttempts, now: number): boolean {
  return phase === "waiting" && now >= dueAt;
}

/** The next state. Only a try under way can end. The same reference means that nothing changed. */
export function stepPromotionAttempts(
  before: PromotionAttempts,
  event: PromotionAttemptsEvent,
  now: number,
  random = 1,
): PromotionAttempts {
  if (event.type === "begun") {
    return mayAttemptPromotion(before, now) ? { ...before, phase: "trying" } : before;
  }
  if (before.phase !== "trying") return before;
  switch (event.type) {
    case "failed": {
      const failed = before.failed + 1;
      const phase = failed < MAX_TRIES ? "waiting" : "over";
      const pauseMs = backoffMs(failed, random, {
        firstMs: PAUSE_MS,
        maxMs: Infinity,
        jitterRatio: 0.1,
      });
      return { ...before, phase, failed, dueAt: now + pauseMs };
    }
    case "postponed": {
      // Past 2^5 the cap holds anyway, and the count need not grow.
      const postponed = Math.min(before.postponed + 1, 6);
      const pauseMs = backoffMs(postponed, random, {
        firstMs: POSTPONED_MS,
        maxMs: MAX_POSTPONED_MS,
      });
      return { ...before, phase: "waiting", postponed, dueAt: now + pauseMs };
    }
    default:
      return event satisfies never;
  }
}
