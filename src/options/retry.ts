/**
 * The `execution.retry` option (retry strategy): checked.
 *
 * @module
 */

import { MAX_DELAY_MS } from "../call/rules/retry-delay.ts";
import type { RetryStrategy } from "../call/rules/retry-strategy.ts";
import { fits, type Inspector, type Rule, type Rules } from "../ports/inspector.ts";

/** More attempts than this are a loop and no retry. */
const MAX_ATTEMPTS = 100;

/** Reads the strategy; `undefined`: its type is invalid. */
export function readRetry(inspector: Inspector, value: unknown): RetryStrategy | undefined {
  const limit: Rule = { unit: "ms", range: [0, MAX_DELAY_MS] };
  const delay: Rule = { ...limit, isRequired: true };
  const delaysMs: Rule = {
    test: (all) =>
      typeof all === "function" ||
      Array.isArray(all) && all.length > 0 && all.every((one) => fits(one, delay)),
    allowed: "a list of milliseconds, or a function of the failed attempt",
    isRequired: true,
  };
  const fields: Readonly<Record<string, Rules>> = {
    fixed: { intervalMs: delay },
    linear: { initialDelayMs: delay, incrementMs: delay, maxDelayMs: limit },
    exponential: {
      initialDelayMs: delay,
      maxDelayMs: delay,
      multiplier: { range: [1, 100] },
      jitter: { words: ["none", "full", "decorrelated"] },
    },
    custom: { delaysMs },
  } satisfies Record<RetryStrategy["type"], Rules>;
  const path = "execution.retry";
  const given = inspector.record(path, value);
  const type = inspector.word(`${path}.type`, given["type"], Object.keys(fields));
  if (type === undefined) return undefined;
  const maxAttempts: Rule = { unit: "count", range: [1, MAX_ATTEMPTS], isRequired: true };
  inspector.group(path, given, { type: {}, maxAttempts, ...fields[type] });
  return value as RetryStrategy;
}
