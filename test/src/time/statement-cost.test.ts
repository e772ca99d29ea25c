import { expect, test } from "vitest";
import {
  isQuick,
  isSlow,
  recordLoneRun,
  recordPipelinedRun,
  recordSlowRun,
  type StatementCost,
  unknownCost,
} from "../../../src/time/statement-cost.ts";

function after(runs: number, ms: number, cost = unknownCost(), isOwnTime = true): StatementCost {
  for (let n = 0; n < runs; n++) recordLoneRun(cost, ms, isOwnTime);
  return cost;
}

test("a statement counts as quick after 16 quick runs, even if its first run was slow", () => {
  expect([0, 15, 16].map((runs) => isQuick(after(runs, 0.1)))).toEqual([false, false, true]);
  expect(isQuick(after(16, 0.1, after(1, 300)))).toBe(true);
});

test("a statement of 8 ms counts as neither quick nor slow", () => {
  expect([1, 8, 50].map((ms) => [isQuick(after(99, ms)), isSlow(after(99, ms))]))
    .toEqual([[true, false], [false, false], [false, true]]);
});

test("a statement that is slow once in 100 runs is not quick until the slow runs stop", () => {
  const cost = unknownCost();
  const wasQuick = Array.from({ length: 20 }, () => isQuick(after(99, 0.1, after(1, 50, cost))));
  expect(wasQuick.slice(2)).not.toContain(true);
  expect(isQuick(after(512, 0.1, cost))).toBe(true);
});

test("gaps between pipelined responses count against a statement, but event loop delay does not", () => {
  const cost = after(100, 30, after(16, 0.1), false);
  expect(isQuick(cost)).toBe(true);
  for (let n = 0; n < 64; n++) recordPipelinedRun(cost, 8);
  expect(isQuick(cost)).toBe(false);
});

test("after a stall, only quick runs make a statement quick again", () => {
  const cost = after(16, 0.1);
  recordSlowRun(cost);
  expect(isQuick(after(5_000, 50, cost, false))).toBe(false);
  expect(isQuick(after(20, 0.1, cost, false))).toBe(true);
});

test("a statement stays quick after a rare stall, but not after consecutive stalls", () => {
  const cost = after(2_000, 0.1);
  for (let n = 0; n < 10; n++) {
    recordSlowRun(after(1_000, 0.1, cost));
    expect(isQuick(cost)).toBe(true);
  }
  for (let n = 0; n < 3; n++) recordSlowRun(cost);
  expect(isQuick(cost)).toBe(false);
});

test("a new statement uses the shared prior until its own runs, or a similar statement's, differ", () => {
  const prior = after(16, 0.1);
  const fresh = (): StatementCost => ({ ...unknownCost(), prior });
  const proven = after(16, 0.1, fresh());
  expect([fresh(), after(1, 8, fresh())].map(isQuick)).toEqual([true, false]);
  const slow = after(1, 50, fresh());
  expect([slow, fresh(), proven].map(isQuick)).toEqual([false, false, true]);
});
