/**
 * Combines the reports of all benchmarks into text or JSON output.
 *
 * @module
 */

import { CORE_AIM_MICROS, type CoreEffort, type CoreResult } from "./core/measure.ts";
import type { CpuReport } from "./cpu/measure.ts";
import { cpuFigures, cpuLines } from "./cpu/report.ts";
import type { DropInResult } from "./drop-in/measure.ts";
import { dropInFigures, dropInLines } from "./drop-in/report.ts";
import { edgeFigures, edgeLines, type EdgeReport } from "./edge/report.ts";
import { failoverFigures, failoverLines, type FailoverReport } from "./failover/report.ts";
import { featuresFigures, featuresLines } from "./features/report.ts";
import type { FeatureResult } from "./features/summarise.ts";
import { isMeasured } from "./figure.ts";
import type { RestartReport } from "./restart/measure.ts";
import { restartFigures, restartLines } from "./restart/report.ts";
import type { CaseResult } from "./round-trips/measure.ts";
import { roundTripsFigures, roundTripsLines } from "./round-trips/report.ts";
import { slowFigures, slowLines, type SlowReport } from "./slow/report.ts";
import type { ColdStartResult } from "./snapshot/measure.ts";
import { snapshotFigures, snapshotLines } from "./snapshot/report.ts";
import type { StartupReport } from "./startup/measure.ts";
import { startupLines } from "./startup/report.ts";
import type { StreamsReport } from "./streams/measure.ts";
import { streamsFigures, streamsLines } from "./streams/report.ts";
import { brief, NAME_WIDTH, show, verdict } from "./text.ts";
import { workerFigures, workerLines, type WorkerReport } from "./worker/report.ts";
import type { WorkloadsReport } from "./workloads/measure.ts";
import { workloadsFigures, workloadsLines } from "./workloads/report.ts";

/** The machine that ran the benchmarks. Results from different machines are not comparable. */
export interface BenchMachine {
  readonly node: string;
  readonly processor: string;
  readonly cores: number;
  /** The load average over a minute, before the first round and after the last. */
  readonly loadBefore: number;
  readonly loadAfter: number;
}

/** The report of each benchmark that was selected. */
export interface BenchReports {
  readonly core?: (CoreResult & CoreEffort) | undefined;
  readonly slow?: SlowReport | undefined;
  readonly edge?: EdgeReport | undefined;
  readonly worker?: WorkerReport | undefined;
  readonly cpu?: CpuReport | undefined;
  readonly snapshot?: readonly ColdStartResult[] | undefined;
  readonly startup?: StartupReport | undefined;
  readonly workloads?: WorkloadsReport | undefined;
  readonly features?: readonly FeatureResult[] | undefined;
  readonly roundTrips?: readonly CaseResult[] | undefined;
  readonly dropIn?: readonly DropInResult[] | undefined;
  readonly restart?: RestartReport | undefined;
  readonly failover?: FailoverReport | undefined;
  readonly streams?: StreamsReport | undefined;
}

/** The complete output of a run: the reports and the machine. */
export interface BenchResult extends BenchReports {
  readonly place: BenchMachine;
  readonly core?: (CoreResult & CoreEffort & { readonly aimMicros: number }) | undefined;
}

/** Adds the machine's description and the target of the `core` benchmark to the reports. */
export function benchResult(place: BenchMachine, parts: BenchReports): BenchResult {
  const { core, ...others } = parts;
  return {
    place,
    ...(core === undefined ? {} : { core: { aimMicros: CORE_AIM_MICROS, ...core } }),
    ...others,
  };
}

/** Whether every required figure was measured. */
export function isComplete(result: BenchResult): boolean {
  const { core, slow, edge, worker, cpu, startup, workloads, restart, failover, streams } = result;
  const { snapshot, features, roundTrips, dropIn } = result;
  const figures = [
    ...(core === undefined
      ? []
      : [core.baseMicros, ...core.wrappers.flatMap((w) => [w.addedMicros, w.addedCpuMicros])]),
    ...(slow === undefined ? [] : slowFigures(slow)),
    ...(edge === undefined ? [] : edgeFigures(edge)),
    ...(worker === undefined ? [] : workerFigures(worker)),
    ...(cpu === undefined ? [] : cpuFigures(cpu)),
    ...(snapshot === undefined ? [] : snapshotFigures(snapshot)),
    ...(startup === undefined ? [] : startup.starts.map(({ firstRowMs }) => firstRowMs)),
    ...(workloads === undefined ? [] : workloadsFigures(workloads)),
    ...(features === undefined ? [] : featuresFigures(features)),
    ...(roundTrips === undefined ? [] : roundTripsFigures(roundTrips)),
    ...(dropIn === undefined ? [] : dropInFigures(dropIn)),
    ...(restart === undefined ? [] : restartFigures(restart)),
    ...(failover === undefined ? [] : failoverFigures(failover)),
    ...(streams === undefined ? [] : streamsFigures(streams)),
  ];
  return figures.every(isMeasured);
}

/** The result as lines of text. */
export function reportLines(result: BenchResult): readonly string[] {
  const { place, core, slow, edge, worker, cpu, startup, workloads, restart, failover, streams } =
    result;
  const { snapshot, features, roundTrips, dropIn } = result;
  const load = `${place.loadBefore.toFixed(2)} → ${place.loadAfter.toFixed(2)}`;
  return [
    `Node ${place.node}, ${place.cores} × ${place.processor}, load ${load}`,
    ...(core === undefined ? [] : coreLines(core)),
    ...(slow === undefined ? [] : slowLines(slow)),
    ...(edge === undefined ? [] : edgeLines(edge)),
    ...(worker === undefined ? [] : workerLines(worker)),
    ...(cpu === undefined ? [] : cpuLines(cpu)),
    ...(snapshot === undefined ? [] : snapshotLines(snapshot)),
    ...(startup === undefined ? [] : startupLines(startup)),
    ...(workloads === undefined ? [] : workloadsLines(workloads)),
    ...(features === undefined ? [] : featuresLines(features)),
    ...(roundTrips === undefined ? [] : roundTripsLines(roundTrips)),
    ...(dropIn === undefined ? [] : dropInLines(dropIn)),
    ...(restart === undefined ? [] : restartLines(restart)),
    ...(failover === undefined ? [] : failoverLines(failover)),
    ...(streams === undefined ? [] : streamsLines(streams)),
  ];
}

function coreLines(core: NonNullable<BenchResult["core"]>): readonly string[] {
  const { rounds, calls, aimMicros, baseMicros, wrappers } = core;
  return [
    "",
    `Added per query over a no-op, µs: median [min … max] of ${rounds} rounds × ${calls} calls`,
    ...wrappers.map(({ name, addedMicros, addedCpuMicros, consistsOf }) =>
      `  ${name.padEnd(NAME_WIDTH)} ${show(addedMicros, 2)}  ${
        brief(addedCpuMicros, 2, "µs CPU")
      }  ${consistsOf}`
    ),
    `  ${"(the no-op itself)".padEnd(NAME_WIDTH)} ${show(baseMicros, 2)}`,
    `  aim: holdfast at most ${aimMicros} µs: ${
      verdict(wrappers[0]?.addedMicros, (micros) => micros <= aimMicros)
    }`,
  ];
}
