import { expect, test } from "vitest";
import {
  isQuick,
  isSlow,
  recordLoneRun,
  recordPipelinedRun,
  recordSlowRun,
  type StatementCost,
  unknownCost,
} from "../../src/time/statement-cost.ts";

function after(runs: number, ms: number, cost = unknownCost(), isOwnTime = true): StatementCost {
  for (let n = 0; n < runs; n++) recordLoneRun(cost, ms, isOwnTime);
  return cost;
}

test("a text is quick after 16 quick runs, also if its first run was slow", () => {
  expect([0, 15, 16].map((runs) => isQuick(after(runs, 0.1)))).toEqual([false, false, true]);
  expect(isQuick(after(16, 0.1, after(1, 300)))).toBe(true);
});

test("between quick and slow a text is neither", () => {
  expect([1, 8, 50].map((ms) => [isQuick(after(99, ms)), isSlow(after(99, ms))]))
    .toEqual([[true, false], [false, false], [false, true]]);
});

test("a text that is slow once in a hundred runs stays out, until that has ended", () => {
  const cost = unknownCost();
  const wasQuick = Array.from({ length: 20 }, () => isQuick(after(99, 0.1, after(1, 50, cost))));
  expect(wasQuick.slice(2)).not.toContain(true);
  expect(isQuick(after(512, 0.1, cost))).toBe(true);
});

test("a busy event loop makes no text slow; the gaps between its answers in a pipeline do", () => {
  const cost = after(100, 30, after(16, 0.1), false);
  expect(isQuick(cost)).toBe(true);
  for (let n = 0; n < 64; n++) recordPipelinedRun(cost, 8);
  expect(isQuick(cost)).toBe(false);
});

test("after a stall only quick runs bring a text back", () => {
  const cost = after(16, 0.1);
  recordSlowRun(cost);
  expect(isQuick(after(5_000, 50, cost, false))).toBe(false);
  expect(isQuick(after(20, 0.1, cost, false))).toBe(true);
});

test("a pause among thousands of quick runs leaves a text quick; a lasting stall does not", () => {
  const cost = after(2_000, 0.1);
  for (let n = 0; n < 10; n++) {
    recordSlowRun(after(1_000, 0.1, cost));
    expect(isQuick(cost)).toBe(true);
  }
  for (let n = 0; n < 3; n++) recordSlowRun(cost);
  expect(isQuick(cost)).toBe(false);
});

test("a new text is as quick as its prior, until its own runs or another new text's tell otherwise", () => {
  const prior = after(16, 0.1);
  const fresh = (): StatementCost => ({ ...unknownCost(), prior });
  const proven = after(16, 0.1, fresh());
  expect([fresh(), after(1, 8, fresh())].map(isQuick)).toEqual([true, false]);
  const slow = after(1, 50, fresh());
  expect([slow, fresh(), proven].map(isQuick)).toEqual([false, false, true]);
});
