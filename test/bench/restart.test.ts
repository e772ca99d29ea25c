import { expect, test } from "vitest";
import { type BenchResult, isComplete, reportLines } from "../../bench/report.ts";
import { type RestartSample, sampleOf } from "../../bench/restart/measure.ts";
import type { Samples } from "../../bench/rounds.ts";

const ANSWERED = { calledAt: 0, elapsedMs: 12_340, end: "answered" } as const;

function resultOf(own: Samples<RestartSample>): BenchResult {
  const place = { node: "v24", processor: "abacus", cores: 2, loadBefore: 0, loadAfter: 0 };
  return { place, restart: { rounds: 2, upMs: 1, downMs: 12_000, workers: { own } } };
}

test("only an acknowledged write can be missing, and any write can be doubled", () => {
  expect(sampleOf([ANSWERED], [1], [1, 2])).toMatchObject({ missing: 0, doubled: 0 });
  expect(sampleOf([ANSWERED], [1, 2], [1, 1, 3, 3])).toMatchObject({ missing: 1, doubled: 2 });
});

test("the report has a number for each round, and counts an unanswered request as failed", () => {
  const failed = { ...ANSWERED, end: "failed", error: "bang" } as const;
  const unanswered = { ...ANSWERED, end: "unanswered", elapsedMs: 35_000 } as const;
  const samples = [sampleOf([ANSWERED], [], []), sampleOf([ANSWERED, failed, unanswered], [1], [])];
  const result = resultOf({ ok: true, samples });
  const text = reportLines(result).join("\n");
  expect(text).toMatch(/^\| own +\| 1, 3 +\| 0, 2 +\| 0, 1 +\| 0, 0 +\| 12\.3, 35\.0 /m);
  expect(text).toContain("own, first error: bang");
  expect(isComplete(result)).toBe(true);
});

test("a Worker that could not be measured makes the run incomplete", () => {
  const result = resultOf({ ok: false, error: "boom" });
  expect(reportLines(result).join("\n")).toContain("own failed: boom");
  expect(isComplete(result)).toBe(false);
});
