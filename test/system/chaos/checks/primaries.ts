/**
 * Primaries: one in an epoch, and once a newer one has acknowledged something, no older one does.
 */

import type { FinalState } from "../final-state.ts";
import { type Doer, endOf, type Op } from "../history.ts";
import type { Violation } from "./violation.ts";

/** Looks at who wrote each row that is there, and at who said so to each client. */
export function checkPrimaries(ops: readonly Op[], final: FinalState): readonly Violation[] {
  return [...oneInAnEpoch(ops, final), ...noOlderOne(ops)];
}

function oneInAnEpoch(ops: readonly Op[], final: FinalState): readonly Violation[] {
  const writers = new Map<number, Map<string, Op | undefined>>();
  const saw = ({ node, timeline }: Doer, op?: Op): void => {
    const nodes = writers.get(timeline) ?? new Map<string, Op | undefined>();
    if (!nodes.has(node)) nodes.set(node, op);
    writers.set(timeline, nodes);
  };
  for (const op of ops) {
    if (endOf(op) === "ok" && op.answer?.doer !== undefined) saw(op.answer.doer, op);
  }
  for (const trace of [...final.appends, ...final.transfers]) saw(trace);
  return [...writers].filter(([, nodes]) => nodes.size > 1).map(([timeline, nodes]): Violation => {
    const op = [...nodes.values()].find((each) => each !== undefined);
    return {
      rule: "primaries",
      says: `${[...nodes.keys()].join(" and ")} both wrote on timeline ${timeline}`,
      ...(op === undefined ? {} : { op }),
    };
  });
}

/** In the order of the beginnings: a call that began after a newer primary's answer had no older one. */
function noOlderOne(ops: readonly Op[]): readonly Violation[] {
  const answers = ops.filter((op) => endOf(op) === "ok" && op.answer?.doer !== undefined)
    .sort((one, other) => (one.answer?.endedAt ?? 0) - (other.answer?.endedAt ?? 0));
  const violations: Violation[] = [];
  let next = 0;
  let newest = 0;
  for (const op of ops) {
    while ((answers[next]?.answer?.endedAt ?? Infinity) < op.invokedAt) {
      newest = Math.max(newest, answers[next]?.answer?.doer?.timeline ?? 0);
      next++;
    }
    const doer = endOf(op) === "ok" ? op.answer?.doer : undefined;
    if (doer !== undefined && doer.timeline < newest) {
      violations.push({
        rule: "primaries",
        says:
          `${op.kind} ${op.id} was acknowledged by ${doer.node} on timeline ${doer.timeline}, ` +
          `begun after timeline ${newest} had acknowledged another`,
        op,
      });
    }
  }
  return violations;
}
