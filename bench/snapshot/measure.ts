/**
 * The `snapshot` benchmark: the CPU time of a Worker's cold start, with and without workerd's start-up snapshots.
 *
 * @module
 */

import { startCluster } from "../../test/support/cluster/mod.ts";
import { type Figure, figureBeside, figureOf, mean } from "../figure.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";
import { bundleProgram } from "../worker/bundle-program.ts";
import { CREATE_TABLE } from "../worker/requests.ts";
import { serveCopies } from "./first-requests.ts";
import { createProject, type ProjectOptions } from "./project.ts";
import { measureStartUp } from "./start-up.ts";

/** The size of a run of this benchmark. */
export interface SnapshotEffort {
  readonly rounds: number;
}

/** The CPU times of one cold start. */
export interface ColdStartSample {
  /** Until the Worker has answered a request that does not use the driver. */
  readonly startUpMs: number;
  readonly firstReadMs: number;
}

/** One row of the table. */
export interface ColdStartResult {
  readonly driver: string;
  readonly usesSnapshot: boolean;
  readonly startUpMs: Figure;
  readonly firstReadMs: Figure;
  readonly sumMs: Figure;
  /** The sum divided by that of postgres.js 4, with the same setting and in the same round. */
  readonly ratio: Figure;
}

export const BASELINE = "postgres.js 4";

/** Each Worker's file in `bench/worker/programs/`, in the order of the report. */
const FILES: Readonly<Record<string, string>> = {
  holdfast: "holdfast",
  [BASELINE]: "postgres-js-4",
  pg: "pg",
};
const SNAPSHOT_SETTINGS = [false, true];

export function contestantName(driver: string, usesSnapshot: boolean): string {
  return `${driver}, ${usesSnapshot ? "with" : "without"} a snapshot`;
}

/** Starts a server and a workerd for each contestant, and measures cold starts in interleaved rounds. */
export async function measureSnapshot(
  { rounds }: SnapshotEffort,
): Promise<readonly ColdStartResult[]> {
  await using cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
  await cluster.primary.query(CREATE_TABLE);
  const databaseUrl = cluster.primary.url();
  await using stack = new AsyncDisposableStack();
  const contestants: Contestant<ColdStartSample>[] = [];
  for (const [driver, file] of Object.entries(FILES)) {
    const bundle = await bundleProgram(file);
    for (const usesSnapshot of SNAPSHOT_SETTINGS) {
      contestants.push({
        name: contestantName(driver, usesSnapshot),
        measure: await prepare({ bundle, databaseUrl, usesSnapshot }, rounds, stack),
      });
    }
  }
  return summarise(await interleave(contestants, rounds));
}

/** Starts and warms a contestant's workerd, and returns the function that takes a sample. */
async function prepare(
  options: ProjectOptions,
  rounds: number,
  stack: AsyncDisposableStack,
): Promise<() => Promise<ColdStartSample>> {
  const project = stack.use(createProject(options));
  const config = project.writeConfig(1);
  // The extra copy pays for what workerd does once in a process.
  const copies = stack.use(serveCopies(project, rounds + 1));
  // A contestant that fails here fails again in the measured rounds, which report the error.
  await copies.measureNext().catch(() => {});
  return async () => {
    const phasesMs = await measureStartUp(config);
    const { emptyMs, readMs } = await copies.measureNext();
    return { startUpMs: phasesMs + emptyMs, firstReadMs: readMs };
  };
}

function sumOf({ startUpMs, firstReadMs }: ColdStartSample): number {
  return startUpMs + firstReadMs;
}

/** The figures of each driver, first without snapshots and then with them. */
export function summarise(tally: Tally<ColdStartSample>): readonly ColdStartResult[] {
  return SNAPSHOT_SETTINGS.flatMap((usesSnapshot) =>
    Object.keys(FILES).map((driver) => {
      const name = contestantName(driver, usesSnapshot);
      return {
        driver,
        usesSnapshot,
        startUpMs: figureOf(tally, name, ({ startUpMs }) => startUpMs),
        firstReadMs: figureOf(tally, name, ({ firstReadMs }) => firstReadMs),
        sumMs: figureOf(tally, name, sumOf),
        ratio: figureBeside(
          tally,
          name,
          [contestantName(BASELINE, usesSnapshot)],
          (own, others) => sumOf(own) / mean(others.map(sumOf)),
        ),
      };
    })
  );
}
