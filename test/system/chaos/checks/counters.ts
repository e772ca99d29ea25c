/**
 * Counters: at least what was acknowledged, at most that and all that is in doubt.
 */

import type { FinalState } from "../final-state.ts";
import { endOf, type Op } from "../history.ts";
import type { Violation } from "./violation.ts";

/** Compares every counter with the calls that raised it. */
export function checkCounters(ops: readonly Op[], final: FinalState): readonly Violation[] {
  const told = new Map<string, { ok: number; unknown: number }>();
  for (const op of ops) {
    if (op.kind !== "count" || op.key === undefined) continue;
    const counts = told.get(op.key) ?? { ok: 0, unknown: 0 };
    const end = endOf(op);
    if (end !== "failed") counts[end]++;
    told.set(op.key, counts);
  }
  return [...told].flatMap(([key, { ok, unknown }]): Violation[] => {
    const value = final.counters[key] ?? 0;
    if (value >= ok && value <= ok + unknown) return [];
    const allowed = unknown === 0 ? `${ok}` : `${ok} to ${ok + unknown}`;
    return [{
      rule: "counter",
      says: `counter ${key} stands at ${value}; acknowledged and doubtful calls allow ${allowed}`,
    }];
  });
}
