/**
 * The `away` benchmark: the time from a replica's failure until a client stops routing reads to that replica.
 *
 * @module
 */

import { type Cluster, type ClusterNode, startCluster } from "../../test/support/cluster/mod.ts";
import { fillAccounts } from "../accounts.ts";
import { runInChild } from "../child/run-in-child.ts";
import type { ClusterServer, ReaderKind } from "../contestants/readers.ts";
import { type Figure, figureOf, firstErrorOf } from "../figure.ts";
import { instant } from "../instant.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";
import { AWAY_READERS } from "./contestants.ts";
import { AFFECTED_MS, AWAY_GRACE_MS, type AwaySample } from "./turn.ts";

/** The signal that kills or freezes the replica. */
export type ReplicaFault = "SIGKILL" | "SIGSTOP";

/** Reads per second, over all endpoints. */
export const AWAY_PER_SECOND = 200;
/** A read routed to the failed replica this close to the end of `watchMs` means that the client never stopped. */
export const END_MARGIN_MS = 500;

const FAULTS: readonly ReplicaFault[] = ["SIGKILL", "SIGSTOP"];
/** Added to a turn's timeout for the start and exit of the child process. */
const SPARE_MS = 20_000;

/** The size of a run of this benchmark. */
export interface AwayEffort {
  readonly rounds: number;
  /** Duration of the warm-up, which is not measured. */
  readonly warmUpMs: number;
  /** Duration of the observation after the signal. */
  readonly watchMs: number;
}

/** One reader's figures under one fault. */
export interface AwayResult {
  readonly name: string;
  readonly consistsOf: string;
  /** Time from the signal to the last read routed to the replica. Absent if the client does not report its routing. */
  readonly lastWentMs?: Figure;
  readonly lastNoticedMs: Figure;
  readonly slowestMs: Figure;
  readonly retried: Figure;
  readonly failed: Figure;
  readonly unanswered: Figure;
  readonly crashes: Figure;
  readonly firstError?: string;
}

/** The results of all readers under one fault. */
export interface FaultResult {
  readonly fault: ReplicaFault;
  readonly readers: readonly AwayResult[];
}

/** The legend that is included in the report. */
export const AWAY_LEGEND: Readonly<Record<string, string>> = {
  lastWentMs:
    "from the signal until a read last went to the replica, sent or tried in vain; probes do not count; " +
    `within ${END_MARGIN_MS} ms of the watch's end: it never stopped`,
  lastNoticedMs: "from the signal until the last read was called that failed, had no answer or " +
    `took ${AFFECTED_MS} ms`,
  slowestMs: "the slowest read after the signal, or how long it had waited in the end",
  retried: "reads of a round that succeeded after a retry",
  failed: "reads of a round that ended with an error",
  unanswered: `reads without an answer ${AWAY_GRACE_MS} ms after the watch`,
  crashes: "uncaught exceptions: each would have ended the process",
};

/** Starts a cluster, and kills or freezes its first replica once per turn. Each turn runs in a new process. */
export async function measureAway(effort: AwayEffort): Promise<readonly FaultResult[]> {
  await using cluster = await startCluster({ replicas: 2 });
  await fillAccounts(cluster.primary);
  await cluster.waitCaughtUp();
  const results: FaultResult[] = [];
  for (const fault of FAULTS) {
    const contestants = AWAY_READERS.map((kind) => contestantOf(kind, cluster, fault, effort));
    const tally = await interleave(contestants, effort.rounds);
    results.push({ fault, readers: summarise(tally, AWAY_READERS) });
  }
  return results;
}

/** Reduces each contestant's samples to medians and ranges. */
export function summarise(
  tally: Tally<AwaySample>,
  readers: readonly Pick<ReaderKind, "name" | "consistsOf" | "reportsRouting">[],
): readonly AwayResult[] {
  return readers.map(({ name, consistsOf, reportsRouting }) => {
    const of = (read: (sample: AwaySample) => number): Figure => figureOf(tally, name, read);
    return {
      name,
      consistsOf,
      ...(reportsRouting ? { lastWentMs: of(({ lastWentMs }) => lastWentMs ?? Number.NaN) } : {}),
      lastNoticedMs: of(({ lastNoticedMs }) => lastNoticedMs),
      slowestMs: of(({ slowestMs }) => slowestMs),
      retried: of(({ retried }) => retried),
      failed: of(({ failed }) => failed),
      unanswered: of(({ unanswered }) => unanswered),
      crashes: of(({ crashes }) => crashes),
      ...firstErrorOf(tally, name),
    };
  });
}

function contestantOf(
  { name }: ReaderKind,
  cluster: Cluster,
  fault: ReplicaFault,
  { warmUpMs, watchMs }: AwayEffort,
): Contestant<AwaySample> {
  return {
    name,
    measure: async () => {
      const [victim] = cluster.replicas;
      if (victim === undefined) throw new Error("There is no replica");
      const targets = cluster.nodes.map((node): ClusterServer => ({
        id: node.name,
        url: node.url(),
        role: node === cluster.primary ? "primary" : "replica",
      }));
      try {
        return await runInChild<AwaySample>({
          part: "away",
          name,
          targets,
          victim: victim.name,
          perSecond: AWAY_PER_SECOND,
          warmUpMs,
          watchMs,
        }, {
          deadlineMs: warmUpMs + watchMs + AWAY_GRACE_MS + SPARE_MS,
          reached: () => injectFault(victim, fault),
        });
      } finally {
        await restoreReplica(victim, fault, cluster);
      }
    },
  };
}

/** Kills or freezes the replica. Returns the instant just before the signal. */
async function injectFault(victim: ClusterNode, fault: ReplicaFault): Promise<number> {
  const at = instant();
  switch (fault) {
    case "SIGKILL":
      await victim.kill();
      return at;
    case "SIGSTOP":
      victim.freeze();
      return at;
    default:
      return fault satisfies never;
  }
}

async function restoreReplica(
  victim: ClusterNode,
  fault: ReplicaFault,
  { primary }: Cluster,
): Promise<void> {
  if (fault === "SIGSTOP") victim.thaw();
  else if (!victim.running) await victim.start();
  await victim.waitReady();
  await victim.waitStreamingFrom(primary);
}
