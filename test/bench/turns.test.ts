import { describe, expect, test } from "vitest";
import type { ReadRecord } from "../../bench/arrivals.ts";
import { sampleOf as slowSample } from "../../bench/slow/turn.ts";

function answered(calledAt: number, elapsedMs: number, servedBy?: string): ReadRecord {
  return { calledAt, elapsedMs, end: "answered", servedBy };
}

describe("a slow replica", () => {
  const PHASES = { fastFrom: 100, fastUntil: 200, slowFrom: 210, slowUntil: 300 };

  test("reads count for the phase in which they started, and reads outside both phases are ignored", () => {
    const reads = [
      answered(99, 1_000, "slow"),
      answered(100, 1, "slow"),
      answered(199, 3, "other"),
      answered(205, 1_000, "slow"),
      answered(210, 52, "slow"),
      answered(220, 2, "other"),
      answered(230, 3, "other"),
      answered(240, 3, "other"),
      answered(300, 1_000, "slow"),
    ];
    expect(slowSample(reads, PHASES, "slow")).toEqual({
      before: { p50Ms: 1, p99Ms: 3 },
      p50Ms: 3,
      p99Ms: 52,
      meanMs: 15,
      slowShare: 0.25,
      failed: 0,
      firstError: undefined,
    });
  });

  test("failed and unanswered reads count as failures and are excluded from the latencies", () => {
    const reads: readonly ReadRecord[] = [
      answered(210, 5, "other"),
      { calledAt: 220, elapsedMs: 900, end: "failed", error: "boom" },
      { calledAt: 230, elapsedMs: 900, end: "unanswered" },
    ];
    expect(slowSample(reads, PHASES, "slow"))
      .toMatchObject({ failed: 2, p99Ms: 5, slowShare: 0, firstError: "boom" });
  });
});
