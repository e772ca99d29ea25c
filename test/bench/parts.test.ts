import { describe, expect, test } from "vitest";
import { type EdgeSample, summarise as summariseEdge } from "../../bench/edge/measure.ts";
import { edgeReport } from "../../bench/edge/report.ts";
import { type BenchResult, benchResult, isComplete, reportLines } from "../../bench/report.ts";
import type { Samples } from "../../bench/rounds.ts";
import { summarise as summariseSlow } from "../../bench/slow/measure.ts";
import { slowReport } from "../../bench/slow/report.ts";
import type { SlowSample } from "../../bench/slow/turn.ts";
import {
  REQUEST_KINDS,
  stageName,
  summarise as summariseWorker,
  type TimeSample,
  WORKER_PROGRAMS,
} from "../../bench/worker/measure.ts";
import { workerReport } from "../../bench/worker/report.ts";
import { START_STAGES } from "../../bench/worker/start-stages.ts";

const MACHINE = { node: "v24", processor: "abacus", cores: 2, loadBefore: 0.1, loadAfter: 1.25 };
const BOOM = { ok: false, error: "boom" } as const;

function samples<S>(...list: readonly S[]): Samples<S> {
  return { ok: true, samples: list };
}

function slowSample(meanMs: number, more: Partial<SlowSample> = {}): SlowSample {
  const before = { p50Ms: 1, p99Ms: 2 };
  return { before, p50Ms: 1, p99Ms: 9, slowShare: 0.25, failed: 0, meanMs, ...more };
}

function slow(own: Samples<SlowSample>): BenchResult {
  const tally = new Map([["plain", samples(slowSample(10), slowSample(40))], ["own", own]]);
  const readers = ["plain", "own"].map((name) => ({ name, consistsOf: `the ${name}` }));
  const effort = { rounds: 2, warmUpMs: 1, fastMs: 1, slowMs: 4_000 };
  return benchResult(MACHINE, { slow: slowReport(effort, summariseSlow(tally, readers)) });
}

describe("slow", () => {
  test("the mean latency is divided by that of plain round robin in the same round", () => {
    const [plain, own] = slow(samples(slowSample(5), slowSample(10))).slow?.readers ?? [];
    expect(plain?.meanOfPlain).toEqual({ median: 1, min: 1, max: 1 });
    expect(own?.meanOfPlain).toEqual({ median: 0.375, min: 0.25, max: 0.5 });
    expect(own?.beforeP99Ms).toEqual({ median: 2, min: 2, max: 2 });
  });

  test("the report shows the p99, the slow replica's percentage and the failures", () => {
    const failing = slowSample(5, { failed: 3, firstError: "bang" });
    const text = reportLines(slow(samples(slowSample(5), failing))).join("\n");
    expect(text).toMatch(/own +9\.0 \[.*25\.0 %.*1\.5 \[0 … 3\] failed \(bang\)/);
    expect(text).toMatch(/plain +9\.0 \[.*2\.0 ms$/m);
  });

  test("the JSON includes a legend", () => {
    expect(Object.keys(slow(BOOM).slow?.means ?? {}).length).toBeGreaterThan(3);
  });
});

function edge(own: Samples<EdgeSample>): BenchResult {
  const other = samples({ selectMs: 3, transactionMs: 4 });
  const tally = new Map([
    ["a connection per request", other],
    ["the same by pg", other],
    ["the same by postgres.js", other],
    ["a pool object near the database", own],
    ["Neon's HTTP and WebSocket", other],
  ]);
  const effort = { rounds: 1, requests: 4, warmUps: 1 };
  return benchResult(MACHINE, { edge: edgeReport(effort, summariseEdge(tally)) });
}

function worker(own: Samples<TimeSample>): BenchResult {
  const times = new Map(
    WORKER_PROGRAMS.map((name) => [name, samples({ firstRowMs: 20, laterMs: 8 })]),
  );
  times.set("holdfast", own).set("pg", samples({ firstRowMs: 30, laterMs: 5 }));
  times.set("an empty Worker", samples({ firstRowMs: 3, laterMs: 1 }));
  for (const [at, stage] of START_STAGES.entries()) {
    times.set(stageName("holdfast", stage), samples({ firstRowMs: 5 + 4 * at, laterMs: 1 }));
    times.set(stageName("postgres.js 4", stage), samples({ firstRowMs: 5 + at, laterMs: 1 }));
  }
  const counted = samples({
    first: { roundTrips: 5, connections: 2 },
    later: { roundTrips: 4, connections: 1 },
  });
  const tally = new Map(WORKER_PROGRAMS.map((name) => [name, counted]));
  const result = summariseWorker(
    times,
    new Map(REQUEST_KINDS.map((kind) => [kind, tally])),
    () => 205_900,
  );
  return benchResult(MACHINE, {
    worker: workerReport({ rounds: 1, countedRounds: 1, distantRounds: 1 }, result, []),
  });
}

test("worker: the report has Markdown tables and marks each target as met or missed", () => {
  const text = reportLines(worker(samples({ firstRowMs: 24, laterMs: 6 }))).join("\n");
  expect(text).toMatch(/^\| +\| holdfast +\| postgres\.js 3 .*\|\n(\| -+ )+\|$/m);
  expect(text).toMatch(/^\| Round trips: a read +\| 5, 4 \(2, 1 connections\) /m);
  expect(text).toMatch(/^\| Bundle, kB +\| 206 /m);
  expect(text).toMatch(/^\| An empty Worker +\| 3 +\| 3 /m);
  expect(text).toMatch(/^\| Parsing the bundle +\| 4 +\| 1 /m);
  expect(text).toMatch(/^\| The first request +\| 11 +\| 13 /m);
  expect(text).toContain("a read in at most 4, 3 round trips: missed");
  expect(text).toContain("a batch of three writes in at most 5, 4 round trips: met");
  expect(text).toContain("of postgres.js 4: 1.20 [1.20 … 1.20], met");
  expect(text).toContain("of the best driver: 1.20 [1.20 … 1.20], missed");
});

describe("edge", () => {
  test("the report shows a variant's select and transaction latencies", () => {
    const text = reportLines(edge(samples({ selectMs: 13.04, transactionMs: 49 }))).join("\n");
    expect(text).toMatch(/pool object near the database +13\.0 \[.*49\.0 \[.*pooled\(/);
  });
});

describe("every benchmark", () => {
  test("a failed contestant makes the run incomplete, and the report shows its error", () => {
    expect(isComplete(slow(samples(slowSample(1))))).toBe(true);
    expect(isComplete(edge(samples({ selectMs: 1, transactionMs: 2 })))).toBe(true);
    expect(isComplete(worker(samples({ firstRowMs: 1, laterMs: 1 })))).toBe(true);
    for (const failed of [slow(BOOM), edge(BOOM), worker(BOOM)]) {
      expect(isComplete(failed)).toBe(false);
      expect(reportLines(failed).join("\n")).toContain("failed: boom");
    }
  });
});
