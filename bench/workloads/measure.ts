/**
 * The `workloads` benchmark: typical application queries through holdfast and through the fastest other drivers.
 *
 * @module
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../scripts/step.ts";
import type { Cluster } from "../../test/support/cluster/mod.ts";
import { poolerVersion } from "../../test/support/cluster/pooler.ts";
import type { BenchFilters } from "../args.ts";
import { type ContestantProcess, startContestant } from "../child/contestant-process.ts";
import { interleaveEach, type Tally } from "../rounds.ts";
import { type CompiledProgram, compileProgram } from "./compile.ts";
import { type DriverSettings, HOLDFAST, PIPELINED_WRITES } from "./drivers.ts";
import { inEnvironment } from "./environment.ts";
import { type Section, SECTIONS } from "./sections.ts";
import { summarise, type WorkloadResult } from "./summarise.ts";
import type { WorkloadSample, WorkloadSetup, WorkloadTurn } from "./turn.ts";
import { startInWorkerd } from "./workerd.ts";
import { entryOf, REQUESTS, WORKLOADS } from "./workloads.ts";

/** The size of a run of this benchmark. */
export interface WorkloadsEffort {
  readonly rounds: number;
  /** The share of each workload's warm-up that is run. */
  readonly warmUpRatio: number;
  readonly turnMs: number;
  /** How long a new process runs a workload before its peak memory is read. */
  readonly memoryMs: number;
}

/** One section's figures. */
export interface SectionResult extends Pick<Section, "id" | "title" | "metrics"> {
  readonly results: readonly WorkloadResult[];
  /** The reason why the section has no results, such as a missing PgBouncer. */
  readonly error?: string;
}

/** This benchmark's section of the JSON output. */
export interface WorkloadsReport extends WorkloadsEffort {
  readonly versions: Readonly<Record<string, string>>;
  readonly sections: readonly SectionResult[];
}

type WorkloadProcess = ContestantProcess<WorkloadTurn, WorkloadSample>;

const PACKAGES: Readonly<Record<string, string>> = {
  "postgres.js": "postgres-4",
  pg: "pg",
  Drizzle: "drizzle-orm-1",
  Kysely: "kysely",
  Deno: "deno",
  Bun: "bun",
  workerd: "workerd",
};

/** Lengthens the turns under overload and in workerd, where a normal turn completes too few operations. */
const SLOW_FACTOR = 2;
/** Some rivals hang behind PgBouncer 1.18, and the usual timeout would add minutes to a run. */
const POOLER_TURN_TIMEOUT_MS = 6_000;

/** Measures each selected section on a server of its own. */
export async function measureWorkloads(
  effort: WorkloadsEffort,
  selection: BenchFilters,
): Promise<WorkloadsReport> {
  using program = await compileProgram(selection.commit);
  const versions = Object.fromEntries(
    Object.entries(PACKAGES).map(([name, folder]) => [name, installedVersion(folder)]),
  );
  if (selection.commit !== undefined) versions[HOLDFAST] = selection.commit;
  const sections: SectionResult[] = [];
  for (const section of selectedSections(selection)) {
    const { id, title, metrics, environment } = section;
    try {
      const results = await inEnvironment(environment, async (cluster, newTarget) => {
        const [shown] = await cluster.primary.query("show server_version");
        versions["PostgreSQL"] = String(shown?.["server_version"]);
        if (environment === "pgbouncer") versions["PgBouncer"] = poolerVersion() ?? "";
        return await measureSection(
          section,
          effort,
          cluster,
          async (name) => start(section, program, name, await newTarget()),
        );
      });
      sections.push({ id, title, metrics, results });
    } catch (error) {
      sections.push({ id, title, metrics, results: [], error: String(error) });
    }
  }
  return { ...effort, versions, sections };
}

