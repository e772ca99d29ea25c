import { describe, expect, test } from "vitest";
import {
  ALERT_METRIC_NAMES,
  alertMetricsOf,
  isAvailable,
  type Observed,
} from "../../../../src/observability/rules/alert-metrics.ts";

const WELL: Observed = {
  draining: false,
  role: "replica",
  circuit: "closed",
  health: "alive",
  ejected: false,
  lagMs: undefined,
  score: 100,
  latencyMs: 20,
  p50Ms: 19,
  window: { calls: 10, failures: 0 },
  pool: { size: 3, waiting: 0 },
};
const OUT: Observed = { ...WELL, circuit: "open", score: 0, latencyMs: 9_000 };

function read(...endpoints: readonly Observed[]) {
  return alertMetricsOf({ endpoints, running: 4, retryBudget: 7 });
}

describe("isAvailable()", () => {
  test.each(
    [
      ["closed", true],
      ["open", false],
      ["halfOpen", false],
      ["isolated", false],
    ] as const,
  )("for a circuit that is %s returns %s", (circuit, expected) => {
    expect(isAvailable({ ...WELL, circuit })).toBe(expected);
  });

  test("returns false for a draining or outdated endpoint", () => {
    expect(isAvailable({ ...WELL, draining: true })).toBe(false);
    expect(isAvailable({ ...WELL, role: "outdated" })).toBe(false);
    expect(isAvailable({ ...WELL, role: "unknown" })).toBe(true);
  });
});

describe("alertMetricsOf()", () => {
  test("aggregates the statistics of all endpoints", () => {
    const primary: Observed = { ...WELL, role: "primary", latencyMs: 40 };
    const failing: Observed = { ...OUT, window: { calls: 10, failures: 6 } };
    expect(read(primary, WELL, { ...failing, pool: { size: 0, waiting: 5 } })).toEqual({
      stoppedReplicas: 0,
      totalEndpoints: 3,
      availableEndpoints: 2,
      availableRatio: 2 / 3,
      availablePrimaries: 1,
      missingPrimaries: 0,
      avgResponseMs: 30,
      avgScore: 200 / 3,
      lowestScore: 0,
      totalConnections: 6,
      waitingCallers: 5,
      runningCalls: 4,
      failedRatio: 0.2,
      retryBudget: 7,
    });
  });

  test("knows no latency and no failure ratio before any traffic", () => {
    const idle: Observed = { ...WELL, latencyMs: 0, p50Ms: 0, window: { calls: 0, failures: 0 } };
    const reading = read(idle);
    expect(reading.avgResponseMs).toBeNaN();
    expect(reading.failedRatio).toBeNaN();
  });

  test("ignores the latency of unavailable or long-idle endpoints", () => {
    expect(read(WELL, OUT).avgResponseMs).toBe(20);
    expect(read(WELL, { ...WELL, latencyMs: 9_000, p50Ms: 0 }).avgResponseMs).toBe(20);
    expect(read(OUT).avgResponseMs).toBeNaN();
  });

  test("knows no ratio and no score when there are no endpoints", () => {
    expect(read().lowestScore).toBeUndefined();
    expect(read().availableRatio).toBeNaN();
  });

  test("counts an unavailable primary as missing, but not in a cluster that had no primary", () => {
    expect(read({ ...OUT, role: "primary" }, WELL).missingPrimaries).toBe(1);
    expect(read(WELL).missingPrimaries).toBeUndefined();
  });

  test("gives the numbers that ALERT_METRIC_NAMES lists, except that of one replica", () => {
    expect(Object.keys(read({ ...WELL, role: "primary", lagMs: 5 })).sort()).toEqual(
      ALERT_METRIC_NAMES.filter((name) => name !== "replicaDown").sort(),
    );
  });
});
