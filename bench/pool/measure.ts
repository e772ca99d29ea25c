/**
 * The `pool` benchmark: 1,000 concurrent callers on 10 connections.
 *
 * @module
 */

import { type Cluster, startCluster } from "../../test/support/cluster/mod.ts";
import { fillAccounts } from "../accounts.ts";
import { runInChild } from "../child/run-in-child.ts";
import { type Figure, figureBeside, figureOf, firstErrorOf } from "../figure.ts";
import { instant } from "../instant.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";
import { POOL_CLIENTS } from "./contestants.ts";
import type { PoolSample } from "./turn.ts";

/** The number of concurrent callers. */
export const POOL_CALLERS = 1_000;
/** Every contestant's pool size. */
export const POOL_CONNECTIONS = 10;

/** The size of a run of this benchmark. */
export interface PoolEffort {
  readonly rounds: number;
  /** Duration of the unmeasured warm-up, which opens connections, prepares statements and compiles code. */
  readonly warmUpMs: number;
  readonly turnMs: number;
}

/** A turn's sample plus the server's connection count. */
export interface CountedPoolSample extends PoolSample {
  /** The client's connections in `pg_stat_activity` under full load. */
  readonly connections: number;
}

/** One pool's figures. */
export interface PoolResult {
  readonly name: string;
  readonly perSecond: Figure;
  readonly p50Ms: Figure;
  readonly p99Ms: Figure;
  readonly maxMs: Figure;
  readonly cpuMicros: Figure;
  readonly heapMb: Figure;
  readonly rssMb: Figure;
  readonly connections: Figure;
  readonly failed: Figure;
  readonly unanswered: Figure;
  readonly firstError?: string;
}

/** The results of this benchmark. */
export interface PoolResults {
  readonly pools: readonly PoolResult[];
  /** holdfast's rate divided by each other pool's rate in the same round. */
  readonly ofEach: readonly { readonly name: string; readonly ratio: Figure }[];
}

/** The legend that is included in the report. */
export const POOL_LEGEND: Readonly<Record<string, string>> = {
  perSecond: "completed queries per second, over all callers in a closed loop",
  p50Ms: "of the time from a caller's call to its answer, waiting for a connection included",
  maxMs: "the longest that any caller waited",
  heapMb: "reachable bytes (after a forced collection) under load, minus those when idle",
  rssMb: "peak resident memory under load, minus that before the load",
  connections: "as the server counted them while all callers waited",
  failed: "calls of a round that ended with an error; such a caller pauses for 10 ms",
  unanswered: "calls without an answer 10 s after the round",
};

/** Added to a turn's timeout for the start of the process and the grace periods of calls that hang. */
const SPARE_MS = 40_000;
const MB = 1024 * 1024;

/** Starts a server and measures the pools in interleaved rounds. Each turn runs in a new process. */
export async function measurePool(effort: PoolEffort): Promise<PoolResults> {
  await using cluster = await startCluster({ replicas: 0 });
  await fillAccounts(cluster.primary);
  const names = [...POOL_CLIENTS.keys()];
  const contestants = names.map((name) => contestantOf(cluster, name, effort));
  return summarise(await interleave(contestants, effort.rounds), names);
}

/** Reduces the samples to medians and ranges, and compares the first of `names` with each of the others. */
export function summarise(tally: Tally<CountedPoolSample>, names: readonly string[]): PoolResults {
  const [own = "", ...others] = names;
  return {
    pools: names.map((name) => {
      const of = (read: (sample: CountedPoolSample) => number): Figure =>
        figureOf(tally, name, read);
      return {
        name,
        perSecond: of(({ perSecond }) => perSecond),
        p50Ms: of(({ p50Ms }) => p50Ms),
        p99Ms: of(({ p99Ms }) => p99Ms),
        maxMs: of(({ maxMs }) => maxMs),
        cpuMicros: of(({ cpuMicros }) => cpuMicros),
        heapMb: of(({ heapBytes }) => heapBytes / MB),
        rssMb: of(({ rssBytes }) => rssBytes / MB),
        connections: of(({ connections }) => connections),
        failed: of(({ failed }) => failed),
        unanswered: of(({ unanswered }) => unanswered),
        ...firstErrorOf(tally, name),
      };
    }),
    ofEach: others.map((name) => ({
      name,
      ratio: figureBeside(
        tally,
        own,
        [name],
        (mine, [theirs]) => theirs === undefined ? Number.NaN : mine.perSecond / theirs.perSecond,
      ),
    })),
  };
}

function contestantOf(
  { primary }: Cluster,
  name: string,
  { warmUpMs, turnMs }: PoolEffort,
): Contestant<CountedPoolSample> {
  return {
    name,
    measure: async () => {
      let connections = 0;
      const sample = await runInChild<PoolSample>({
        part: "pool",
        name,
        url: primary.url(),
        connections: POOL_CONNECTIONS,
        callers: POOL_CALLERS,
        warmUpMs,
        turnMs,
      }, {
        deadlineMs: warmUpMs + turnMs + SPARE_MS,
        reached: async () => {
          const [row] = await primary.query<{ n: number }>(
            `select count(*)::int as n from pg_stat_activity
              where backend_type = 'client backend' and application_name <> 'holdfast-admin'`,
          );
          connections = row?.n ?? 0;
          return instant();
        },
      });
      return { ...sample, connections };
    },
  };
}