function selectedSections({ sections, runtimes, workloads }: BenchFilters): readonly Section[] {
  const allows = (filter: readonly string[] | undefined, name: string): boolean =>
    filter?.includes(name) ?? true;
  return SECTIONS.filter(({ id, runtime }) => allows(sections, id) && allows(runtimes, runtime))
    .map((each) => ({ ...each, workloads: each.workloads.filter((one) => allows(workloads, one)) }))
    .filter((each) => each.workloads.length > 0);
}

function installedVersion(folder: string): string {
  const text = readFileSync(join(ROOT, "node_modules", folder, "package.json"), "utf8");
  return (JSON.parse(text) as { version: string }).version;
}

async function start(
  { runtime, environment, builder, metrics }: Section,
  program: CompiledProgram,
  name: string,
  target: DriverSettings,
): Promise<WorkloadProcess> {
  const setup: WorkloadSetup = {
    name,
    target,
    builder,
    measuresMemory: metrics.includes("peakMb"),
  };
  return runtime === "workerd" ? await startInWorkerd(program.worker, setup) : startContestant(
    runtime,
    program.path,
    setup,
    environment === "pgbouncer" ? POOLER_TURN_TIMEOUT_MS : undefined,
  );
}

/** Runs a section's workloads. As in an application, one process serves them all, unless one needs its own or peak memory is measured. */
async function measureSection(
  section: Section,
  effort: WorkloadsEffort,
  { primary }: Cluster,
  open: (name: string) => Promise<WorkloadProcess>,
): Promise<readonly WorkloadResult[]> {
  const shared = new Map<string, WorkloadProcess>();
  const own = new Map<string, WorkloadProcess>();
  const results: WorkloadResult[] = [];
  try {
    for (const workload of section.workloads) {
      const isAlone = section.metrics.includes("peakMb") || WORKLOADS[workload]?.isAlone === true;
      const running = isAlone ? own : shared;
      for (const name of namesIn(section, workload)) {
        if (!running.has(name)) running.set(name, await open(name));
      }
      const contestants = namesIn(section, workload).flatMap((name) => running.get(name) ?? []);
      const tally = await runRounds(section, effort, workload, contestants);
      results.push(summarise(section, workload, tally));
      for (const [name, { ok }] of tally) {
        if (ok && !isAlone) continue;
        await running.get(name)?.stop();
        running.delete(name);
      }
      await primary.query("truncate visits");
    }
    return results;
  } finally {
    await Promise.all([...shared.values(), ...own.values()].map((each) => each.stop()));
  }
}

function namesIn({ builder, rivals }: Section, workload: string): readonly string[] {
  return [
    HOLDFAST,
    ...WORKLOADS[workload]?.hasSingleWrites ? [PIPELINED_WRITES] : [],
    ...builder === undefined ? [] : ["holdfast/pg"],
    ...rivals,
  ];
}

async function runRounds(
  { metrics, runtime, environment }: Section,
  { rounds, warmUpRatio, turnMs, memoryMs }: WorkloadsEffort,
  workload: string,
  contestants: readonly WorkloadProcess[],
): Promise<Tally<WorkloadSample>> {
  const factor = runtime === "workerd" || environment === "overload" ? SLOW_FACTOR : 1;
  const take = (each: WorkloadProcess, ms: number): Promise<WorkloadSample> =>
    each.take({ workload, turnMs: factor * ms });
  if (metrics.every((metric) => metric === "peakMb")) {
    return await interleaveEach(contestants, 1, (each) => take(each, memoryMs));
  }
  const warmUp = warmUpRatio *
    entryOf(runtime === "workerd" ? REQUESTS : WORKLOADS, workload).warmUp;
  // Warm-up errors are ignored: the contestant fails again in the measured rounds, which report the error.
  await interleaveEach(contestants, 1, async (each) => {
    for (let done = 0; done < warmUp;) done += (await take(each, turnMs)).answers;
  });
  return await interleaveEach(contestants, rounds, (each) => take(each, turnMs));
}
