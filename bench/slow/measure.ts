/**
 * The `slow` benchmark: read latency over three replicas, one of which responds late.
 *
 * @module
 */

import {
  type Cluster,
  startCluster,
  startProxy,
  type TcpProxy,
} from "../../test/support/cluster/mod.ts";
import { fillAccounts } from "../accounts.ts";
import type { ClusterServer } from "../child/turn.ts";
import { runInChild } from "../child/run-in-child.ts";
import { type Figure, figureBeside, figureOf, firstErrorOf } from "../figure.ts";
import { instant } from "../instant.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";
import { type ReaderKind, SLOW_READERS } from "./contestants.ts";
import { SLOW_GRACE_MS, type SlowSample } from "./turn.ts";

/** The delay added to the slow replica's responses. */
export const SLOWED_BY_MS = 50;
/** Reads per second. Far below the machine's capacity, so that only the slow replica adds latency. */
export const SLOW_PER_SECOND = 400;

const REPLICAS = 3;
/** Added to a turn's timeout for the start and exit of the child process. */
const SPARE_MS = 20_000;

/** The size of a run of this benchmark. */
export interface SlowEffort {
  readonly rounds: number;
  /** Duration of the warm-up, which is not measured. */
  readonly warmUpMs: number;
  readonly fastMs: number;
  readonly slowMs: number;
}

/** One reader's figures. */
export interface SlowResult {
  readonly name: string;
  readonly consistsOf: string;
  readonly p50Ms: Figure;
  readonly p99Ms: Figure;
  readonly meanMs: Figure;
  readonly slowShare: Figure;
  /** The mean latency divided by that of plain round robin in the same round. */
  readonly meanOfPlain: Figure;
  readonly beforeP50Ms: Figure;
  readonly beforeP99Ms: Figure;
  readonly failed: Figure;
  readonly firstError?: string;
}

/** The legend that is included in the report. */
export const SLOW_LEGEND: Readonly<Record<string, string>> = {
  p50Ms: "median time from the call to the result while one replica was slow",
  meanMs: "the mean of the same times",
  meanOfPlain: "the mean over that of plain round robin in the same round",
  slowShare: "share of the answers that came from the slow replica",
  beforeP50Ms: "the same time while all replicas were fast",
  failed: "reads of a round that ended with an error or had no answer in the end",
};

/**
 * Starts a cluster with a proxy in front of every server and measures the readers in interleaved rounds. Each turn runs
 * in a new process, and each round slows a different replica.
 */
export async function measureSlow(effort: SlowEffort): Promise<readonly SlowResult[]> {
  await using cluster = await startCluster({ replicas: REPLICAS });
  await fillAccounts(cluster.primary);
  await cluster.waitCaughtUp();
  const proxies: TcpProxy[] = [];
  try {
    for (const { port } of cluster.nodes) proxies.push(await startProxy(port));
    const contestants = SLOW_READERS.map((kind) => contestantOf(kind, cluster, proxies, effort));
    return summarise(await interleave(contestants, effort.rounds), SLOW_READERS);
  } finally {
    for (const proxy of proxies) await proxy.close();
  }
}

/** Reduces the samples to medians and ranges. The first reader is the baseline. */
export function summarise(
  tally: Tally<SlowSample>,
  readers: readonly Pick<ReaderKind, "name" | "consistsOf">[],
): readonly SlowResult[] {
  const plain = readers[0]?.name ?? "";
  return readers.map(({ name, consistsOf }) => {
    const of = (read: (sample: SlowSample) => number): Figure => figureOf(tally, name, read);
    return {
      name,
      consistsOf,
      p50Ms: of(({ p50Ms }) => p50Ms),
      p99Ms: of(({ p99Ms }) => p99Ms),
      meanMs: of(({ meanMs }) => meanMs),
      slowShare: of(({ slowShare }) => slowShare),
      meanOfPlain: figureBeside(
        tally,
        name,
        [plain],
        (own, [other]) => other === undefined ? Number.NaN : own.meanMs / other.meanMs,
      ),
      beforeP50Ms: of(({ before }) => before.p50Ms),
      beforeP99Ms: of(({ before }) => before.p99Ms),
      failed: of(({ failed }) => failed),
      ...firstErrorOf(tally, name),
    };
  });
}

function contestantOf(
  { name }: ReaderKind,
  cluster: Cluster,
  proxies: readonly TcpProxy[],
  { warmUpMs, fastMs, slowMs }: SlowEffort,
): Contestant<SlowSample> {
  const targets = cluster.nodes.map((node, index): ClusterServer => ({
    id: node.name,
    url: proxies[index]?.via(node.url()) ?? "",
    role: node === cluster.primary ? "primary" : "replica",
  }));
  let turn = 0;
  return {
    name,
    measure: async () => {
      // Index 0 is the primary.
      const chosen = 1 + turn++ % REPLICAS;
      const proxy = proxies[chosen];
      const slowed = targets[chosen]?.id ?? "";
      try {
        return await runInChild<SlowSample>({
          part: "slow",
          name,
          targets,
          slowed,
          perSecond: SLOW_PER_SECOND,
          warmUpMs,
          fastMs,
          slowMs,
        }, {
          deadlineMs: warmUpMs + fastMs + slowMs + SLOW_GRACE_MS + SPARE_MS,
          onWarm: async () => {
            await proxy?.behave({ kind: "delay", ms: SLOWED_BY_MS });
            return instant();
          },
        });
      } finally {
        await proxy?.behave({ kind: "pass" });
      }
    },
  };
}
