/**
 * `npm run bench`: compares holdfast with its alternatives.
 *
 * @module
 */

import "./trust-certificate.ts";
import { cpus, loadavg } from "node:os";
import process from "node:process";
import { whyNoCluster } from "../test/support/cluster/mod.ts";
import { type BenchmarkName, type BenchOptions, HELP, parse } from "./args.ts";
import { type CoreEffort, measureCore } from "./core/measure.ts";
import { type CpuEffort, measureCpu } from "./cpu/measure.ts";
import { type DropInEffort, measureDropIn } from "./drop-in/measure.ts";
import { type EdgeEffort, measureEdge } from "./edge/measure.ts";
import { edgeReport } from "./edge/report.ts";
import { type FailoverEffort, measureFailover } from "./failover/measure.ts";
import { failoverReport } from "./failover/report.ts";
import { type FeaturesEffort, measureFeatures } from "./features/measure.ts";
import { type BenchReports, benchResult, isComplete, reportLines } from "./report.ts";
import { measureRestart, type RestartEffort } from "./restart/measure.ts";
import { measureRoundTrips, type RoundTripsEffort } from "./round-trips/measure.ts";
import { measureSlow, type SlowEffort } from "./slow/measure.ts";
import { slowReport } from "./slow/report.ts";
import { measureSnapshot, type SnapshotEffort } from "./snapshot/measure.ts";
import { measureStartup, type StartupEffort } from "./startup/measure.ts";
import { measureStreams, type StreamsEffort } from "./streams/measure.ts";
import { measureDistantStarts } from "./worker/distance.ts";
import { measureWorker, type WorkerEffort } from "./worker/measure.ts";
import { workerReport } from "./worker/report.ts";
import { measureWorkloads, type WorkloadsEffort } from "./workloads/measure.ts";

/** The run size of each benchmark. */
interface Efforts {
  readonly core: CoreEffort;
  readonly slow: SlowEffort;
  readonly edge: EdgeEffort;
  readonly worker: WorkerEffort;
  readonly cpu: CpuEffort;
  readonly snapshot: SnapshotEffort;
  readonly startup: StartupEffort;
  readonly workloads: WorkloadsEffort;
  readonly features: FeaturesEffort;
  readonly roundTrips: RoundTripsEffort;
  readonly dropIn: DropInEffort;
  readonly restart: RestartEffort;
  readonly failover: FailoverEffort;
  readonly streams: StreamsEffort;
}

/** Turns are as short as possible, so that background load affects all contestants equally. */
const FULL: Efforts = {
  core: { rounds: 25, calls: 20_000 },
  slow: { rounds: 3, warmUpMs: 500, fastMs: 10_000, slowMs: 4_000 },
  edge: { rounds: 5, requests: 40, warmUps: 5 },
  worker: { rounds: 45, countedRounds: 3, distantRounds: 15 },
  cpu: { rounds: 3, warmRequests: 21, downMs: 14_000 },
  snapshot: { rounds: 5 },
  startup: { rounds: 36 },
  workloads: { rounds: 15, warmUpRatio: 1, turnMs: 200, memoryMs: 400 },
  features: {
    turnMs: 50,
    sizes: [
      { warmUpOperations: 4_000, warmUpMs: 3_000, rounds: 7 },
      { warmUpOperations: 30, warmUpMs: 800, rounds: 7 },
      { warmUpOperations: 1, warmUpMs: 0, rounds: 5 },
    ],
  },
  roundTrips: { poolSizes: [10, 1] },
  dropIn: { rounds: 15, warmUpRatio: 1, turnMs: 200 },
  restart: { rounds: 3, upMs: 2_000, downMs: 12_000 },
  failover: { rounds: 20, slowRounds: 10, warmUpMs: 2_000, watchMs: 8_000 },
  streams: { rounds: 11, rows: 1_000_000 },
};
const QUICK: Efforts = {
  core: { rounds: 5, calls: 5_000 },
  slow: { rounds: 1, warmUpMs: 500, fastMs: 500, slowMs: 1_000 },
  edge: { rounds: 1, requests: 5, warmUps: 2 },
  worker: { rounds: 3, countedRounds: 1, distantRounds: 1 },
  cpu: { rounds: 1, warmRequests: 1, downMs: 500 },
  snapshot: { rounds: 1 },
  startup: { rounds: 2 },
  workloads: { rounds: 1, warmUpRatio: 0, turnMs: 30, memoryMs: 30 },
  features: { turnMs: 0, sizes: [{ warmUpOperations: 0, warmUpMs: 0, rounds: 1 }] },
  roundTrips: { poolSizes: [10] },
  dropIn: { rounds: 1, warmUpRatio: 0, turnMs: 30 },
  restart: { rounds: 1, upMs: 1_000, downMs: 2_000 },
  failover: { rounds: 2, slowRounds: 1, warmUpMs: 700, watchMs: 8_000 },
  streams: { rounds: 1, rows: 20_000 },
};

