import { expect, test } from "vitest";
import { measureDropIn, summarise } from "../../bench/drop-in/measure.ts";
import { dropInFigures, dropInLines } from "../../bench/drop-in/report.ts";
import { DROP_IN, ORIGINAL } from "../../bench/drop-in/workloads.ts";
import { isMeasured } from "../../bench/figure.ts";
import type { Samples } from "../../bench/rounds.ts";
import type { TurnTotals } from "../../bench/work.ts";

function rates(...list: readonly number[]): Samples<TurnTotals> {
  return {
    ok: true,
    samples: list.map((answers) => ({ answers, elapsedMs: 1_000, cpuMicros: 600 })),
  };
}

function resultsOf(own: Samples<TurnTotals>) {
  return [summarise("a", new Map([[DROP_IN, own], [ORIGINAL, rates(20, 20)]]))];
}

test("the drop-in's rate and CPU time are divided by those of postgres.js, round by round", () => {
  expect(dropInLines(resultsOf(rates(10, 30))).join("\n").replaceAll(/ +/g, " "))
    .toContain("| a | 20 (40) | 20 (30) | 1.00 [0.50 … 1.50] | 1.33 [0.67 … 2.00] |");
});

test("a failure is shown, and makes the run incomplete", () => {
  const results = resultsOf({ ok: false, error: "boom" });
  expect(dropInLines(results).join("\n")).toContain("failed: boom");
  expect(dropInFigures(results).every(isMeasured)).toBe(false);
});

test("both contestants complete every workload", async () => {
  const results = await measureDropIn({ rounds: 1, warmUpRatio: 0, turnMs: 0 });
  expect(dropInLines(results).join("\n")).not.toContain("failed");
  expect(results).toHaveLength(12);
}, 120_000);
