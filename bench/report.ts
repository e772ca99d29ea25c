/**
 * Combines the reports of all benchmarks into text or JSON output.
 *
 * @module
 */

import { awayFigures, awayLines, type AwayReport } from "./away/report.ts";
import { CORE_AIM_MICROS, type CoreEffort, type CoreResult } from "./core.ts";
import { edgeFigures, edgeLines, type EdgeReport } from "./edge/report.ts";
import { failoverFigures, failoverLines, type FailoverReport } from "./failover/report.ts";
import { isMeasured } from "./figure.ts";
import { fleetFigures, fleetLines, type FleetReport } from "./fleet/report.ts";
import { httpFigures, httpLines, type HttpReport } from "./http/report.ts";
import { poolFigures, poolLines, type PoolReport } from "./pool/report.ts";
import { requestsFigures, requestsLines, type RequestsReport } from "./requests/report.ts";
import type { RestartReport } from "./restart/measure.ts";
import { restartFigures, restartLines } from "./restart/report.ts";
import { sessionsFigures, sessionsLines, type SessionsReport } from "./sessions/report.ts";
import { slowFigures, slowLines, type SlowReport } from "./slow/report.ts";
import type { StartupReport } from "./startup/measure.ts";
import { startupLines } from "./startup/report.ts";
import type { StreamsReport } from "./streams/measure.ts";
import { streamsFigures, streamsLines } from "./streams/report.ts";
import { brief, NAME_WIDTH, show, verdict } from "./text.ts";
import { throughputFigures, throughputLines, type ThroughputReport } from "./throughput/report.ts";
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
  readonly throughput?: ThroughputReport | undefined;
  readonly slow?: SlowReport | undefined;
  readonly pool?: PoolReport | undefined;
  readonly away?: AwayReport | undefined;
  readonly fleet?: FleetReport | undefined;
  readonly edge?: EdgeReport | undefined;
  readonly worker?: WorkerReport | undefined;
  readonly startup?: StartupReport | undefined;
  readonly workloads?: WorkloadsReport | undefined;
  readonly restart?: RestartReport | undefined;
  readonly failover?: FailoverReport | undefined;
  readonly sessions?: SessionsReport | undefined;
  readonly requests?: RequestsReport | undefined;
  readonly streams?: StreamsReport | undefined;
  readonly http?: HttpReport | undefined;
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
  const { core, throughput, slow, pool, away, fleet, edge, worker, workloads, failover } = result;
  const { startup, restart, sessions, requests, streams, http } = result;
  const figures = [
    ...(core === undefined
      ? []
      : [core.baseMicros, ...core.wrappers.flatMap((w) => [w.addedMicros, w.addedCpuMicros])]),
    ...(throughput === undefined ? [] : throughputFigures(throughput)),
    ...(slow === undefined ? [] : slowFigures(slow)),
    ...(pool === undefined ? [] : poolFigures(pool)),
    ...(away === undefined ? [] : awayFigures(away)),
    ...(fleet === undefined ? [] : fleetFigures(fleet)),
    ...(edge === undefined ? [] : edgeFigures(edge)),
    ...(worker === undefined ? [] : workerFigures(worker)),
    ...(startup === undefined ? [] : startup.starts.map(({ firstRowMs }) => firstRowMs)),
    ...(workloads === undefined ? [] : workloadsFigures(workloads)),
    ...(restart === undefined ? [] : restartFigures(restart)),
    ...(failover === undefined ? [] : failoverFigures(failover)),
    ...(sessions === undefined ? [] : sessionsFigures(sessions)),
    ...(requests === undefined ? [] : requestsFigures(requests)),
    ...(streams === undefined ? [] : streamsFigures(streams)),
    ...(http === undefined ? [] : httpFigures(http)),
  ];
  return figures.every(isMeasured);
}

/** The result as lines of text. */
export function reportLines(result: BenchResult): readonly string[] {
  const {
    place,
    core,
    throughput,
    slow,
    pool,
    away,
    fleet,
    edge,
    worker,
    startup,
    workloads,
    restart,
    failover,
    sessions,
    requests,
    streams,
    http,
  } = result;
  const load = `${place.loadBefore.toFixed(2)} → ${place.loadAfter.toFixed(2)}`;
  return [
    `Node ${place.node}, ${place.cores} × ${place.processor}, load ${load}`,
    ...(core === undefined ? [] : coreLines(core)),
    ...(throughput === undefined ? [] : throughputLines(throughput)),
    ...(slow === undefined ? [] : slowLines(slow)),
    ...(pool === undefined ? [] : poolLines(pool)),
    ...(away === undefined ? [] : awayLines(away)),
    ...(fleet === undefined ? [] : fleetLines(fleet)),
    ...(edge === undefined ? [] : edgeLines(edge)),
    ...(worker === undefined ? [] : workerLines(worker)),
    ...(startup === undefined ? [] : startupLines(startup)),
    ...(workloads === undefined ? [] : workloadsLines(workloads)),
    ...(restart === undefined ? [] : restartLines(restart)),
    ...(failover === undefined ? [] : failoverLines(failover)),
    ...(sessions === undefined ? [] : sessionsLines(sessions)),
    ...(requests === undefined ? [] : requestsLines(requests)),
    ...(streams === undefined ? [] : streamsLines(streams)),
    ...(http === undefined ? [] : httpLines(http)),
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
