/**
 * Sessions: each has one caller, who writes ever higher numbers and reads them back.
 */

import type { FinalState } from "../final-state.ts";
import { endOf, type Op } from "../history.ts";
import type { Violation } from "./violation.ts";

/** What a session may still read. */
interface Known {
  /** Written and acknowledged, or read: nothing lower is right any more. */
  least: number;
  /** Written, acknowledged or not: nothing higher can be there. */
  most: number;
}

/** Follows each session through its calls, which never overlap. */
export function checkSessions(ops: readonly Op[], final: FinalState): readonly Violation[] {
  const sessions = new Map<string, Known>();
  const violations: Violation[] = [];
  for (const op of ops) {
    const { key } = op;
    if (key === undefined || (op.kind !== "note" && op.kind !== "recall")) continue;
    const known = sessions.get(key) ?? { least: 0, most: 0 };
    sessions.set(key, known);
    const ok = endOf(op) === "ok";
    if (op.kind === "note") {
      const value = op.value ?? 0;
      known.most = Math.max(known.most, value);
      if (ok) known.least = Math.max(known.least, value);
      continue;
    }
    const read = op.answer?.value;
    if (!ok || read === undefined) continue;
    if (read < known.least) {
      violations.push({
        rule: "session",
        says: `session ${key} read ${read} from ${op.answer?.servedBy} after it had written or ` +
          `read ${known.least}`,
        op,
      });
    } else if (read > known.most) {
      violations.push({
        rule: "session",
        says: `session ${key} read ${read}, and had written nothing above ${known.most}`,
        op,
      });
    }
    known.least = Math.max(known.least, read);
  }
  for (const [key, { least, most }] of sessions) {
    const there = final.notes[key] ?? 0;
    if (there >= least && there <= most) continue;
    violations.push({
      rule: there < least ? "lost" : "unasked",
      says: `session ${key} is left with ${there}; it was shown ${least} and wrote up to ${most}`,
    });
  }
  return violations;
}
