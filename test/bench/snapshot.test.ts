import process from "node:process";
import { expect, test } from "vitest";
import { type BenchResult, benchResult, isComplete, reportLines } from "../../bench/report.ts";
import type { Samples } from "../../bench/rounds.ts";
import { serveCopies } from "../../bench/snapshot/first-requests.ts";
import { type ColdStartSample, contestantName, summarise } from "../../bench/snapshot/measure.ts";
import { createProject, type Project } from "../../bench/snapshot/project.ts";
import { measureStartUp, startUpMsOf } from "../../bench/snapshot/start-up.ts";

const MACHINE = { node: "v26", processor: "abacus", cores: 2, loadBefore: 0, loadAfter: 0 };
const IS_LINUX = process.platform === "linux";

function start(startUpMs: number, firstReadMs: number): Samples<ColdStartSample> {
  return { ok: true, samples: [{ startUpMs, firstReadMs }] };
}

function resultOf(holdfastWithSnapshot: Samples<ColdStartSample>): BenchResult {
  const tally = new Map([
    [contestantName("holdfast", false), start(90, 30)],
    [contestantName("postgres.js 4", false), start(20, 20)],
    [contestantName("pg", false), start(40, 20)],
    [contestantName("holdfast", true), holdfastWithSnapshot],
    [contestantName("postgres.js 4", true), start(5, 15)],
    [contestantName("pg", true), start(10, 20)],
  ]);
  return benchResult(MACHINE, { snapshot: summarise(tally) });
}

function projectWith(moduleScope: string): Project {
  const bundle = `${moduleScope}
    export default { fetch: () => new Response(null, { status: kept ? 204 : 500 }) };`;
  return createProject({ bundle, databaseUrl: "", usesSnapshot: true });
}

test("a sum is divided by that of postgres.js 4 with the same setting", () => {
  const result = resultOf(start(15, 25));
  const text = reportLines(result).join("\n").replaceAll(/ +/g, " ");
  expect(text).toContain("| holdfast, without a snapshot | 90.0 | 30.0 | 120.0 | 3.00 [");
  expect(text).toContain("| holdfast, with a snapshot | 15.0 | 25.0 | 40.0 | 2.00 [");
  expect(isComplete(result)).toBe(true);
});

test("a failure is shown, and makes the run incomplete", () => {
  const result = resultOf({ ok: false, error: "boom" });
  expect(reportLines(result)).toContain("holdfast, with a snapshot, failed: boom");
  expect(isComplete(result)).toBe(false);
});

test("the start-up is the sum of three phases, and needs each of them", () => {
  const cases = Object.entries({ isolate: 1e6, script: 2e6, worker: 4e6, total: 100e6 })
    .map(([phase, nanos]) => ({ name: `startup:${phase}`, cpuNs: { samples: [nanos] } }));
  expect(startUpMsOf({ groups: [{ cases }] })).toBe(7);
  expect(() => startUpMsOf({ groups: [{ cases: cases.slice(1) }] })).toThrow("startup:isolate");
});

test.runIf(IS_LINUX)("a Worker that gets a snapshot is measured", async () => {
  using project = projectWith("const kept = {};");
  await using copies = serveCopies(project, 1);
  await expect(measureStartUp(project.writeConfig(2))).resolves.toBeTypeOf("number");
  await expect(copies.measureNext()).resolves.toHaveProperty("readMs");
}, 60_000);

test.runIf(IS_LINUX)("a refused snapshot fails both measurements", async () => {
  using project = projectWith(`import { AsyncLocalStorage } from "node:async_hooks";
    const kept = AsyncLocalStorage.snapshot();`);
  await using copies = serveCopies(project, 1);
  await expect(measureStartUp(project.writeConfig(2))).rejects.toThrow("refused the snapshot");
  await expect(copies.measureNext()).rejects.toThrow("refused the snapshot");
}, 60_000);
