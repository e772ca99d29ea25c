import { expect, test } from "vitest";
import { isMeasured } from "../../bench/figure.ts";
import type { Samples } from "../../bench/rounds.ts";
import { PIPELINED_WRITES } from "../../bench/workloads/drivers.ts";
import { measureWorkloads, type WorkloadsReport } from "../../bench/workloads/measure.ts";
import { workloadsFigures, workloadsLines } from "../../bench/workloads/report.ts";
import { summarise } from "../../bench/workloads/summarise.ts";
import { checkRows, hasName } from "../../bench/workloads/tables.ts";
import type { WorkloadSample } from "../../bench/workloads/turn.ts";

const EFFORT = { rounds: 1, warmUpRatio: 0, turnMs: 0, memoryMs: 0 };
const SECTION = {
  id: "node",
  title: "Node",
  rivals: ["pg", "other"],
  metrics: ["perSecond", "cpuMicros"],
} as const;
const BOOM = { ok: false, error: "boom" } as const;

function rates(...list: readonly number[]): Samples<WorkloadSample> {
  return {
    ok: true,
    samples: list.map((answers) => ({ answers, elapsedMs: 1_000, cpuMicros: 7 * answers })),
  };
}

function reportOf(
  workloads: Record<string, Record<string, Samples<WorkloadSample>>>,
): WorkloadsReport {
  const results = Object.entries(workloads).map(([name, tally]) =>
    summarise(SECTION, name, new Map(Object.entries(tally)))
  );
  return { ...EFFORT, versions: {}, sections: [{ ...SECTION, results }] };
}

function textOf(report: WorkloadsReport): string {
  return workloadsLines(report).join("\n").replaceAll(/ +/g, " ");
}

test("the summary compares each workload with its best rival, round by round", () => {
  const text = textOf(reportOf({
    a: { holdfast: rates(60, 200), pg: rates(10, 20), other: rates(1, 1) },
    b: { holdfast: rates(1_000), pg: rates(10), other: rates(2_000) },
  }));
  expect(text).toContain("| Node | 2 | 2.00 | 0.50 … 8.00 | b (0.50) |");
  expect(text).toContain("| a | 130 (7) | 15 (7) | 1 (7) | 8.00 [6.00 … 10.00] |");
});

test("pipelined writes are compared with the best rival, and the default with pg", () => {
  const insert = {
    holdfast: rates(9),
    [PIPELINED_WRITES]: rates(60),
    pg: rates(10),
    other: rates(30),
  };
  expect(textOf(reportOf({ insert }))).toContain(
    "| 2.00 … 2.00 | insert by default, of pg (0.90) |",
  );
});

test("a rival's failure is shown, and only holdfast's makes the run incomplete", () => {
  const theirs = reportOf({ a: { holdfast: rates(20), pg: rates(10), other: BOOM } });
  expect(textOf(theirs)).toMatch(/\| failed \| 2\.00 [^]*other, a, failed: boom/);
  expect(workloadsFigures(theirs).every(isMeasured)).toBe(true);
  const ours = reportOf({ a: { holdfast: BOOM, pg: rates(10), other: rates(10) } });
  expect(textOf(ours)).toContain("a (failed)");
  expect(workloadsFigures(ours).every(isMeasured)).toBe(false);
});

test("checkRows() refuses a missing row and the row of another key", () => {
  expect(() => checkRows([], 1, 1, hasName)).toThrow("got 0");
  expect(() => checkRows([{ id: 2, name: "product 2" }], 1, 1, hasName)).toThrow("wrong value");
});

test("every driver completes every workload on Node", async () => {
  const text = textOf(await measureWorkloads(EFFORT, { sections: ["node"] }));
  expect(text).not.toContain("failed");
  expect(text).toContain("| Node | 15 |");
}, 120_000);
