import { expect, test } from "vitest";
import type { EndpointReport } from "../../../../src/model/shared-state.ts";
import { stepSharedState } from "../../../../src/sharing/rules/step.ts";
import { Stage, up } from "./stage.ts";

let seq = 0;

/** Proposes decisions that were made knowing the record with the number `after`. */
function propose(s: Stage, after: number, decisions: Record<string, [string, number]>): void {
  const endpoints = ["a", "b", "c"].map((id) => {
    const [reason, generation] = decisions[id] ?? [];
    const decision = reason && { reason, generation, system: "1", agoMs: 0 };
    return { id, ...up, ...decision && { decision } } as EndpointReport;
  });
  const report = { v: 1, reporter: `r${++seq}`, seq: 1, sinceMs: 0, endpoints } as const;
  s.cluster = stepSharedState(
    s.cluster,
    { type: "report", report: { ...report, proposal: { after, assignment: 0 } } },
    s.now,
    s,
  );
}

const reasons = (s: Stage) => s.cluster.endpoints.map(({ decision }) => decision?.reason);
const numberOf = (s: Stage) =>
  Math.max(...s.cluster.endpoints.map(({ decision }) => decision?.number ?? 0));

test("among three servers, a proposal from before a failover does not reinstate the replaced primary", () => {
  const s = new Stage();
  propose(s, 0, { a: ["commanded", 1] });
  const before = numberOf(s);
  propose(s.at(1_000), before, { a: ["replaced", 1], b: ["commanded", 2] });
  expect(reasons(s)).toEqual(["replaced", "commanded", undefined]);
  propose(s.at(2_000), before, { a: ["commanded", 1] });
  expect(reasons(s)).toEqual(["replaced", "commanded", undefined]);
  propose(s.at(3_000), numberOf(s), { a: ["commanded", 3], b: ["replaced", 2] });
  expect(reasons(s)).toEqual(["commanded", "replaced", undefined]);
});
