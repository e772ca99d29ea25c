import { describe, expect, test } from "vitest";
import {
  decideHedge,
  endsHedge,
  hedgeDelayMs,
  type HedgeSituation,
} from "../../../../src/call/rules/hedge.ts";

const DUE: HedgeSituation = {
  dueAt: 100,
  now: 100,
  attempt: 1,
  maxAttempts: 3,
  elsewhere: true,
  budget: true,
};

describe("hedgeDelayMs()", () => {
  test("hedgeDelayMs() returns a fixed afterMs regardless of the observed latency", () => {
    expect([0, 3, 500].map((p95) => hedgeDelayMs({ afterMs: 40 }, p95))).toEqual([40, 40, 40]);
  });

  test("hedgeDelayMs() returns the p95, at least minMs, or undefined without samples", () => {
    const strategy = { after: "p95", minMs: 5 } as const;
    expect([0, 0.4, 5, 80].map((p95) => hedgeDelayMs(strategy, p95))).toEqual([
      undefined,
      5,
      5,
      80,
    ]);
  });
});

describe("decideHedge()", () => {
  test("decideHedge() sends a hedge that is due and allowed", () => {
    expect(decideHedge(DUE)).toBe("send");
    expect(decideHedge({ ...DUE, attempt: 2 })).toBe("send");
  });

  test.each<[string, Partial<HedgeSituation>]>([
    ["all attempts are used up", { attempt: 3 }],
    ["no other endpoint is eligible", { elsewhere: false }],
    ["the budget is empty", { budget: false }],
  ])("decideHedge() sends no hedge when %s", (_, change) => {
    expect(decideHedge({ ...DUE, ...change })).toBe("leave");
  });

  test("decideHedge() waits for unread responses if its timer fired late", () => {
    expect(decideHedge({ ...DUE, now: 110 })).toBe("send");
    expect(decideHedge({ ...DUE, now: 150 })).toBe("wait");
    expect(decideHedge({ ...DUE, dueAt: 151, now: 152 })).toBe("send");
  });
});

test("endsHedge() is true for failures that another endpoint would repeat", () => {
  expect(endsHedge("statement")).toBe(true);
  expect(endsHedge("readOnly")).toBe(true);
  expect(endsHedge("aborted")).toBe(true);
  expect(endsHedge("disconnected")).toBe(false);
  expect(endsHedge("conflict")).toBe(false);
  expect(endsHedge("timeout")).toBe(false);
});
