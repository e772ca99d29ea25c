import { expect, test } from "vitest";
import { type Call, faultsOf, type Figures, recoveryMs } from "./judge.ts";

const call = (startedAt: number, tookMs: number, outcome: Call["outcome"] = "succeeded"): Call => (
  { startedAt, usualMs: 100, tookMs, outcome }
);

test.each([
  ["no call was slow", [call(0, 600), call(2_000, 100)], 0],
  ["only calls during the cause failed", [call(900, 1, "failed"), call(1_100, 100)], 0],
  ["a later call was slow", [call(1_100, 100), call(3_000, 601), call(4_000, 100)], 2_000],
  ["the last call has no answer", [call(1_100, 100), call(4_000, 0, "pending")], Infinity],
])("the time to recover, if %s", (_title, calls, expected) => {
  expect(recoveryMs(calls, 1_000)).toBe(expected);
});

const PG: Figures = {
  calls: 200,
  succeeded: 100,
  ambiguous: 0,
  logins: 10,
  recoveryMs: 1_000,
  wrongWrites: 0,
  primaryCrashes: 0,
};

test.each([
  [{ succeeded: 90, recoveryMs: 1_500 }, []],
  [{ succeeded: 89 }, ["completed 89 calls, and pg 100"]],
  [{ recoveryMs: 1_501 }, ["recovered later than pg"]],
  [{ recoveryMs: Infinity }, ["did not recover"]],
  [{ wrongWrites: 2 }, ["lost, repeated or denied 2 writes"]],
  [{ primaryCrashes: 1 }, ["crashed the primary"]],
])("the faults of %o", (own, expected) => {
  expect(faultsOf({ ...PG, ...own }, PG)).toEqual(expected);
});
