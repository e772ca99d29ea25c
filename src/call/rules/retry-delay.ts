/**
 * Backoff: the delay before the next attempt, by the client's retry strategy.
 *
 * @module
 */

import type { Random } from "../../ports/runtime.ts";
import type { RetryStrategy } from "./retry-strategy.ts";
import { backoffMs } from "../../time/backoff.ts";

/** The longest delay of any strategy: a longer timer fires at once on Node and in browsers. */
export const MAX_DELAY_MS = 2_147_483_647;

/** The default cap of a linear strategy, from the availability guide. */
const LINEAR_MAX_DELAY_MS = 30_000;

/**
 * The delay in milliseconds before the attempt after `failedAttempt`.
 *
 * Always from 0 to {@link MAX_DELAY_MS}: a strategy's value that is negative or not a number counts as 0. The jitters are those of the AWS architecture blog, "Exponential
 * backoff and jitter" (2015).
 *
 * @param failedAttempt the attempt that just failed, from 1
 * @param previousDelayMs the delay before that attempt, 0 before the first; only decorrelated jitter uses it
 */
export function delayBefore(
  strategy: RetryStrategy,
  failedAttempt: number,
  previousDelayMs: number,
  random: Random,
): number {
  return bounded(rawDelay(strategy, Math.max(1, failedAttempt), previousDelayMs, random));
}

function rawDelay(
  strategy: RetryStrategy,
  failedAttempt: number,
  previousDelayMs: number,
  random: Random,
): number {
  switch (strategy.type) {
    case "fixed":
      return strategy.intervalMs;
    case "linear": {
      const grown = strategy.initialDelayMs + strategy.incrementMs * (failedAttempt - 1);
      return Math.min(grown, strategy.maxDelayMs ?? LINEAR_MAX_DELAY_MS);
    }
    case "exponential": {
      const { jitter, multiplier } = strategy;
      const maxMs = bounded(strategy.maxDelayMs);
      const firstMs = Math.min(bounded(strategy.initialDelayMs), maxMs);
      if (jitter !== "decorrelated") {
        const backoff = { firstMs, maxMs, multiplier, jitterRatio: 1 };
        return backoffMs(failedAttempt, jitter === "none" ? 1 : random(), backoff);
      }
      const top = Math.max(firstMs, 3 * bounded(previousDelayMs));
      return Math.min(maxMs, firstMs + random() * (top - firstMs));
    }
    case "custom": {
      const { delaysMs } = strategy;
      if (typeof delaysMs === "function") return delaysMs(failedAttempt);
      return delaysMs[Math.min(failedAttempt, delaysMs.length) - 1] ?? 0;
    }
  }
}

function bounded(delayMs: number): number {
  return delayMs > 0 ? Math.min(delayMs, MAX_DELAY_MS) : 0;
}
