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

/** The tries of one outage. */
export interface PromotionAttempts {
  /** Tries that failed. */
  readonly failed: number;
  /** How often there was no replica to promote. */
  readonly postponed: number;
  /** When the next try may begin; `Infinity`: one is under way, or they are over. */
  readonly dueAt: number;
}

/** Before the first try. */
export const noPromotionAttempts: PromotionAttempts = { failed: 0, postponed: 0, dueAt: 0 };

/** A passing fault may fail one try; a fault that fails three is not passing. */
export const MAX_TRIES = 3;
const PAUSES = {
  /** After a failed try. A replica that replays what it has needs seconds. */
  failed: { firstMs: 5_000, maxMs: Infinity, jitterRatio: 0.1 },
  /** Between two checks for a living replica, up to the longest pause of the recovery ladder. */
  postponed: { firstMs: 1_000, maxMs: 30_000 },
};

/** `failed`: a replica was asked to promote in vain, or the choice is in doubt. `postponed`: there was none to ask. */
export function endAttempt(
  before: PromotionAttempts,
  how: "failed" | "postponed",
  now: number,
  random: number,
): PromotionAttempts {
  const after = { ...before, [how]: before[how] + 1 };
  const pauseMs = backoffMs(after[how], random, PAUSES[how]);
  return { ...after, dueAt: after.failed < MAX_TRIES ? now + pauseMs : Infinity };
}
