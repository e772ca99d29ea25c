import { describe, expect, test } from "vitest";
import { type CallCost, summarise as summariseCore } from "../../bench/core/measure.ts";
import { type BenchResult, benchResult, isComplete, reportLines } from "../../bench/report.ts";
import type { Samples } from "../../bench/rounds.ts";

const MACHINE = { node: "v24", processor: "abacus", cores: 2, loadBefore: 0.1, loadAfter: 1.25 };

function costs(...micros: readonly number[]): Samples<CallCost> {
  return { ok: true, samples: micros.map((each) => ({ micros: each, cpuMicros: 2 * each })) };
}

function core(own: Samples<CallCost>): BenchResult {
  const tally = new Map<string, Samples<CallCost>>([
    ["bare", costs(0.5, 0.25, 1)],
    ["holdfast", own],
  ]);
  const wrappers = [{ name: "holdfast", consistsOf: "all of it" }];
  const result = summariseCore(tally, "bare", wrappers);
  return benchResult(MACHINE, { core: { rounds: 3, calls: 10, ...result } });
}

describe("summarise()", () => {
  test("the core's overhead is its cost minus the baseline of the same round", () => {
    const [own] = core(costs(2, 1.25, 3)).core?.wrappers ?? [];
    expect(own?.addedMicros).toEqual({ median: 1.5, min: 1, max: 2 });
    expect(own?.addedCpuMicros).toEqual({ median: 3, min: 2, max: 4 });
  });
});

describe("reportLines()", () => {
  test("an overhead of 1.5 µs meets the 2 µs target, and a cost of 9 µs misses it", () => {
    expect(reportLines(core(costs(2, 1.25, 3))).join("\n"))
      .toMatch(/holdfast +1\.50 \[ +1\.00 … +2\.00\].*\n[^]*at most 2 µs: met/);
    expect(reportLines(core(costs(9, 9, 9))).join("\n")).toContain("missed");
  });

  test("a failed contestant is shown with its error and as not measured", () => {
    const text = reportLines(core({ ok: false, error: "boom" })).join("\n");
    expect(text).toMatch(/holdfast +failed: boom/);
    expect(text).toContain("not measured");
  });
});

describe("isComplete()", () => {
  test("returns false if a figure is an error", () => {
    expect(isComplete(core(costs(1, 2, 3)))).toBe(true);
    expect(isComplete(core({ ok: false, error: "boom" }))).toBe(false);
  });
});
