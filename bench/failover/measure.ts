/**
 * Measures the time from the primary's failure to the next acknowledged write.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import {
  type Cluster,
  type ClusterNode,
  failoverGrants,
  startCluster,
} from "../../test/support/cluster/mod.ts";
import { runInChild } from "../child/run-in-child.ts";
import type { ClusterServer } from "../child/turn.ts";
import { instant } from "../instant.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";
import { startPgpool, whyNoPgpool } from "./pgpool.ts";
import { type FailoverSample, sampleOf, type WrittenRow } from "./sample.ts";
import type { FailoverTurn } from "./turn.ts";
import { startWorkers } from "./workers.ts";
import { TABLES, WRITE_TIMEOUT_MS, type WriterKind, WRITERS } from "./writers.ts";

/** A signal that is sent to the primary, or a planned switchover. */
export type FailoverEvent = "SIGKILL" | "SIGSTOP" | "switchover";

/** The number and duration of the rounds. */
export interface FailoverEffort {
  readonly rounds: number;
  /** The number of rounds for SIGSTOP and for the switchover. `rounds` applies to SIGKILL. */
  readonly slowRounds: number;
  /** How long the callers write before the signal. */
  readonly warmUpMs: number;
  /** The longest time for which the callers start new writes after the signal. */
  readonly watchMs: number;
}

/** The samples of all clients for one event. */
export interface EventResult {
  readonly event: FailoverEvent;
  readonly rounds: number;
  readonly tally: Tally<FailoverSample>;
}

/** Added to a turn's timeout, for the start and exit of its child process. */
const PROCESS_OVERHEAD_MS = 20_000;
/** The time from the signal until the script promotes a replica, for a client that cannot promote. */
export const SCRIPT_DELAY_MS = 200;

/** The clients that are measured for each event. */
export const EVENTS: readonly {
  readonly event: FailoverEvent;
  readonly writers: readonly WriterKind[];
}[] = [
  { event: "SIGKILL", writers: WRITERS },
  { event: "SIGSTOP", writers: WRITERS },
  { event: "switchover", writers: WRITERS.filter(({ promotedBy }) => promotedBy === "holdfast") },
];

/** The names of the clients that cannot run on this machine, each with the reason. */
export function skipped(): Readonly<Record<string, string>> {
  const reason = whyNoPgpool();
  return reason === undefined ? {} : { "pgpool-II": reason };
}

/** Measures every event. Each turn (one client in one round) starts a new cluster. */
export async function measureFailover(effort: FailoverEffort): Promise<readonly EventResult[]> {
  const absent = skipped();
  const results: EventResult[] = [];
  for (const { event, writers } of EVENTS) {
    const rounds = event === "SIGKILL" ? effort.rounds : effort.slowRounds;
    const contestants = writers.filter(({ name }) => !(name in absent))
      .map((kind) => contestantOf(kind, event, effort));
    results.push({ event, rounds, tally: await interleave(contestants, rounds) });
  }
  return results;
}

function contestantOf(
  kind: WriterKind,
  event: FailoverEvent,
  effort: FailoverEffort,
): Contestant<FailoverSample> {
  return { name: kind.name, measure: () => measure(kind, event, effort) };
}

async function measure(
  { name, promotedBy }: WriterKind,
  event: FailoverEvent,
  { warmUpMs, watchMs }: FailoverEffort,
): Promise<FailoverSample> {
  await using cluster = await startCluster({
    replicas: 2,
    synchronous: true,
    grants: failoverGrants(),
  });
  await using stack = new AsyncDisposableStack();
  const { primary } = cluster;
  await primary.query(TABLES);
  await cluster.waitCaughtUp();
  const intermediary = await startIntermediary(cluster, promotedBy);
  const entry = intermediary && stack.use(intermediary).url;
  const [candidate] = cluster.replicas;
  if (candidate === undefined) throw new Error("There is no replica");
  const job = {
    part: "failover" as const,
    name,
    targets: cluster.nodes.map((node): ClusterServer => ({
      id: node.name,
      url: node.url(),
      role: node === primary ? "primary" : "replica",
    })),
    ...(entry === undefined ? {} : { entry }),
    ...(event === "switchover" ? { switchover: { from: primary.name, to: candidate.name } } : {}),
    warmUpMs,
    watchMs,
  };
  let promoting: Promise<void> | undefined;
  const turn = await runInChild<FailoverTurn>(job, {
    deadlineMs: warmUpMs + watchMs + WRITE_TIMEOUT_MS + PROCESS_OVERHEAD_MS,
    onWarm: () => {
      if (promotedBy === "a script") promoting = promoteLater(candidate);
      return signalPrimary(primary, event);
    },
  });
  await promoting;
  return sampleOf(turn, await rowsOf(cluster, primary), primary.name);
}

/** Starts pgpool-II or workerd, if the client's writes go through one of them. */
async function startIntermediary(
  cluster: Cluster,
  promotedBy: WriterKind["promotedBy"],
): Promise<AsyncDisposable & { readonly url: string } | undefined> {
  switch (promotedBy) {
    case "pgpool-II":
      return await startPgpool(cluster);
    case "a Durable Object":
      return await startWorkers(cluster);
    case "holdfast":
    case "a script":
      return undefined;
    default:
      return promotedBy satisfies never;
  }
}

/** Kills or freezes the primary, except in a switchover. Returns the instant just before the signal. */
async function signalPrimary(oldPrimary: ClusterNode, event: FailoverEvent): Promise<number> {
  const at = instant();
  if (event === "SIGKILL") await oldPrimary.kill();
  else if (event === "SIGSTOP") oldPrimary.freeze();
  return at;
}

async function promoteLater(candidate: ClusterNode): Promise<void> {
  await sleep(SCRIPT_DELAY_MS);
  await candidate.promote();
}

/** Reads the rows from the new primary, or from a replica if none was promoted (which happens with pgpool-II). */
async function rowsOf(cluster: Cluster, oldPrimary: ClusterNode): Promise<readonly WrittenRow[]> {
  const others = cluster.nodes.filter((node) => node !== oldPrimary);
  const areStandbys = await Promise.all(others.map((node) => node.isStandby()));
  const node = others[Math.max(0, areStandbys.indexOf(false))];
  if (node === undefined) throw new Error("There is no replica");
  return await node.query<WrittenRow & Record<string, unknown>>(
    "select id, node from written union all select id, node from keyed k where id like 'idem%'",
  );
}
