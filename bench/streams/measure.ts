/**
 * The `streams` benchmark: the rates of streaming and COPY compared with other drivers, and holdfast's memory and time
 * for ten times as many rows.
 *
 * @module
 */

import { execFile } from "node:child_process";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { build } from "esbuild";
import { ROOT } from "../../scripts/step.ts";
import { type ClusterNode, startCluster } from "../../test/support/cluster/mod.ts";
import type { BenchFilters } from "../args.ts";
import { type Figure, figureBeside, figureOf, isMeasured } from "../figure.ts";
import { interleaveEach } from "../rounds.ts";
import { commandOf, type Runtime } from "../runtimes.ts";
import type { DriverName } from "./drivers.ts";

/** The size of a run. `rows` must be a multiple of 1,000, and at least 10,000. */
export interface StreamsEffort {
  readonly rounds: number;
  readonly rows: number;
}

/** The parameters of one turn, passed to the child process. */
export interface StreamsJob {
  readonly driver: DriverName;
  readonly url: string;
  readonly task: "stream" | "copy out" | "copy in" | "copy rows in";
  readonly rows: number;
  readonly warmUpRows: number;
  readonly isSlow: boolean;
}

/** The measurements of one turn. `peakMb` is the peak resident memory of the whole process. */
export interface StreamsSample {
  readonly ms: number;
  readonly peakMb: number;
}

/** The results of one task on one runtime. */
export interface TaskResult extends Pick<StreamsJob, "task"> {
  readonly runtime: Runtime;
  /** Per driver: `rate` in thousands of rows per second, and `ratio`, holdfast's rate divided by the driver's. */
  readonly rates: readonly {
    readonly name: string;
    readonly rate: Figure;
    readonly ratio: Figure;
    readonly peakMb: Figure;
  }[];
  /** The factor by which holdfast's time grows for `SCALE` times as many rows. */
  readonly growth: Figure;
  readonly memory: readonly { readonly name: string; readonly peakMb: Figure }[];
}

/** This benchmark's section of the JSON output. */
export interface StreamsReport extends StreamsEffort {
  readonly largeRows: number;
  readonly tasks: readonly TaskResult[];
}

const SCALE = 10;
const WARM_UP_ROWS = 100_000;
const TASKS = ["stream", "copy out", "copy in", "copy rows in"] as const;
const DRIVERS: readonly DriverName[] = ["holdfast", "postgres.js 4", "pg", "holdfast/pg"];
const TURN_LIMIT_MS = 120_000;
const BUILT = join(ROOT, ".tmp", `bench-streams-${process.pid}`);

/** Measures every task on the selected runtimes, by default only on Node. */
export async function measureStreams(
  effort: StreamsEffort,
  { runtimes = ["Node"] }: BenchFilters,
): Promise<StreamsReport> {
  const largeRows = SCALE * effort.rows;
  await using cluster = await startCluster({ replicas: 0 });
  await cluster.primary.migrate(`create unlogged table source (id int, name text, score float8);
    create unlogged table target (like source) with (autovacuum_enabled = off)`);
  for (let from = 0; from < largeRows; from += effort.rows) {
    await cluster.primary.query(
      `insert into source select id, 'the customer with the number ' || id, id / 4::float8
      from generate_series(${from + 1}, ${from + effort.rows}) id`,
    );
  }
  await cluster.primary.query("vacuum analyze source");
  // Compile to JavaScript first, or the runtime's TypeScript compiler would count towards holdfast's memory.
  await build({
    entryPoints: [join(import.meta.dirname, "program.ts")],
    outdir: BUILT,
    bundle: true,
    splitting: true,
    format: "esm",
    platform: "node",
    packages: "external",
  });
  const tasks: TaskResult[] = [];
  try {
    for (const runtime of runtimes) {
      for (const task of TASKS) {
        tasks.push(await measureTask(cluster.primary, effort, runtime, task));
      }
    }
  } finally {
    await rm(BUILT, { recursive: true });
  }
  return { ...effort, largeRows, tasks };
}

async function measureTask(
  server: ClusterNode,
  { rounds, rows }: StreamsEffort,
  runtime: Runtime,
  task: StreamsJob["task"],
): Promise<TaskResult> {
  const isIn = task.endsWith(" in");
  const [command, args] = commandOf(runtime);
  const turn = async (driver: DriverName, rows: number, isSlow = false): Promise<StreamsSample> => {
    const job: StreamsJob = {
      driver,
      url: server.url(),
      task,
      rows,
      warmUpRows: WARM_UP_ROWS,
      isSlow,
    };
    await server.query("truncate target");
    const all = [...args, join(BUILT, "program.js"), JSON.stringify(job)];
    const { stdout } = await promisify(execFile)(command, all, { timeout: TURN_LIMIT_MS });
    const count = Number((await server.query("select count(*) from target"))[0]?.["count"]) -
      WARM_UP_ROWS;
    if (isIn && count !== rows) throw new Error(`${count} of ${rows} rows were copied`);
    return JSON.parse(stdout) as StreamsSample;
  };
  const small = await interleaveEach(
    DRIVERS.map((name) => ({ name })),
    rounds,
    ({ name }) => turn(name, rows),
  );
  const paces = [{ name: "at full speed", isSlow: false }, {
    name: "with a slow consumer",
    isSlow: true,
  }]
    .slice(0, isIn ? 1 : 2);
  const large = await interleaveEach(
    paces,
    1,
    ({ isSlow }) => turn("holdfast", SCALE * rows, isSlow),
  );
  const usual = figureOf(small, "holdfast", ({ ms }) => ms);
  return {
    runtime,
    task,
    rates: DRIVERS.map((name) => ({
      name,
      rate: figureOf(small, name, ({ ms }) => rows / ms),
      ratio: figureBeside(small, name, ["holdfast"], ({ ms }, [own]) => ms / (own?.ms ?? NaN)),
      peakMb: figureOf(small, name, ({ peakMb }) => peakMb),
    })),
    growth: isMeasured(usual)
      ? figureOf(large, "at full speed", ({ ms }) => ms / usual.median)
      : usual,
    memory: paces.map(({ name }) => ({
      name,
      peakMb: figureOf(large, name, ({ peakMb }) => peakMb),
    })),
  };
}
