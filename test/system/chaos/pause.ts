/**
 * How long nobody could write.
 */

import { endOf, type History } from "./history.ts";

/** The longest time without an acknowledged write that lies in the span, or reaches into it. */
export function longestPauseMs({ ops }: History, from: number, to: number): number {
  const acknowledged = ops.filter((op) => op.kind !== "recall" && endOf(op) === "ok")
    .map((op) => op.answer?.endedAt ?? 0).sort((one, other) => one - other);
  let longest = 0;
  let last = from;
  for (const at of [...acknowledged, to]) {
    if (at < from) continue;
    longest = Math.max(longest, Math.min(at, to) - last);
    if (at >= to) break;
    last = at;
  }
  return longest;
}