/** The delay before a forced exit: a driver that has lost its server can keep the process alive forever. */
const LINGER_MS = 5_000;

async function main(options: BenchOptions): Promise<number> {
  const needsDatabase = options.parts.some((part) => part !== "core");
  const missing = needsDatabase ? whyNoCluster() : undefined;
  if (missing !== undefined) {
    console.error(missing);
    return 1;
  }
  const log = options.json ? (): void => {} : console.log;
  const [loadBefore = 0] = loadavg();
  log("Measuring … keep the machine quiet for the figures to mean something.\n");
  const parts = await measure(options, options.quick ? QUICK : FULL);
  const [loadAfter = 0] = loadavg();
  const processors = cpus();
  const machine = {
    node: process.version,
    processor: processors[0]?.model ?? "unknown",
    cores: processors.length,
    loadBefore,
    loadAfter,
  };
  const result = benchResult(machine, parts);
  console.log(options.json ? JSON.stringify(result, null, 2) : reportLines(result).join("\n"));
  return isComplete(result) ? 0 : 1;
}

/** Runs the selected benchmarks sequentially, in the order of the help text. */
async function measure(options: BenchOptions, efforts: Efforts): Promise<BenchReports> {
  const { core, slow, edge, worker, failover } = efforts;
  const when = <T>(
    part: BenchmarkName,
    measured: () => Promise<T> | T,
  ): Promise<T> | T | undefined => options.parts.includes(part) ? measured() : undefined;
  return {
    core: await when("core", async () => ({ ...core, ...await measureCore(core) })),
    slow: await when("slow", async () => slowReport(slow, await measureSlow(slow))),
    edge: await when("edge", async () => edgeReport(edge, await measureEdge(edge))),
    worker: await when(
      "worker",
      async () =>
        workerReport(
          worker,
          await measureWorker(worker),
          await measureDistantStarts(worker.distantRounds),
        ),
    ),
    cpu: await when("cpu", () => measureCpu(efforts.cpu)),
    snapshot: await when("snapshot", () => measureSnapshot(efforts.snapshot)),
    startup: await when("startup", () => measureStartup(efforts.startup)),
    workloads: await when("workloads", () => measureWorkloads(efforts.workloads, options)),
    features: await when("features", () => measureFeatures(efforts.features, options)),
    roundTrips: await when("round-trips", () => measureRoundTrips(efforts.roundTrips)),
    dropIn: await when("drop-in", () => measureDropIn(efforts.dropIn)),
    restart: await when("restart", () => measureRestart(efforts.restart)),
    failover: await when(
      "failover",
      async () => failoverReport(failover, await measureFailover(failover)),
    ),
    streams: await when("streams", () => measureStreams(efforts.streams, options)),
  };
}

const command = parse(process.argv.slice(2));
switch (command.kind) {
  case "help":
    console.log(HELP);
    break;
  case "wrong":
    console.error(`${command.message}\n\n${HELP}`);
    process.exitCode = 2;
    break;
  case "run":
    process.exitCode = await main(command.options);
    setTimeout(() => process.exit(), LINGER_MS).unref();
    break;
  default:
    command satisfies never;
}
