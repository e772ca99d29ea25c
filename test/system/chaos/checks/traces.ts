/**
 * Appends and transfers: an acknowledged one is there once, a doubtful one once at most, a denied one not.
 */

import type { FinalState, Trace } from "../final-state.ts";
import { endOf, type Op, type OpKind } from "../history.ts";
import type { Violation } from "./violation.ts";

/** Compares what was told with what is there, call by call. */
export function checkTraces(ops: readonly Op[], final: FinalState): readonly Violation[] {
  return [
    ...compare(ops, ["append", "burst"], final.appends),
    ...compare(ops, ["transfer"], final.transfers),
  ];
}

function compare(
  ops: readonly Op[],
  kinds: readonly OpKind[],
  traces: readonly Trace[],
): readonly Violation[] {
  const found = new Map<string, Trace[]>();
  for (const trace of traces) {
    const same = found.get(trace.id);
    if (same === undefined) found.set(trace.id, [trace]);
    else same.push(trace);
  }
  const violations: Violation[] = [];
  for (const op of ops) {
    const { kind } = op;
    if (!kinds.includes(kind)) continue;
    const there = found.get(op.id) ?? [];
    found.delete(op.id);
    const end = endOf(op);
    if (end === "ok" && there.length === 0) {
      violations.push({ rule: "lost", says: `${kind} ${op.id} was acknowledged and is gone`, op });
    }
    if (there.length > 1) {
      violations.push({
        rule: "twice",
        says: `${kind} ${op.id} is there ${there.length} times: ${there.map(written).join(", ")}`,
        op,
      });
    }
    if (end === "failed" && there.length > 0) {
      violations.push({
        rule: "denied",
        says: `${kind} ${op.id} was said not to be executed (${op.answer?.code}) and is there, ` +
          there.map(written).join(", "),
        op,
      });
    }
  }
  for (const id of found.keys()) {
    violations.push({
      rule: "unasked",
      says: `${kinds[0]} ${id} is there, and nobody asked for it`,
    });
  }
  return violations;
}

function written({ node, timeline }: Trace): string {
  return `written by ${node} on timeline ${timeline}`;
}
