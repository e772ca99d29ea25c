/**
 * The `hedge` option (hedged reads): checked.
 *
 * @module
 */

import type { HedgeStrategy } from "../call/rules/hedge.ts";
import type { RetryStrategy } from "../call/rules/retry-strategy.ts";
import type { Inspector } from "../ports/inspector.ts";
import { RULES } from "./generated/rules.ts";

/** Reads `hedge`; `undefined`: off. Problems are added to the inspector. */
export function readHedge(
  inspector: Inspector,
  value: unknown,
  path = "hedge",
): HedgeStrategy | undefined {
  if (value === undefined || value === false) return undefined;
  const given = inspector.record(path, value);
  const { afterMs, minMs } = inspector.group<{ afterMs?: number; minMs: number }>(
    path,
    given,
    RULES.hedge,
  );
  const { after } = given;
  if (after !== undefined) {
    if (given["afterMs"] === undefined) return { after: "p95", minMs };
    inspector.refuse(`${path}.after`, after, "no value with afterMs");
  } else if (given["minMs"] !== undefined) {
    inspector.refuse(`${path}.after`, after, "p95 with minMs");
  } else if (!("afterMs" in given) && typeof value === "object") {
    inspector.refuse(path, value, '{ afterMs }, { after: "p95" } or false');
  }
  return afterMs === undefined ? undefined : { afterMs };
}

/**
 * Refuses `hedge` where only one attempt is allowed: a hedge is a second attempt and would silently never be
 * made.
 */
export function refuseHedgeWithoutRetry(
  inspector: Inspector,
  hedge: HedgeStrategy | undefined,
  { maxAttempts }: RetryStrategy,
  path = "hedge",
): void {
  if (hedge === undefined || maxAttempts !== 1) return;
  inspector.refuse(
    path,
    hedge,
    "false when execution.retry.maxAttempts is 1. A hedged read is a second attempt",
  );
}
