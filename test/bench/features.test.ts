import process from "node:process";
import { expect, test } from "vitest";
import { FEATURES } from "../../bench/features/features.ts";
import { measureFeatures } from "../../bench/features/measure.ts";
import { type FeatureResult, summariseSize } from "../../bench/features/summarise.ts";
import { type BenchResult, benchResult, isComplete, reportLines } from "../../bench/report.ts";
import type { Samples } from "../../bench/rounds.ts";
import type { TurnTotals } from "../../bench/work.ts";

const MACHINE = { node: "v26", processor: "abacus", cores: 2, loadBefore: 0, loadAfter: 0 };

/** Turns of two operations, each of which takes so many microseconds. */
function micros(...list: readonly number[]): Samples<TurnTotals> {
  return {
    ok: true,
    samples: list.map((each) => ({ answers: 2, elapsedMs: 1, cpuMicros: 2 * each })),
  };
}

function row(
  title: string,
  ...sizes: readonly [holdfast: Samples<TurnTotals>, rival: Samples<TurnTotals>][]
): FeatureResult {
  return {
    title,
    rival: "other",
    sizes: sizes.map(([holdfast, rival], at) =>
      summariseSize(10 ** at, new Map(Object.entries({ holdfast, rival })))
    ),
  };
}

function resultOf(...features: readonly FeatureResult[]): BenchResult {
  return benchResult(MACHINE, { features });
}

function textOf(result: BenchResult): string {
  return reportLines(result).join("\n").replaceAll(/ +/g, " ");
}

test("the ratio is taken round by round", () => {
  const [small] = row("a", [micros(10, 20, 90), micros(20, 80, 30)]).sizes;
  expect(small?.ratio).toEqual({ median: 0.5, min: 0.25, max: 3 });
});

test("a row has the time and the ratio of each size, and the growth from large to ten times large", () => {
  const result = resultOf(
    row("a", [micros(5), micros(10)], [micros(100), micros(100)], [micros(1_200), micros(600)]),
    row("b", [micros(5), micros(4)]),
  );
  expect(textOf(result)).toContain("| a | other | 5; 0.50 | 100; 1.00 | 1 200; 2.00 | 12.0 |");
  expect(textOf(result)).toContain("| b | other | 5; 1.25 | | | |");
  expect(isComplete(result)).toBe(true);
});

test("the summary has the geometric mean, and the highest ratio of each row above 1.25", () => {
  const atTheAim = row("a", [micros(5), micros(4)], [micros(4), micros(5)]);
  const above = row("b", [micros(2), micros(1)], [micros(8), micros(1)]);
  expect(textOf(resultOf(atTheAim))).toContain("ratios: 1.00. Above 1.25: none.");
  expect(textOf(resultOf(atTheAim, above))).toContain("ratios: 2.00. Above 1.25: b (8.00).");
});

test("a rival's failure is shown, and makes the run incomplete", () => {
  const result = resultOf(row("a", [micros(5), { ok: false, error: "boom" }]));
  expect(textOf(result)).toContain("a, at size 1, failed: rival failed: boom");
  expect(isComplete(result)).toBe(false);
});

test("no two features have the same title", () => {
  expect(new Set(FEATURES.map(({ title }) => title.toLowerCase())).size).toBe(FEATURES.length);
});

test.runIf(process.platform === "linux")(
  "both contestants complete every feature at its small size",
  async () => {
    const sizes = [{ warmUpOperations: 0, warmUpMs: 0, rounds: 1 }];
    const features = await measureFeatures({ turnMs: 0, sizes }, {});
    expect(textOf(resultOf(...features))).not.toContain("failed");
    expect(features).toHaveLength(FEATURES.length);
  },
  300_000,
);
