/**
 * How long an open circuit pauses.
 *
 * @module
 */

import type { CircuitOptions } from "./circuit-options.ts";
import { backoffMs } from "../../time/backoff.ts";

/**
 * The pause of the `openings`-th opening in a row, from 1: a uniform draw between base·2ⁿ⁻¹ and
 * base·2ⁿ, within the cap. That is "equal jitter" (AWS architecture blog) over a doubling pause:
 * processes whose circuits opened together do not try again together, not even at the cap, and none
 * tries before the base.
 *
 * @param random a uniform draw from [0, 1)
 */
export function pauseMs(
  openings: number,
  random: number,
  { cooldownMs, maxCooldownMs }: Pick<CircuitOptions, "cooldownMs" | "maxCooldownMs">,
): number {
  const maxMs = Math.max(cooldownMs, maxCooldownMs);
  const jitterRatio = maxMs < 2 * cooldownMs ? 1 - cooldownMs / maxMs : 0.5;
  return Math.max(
    cooldownMs,
    backoffMs(openings, random, { firstMs: 2 * cooldownMs, maxMs, jitterRatio }),
  );
}
