/**
 * Figure (j): from the end of the primary to the next acknowledged write.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import {
  type Cluster,
  type ClusterNode,
  failoverGrants,
  startCluster,
} from "../../test/cluster/mod.ts";
import { runInChild } from "../child/run-in-child.ts";
import type { Target } from "../contestants/readers.ts";
import { instant } from "../instant.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";
import { startPgpool, whyNoPgpool } from "./pgpool.ts";
import { type FailoverSample, sampleOf, type WrittenRow } from "./sample.ts";
import type { FailoverTurn } from "./turn.ts";
import { startWorkers } from "./workers.ts";
import { TABLES, WRITE_TIMEOUT_MS, type WriterKind, WRITERS } from "./writers.ts";

/** What happens to the primary. */
export type Event = "SIGKILL" | "SIGSTOP" | "switchover";

/** How much is measured. */
export interface FailoverEffort {
  readonly rounds: number;
  /** Of what takes seconds. */
  readonly slowRounds: number;
  /** Not counted. */
  readonly warmUpMs: number;
  /** How long is looked at most after the signal. */
  readonly watchMs: number;
}

/** What was found out about one event. */
export interface EventResult {
  readonly event: Event;
  readonly rounds: number;
  readonly tally: Tally<FailoverSample>;
}

/** Past a turn's own time: its process starts and ends. */
const SPARE_MS = 20_000;
/** As the outside script waits before it promotes. */
export const SCRIPT_MS = 200;

/** Who takes part in what. */
export const EVENTS: readonly { readonly event: Event; readonly writers: readonly WriterKind[] }[] =
  [
    { event: "SIGKILL", writers: WRITERS },
    { event: "SIGSTOP", writers: WRITERS },
    { event: "switchover", writers: WRITERS.filter(({ promotedBy }) => promotedBy === "itself") },
  ];

/** Who cannot take part here, and why. */
export function skipped(): Readonly<Record<string, string>> {
  const because = whyNoPgpool();
  return because === undefined ? {} : { "pgpool-II": because };
}

/** Each turn has a cluster of its own. */
export async function measureFailover(effort: FailoverEffort): Promise<readonly EventResult[]> {
  const absent = skipped();
  const results: EventResult[] = [];
  for (const { event, writers } of EVENTS) {
    const rounds = event === "SIGKILL" ? effort.rounds : effort.slowRounds;
    const contestants = writers.filter(({ name }) => !(name in absent))
      .map((kind) => writing(kind, event, effort));
    results.push({ event, rounds, tally: await interleave(contestants, rounds) });
  }
  return results;
}

function writing(
  kind: WriterKind,
  event: Event,
  effort: FailoverEffort,
): Contestant<FailoverSample> {
  return { name: kind.name, measure: () => measure(kind, event, effort) };
}

async function measure(
  { name, promotedBy }: WriterKind,
  event: Event,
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
  const between = await startBetween(cluster, promotedBy);
  const entry = between && stack.use(between).url;
  const [heir] = cluster.replicas;
  if (heir === undefined) throw new Error("There is no replica");
  const job = {
    part: "failover" as const,
    name,
    targets: cluster.nodes.map((node): Target => ({
      id: node.name,
      url: node.url(),
      role: node === primary ? "primary" : "replica",
    })),
    ...(entry === undefined ? {} : { entry }),
    ...(event === "switchover" ? { switchover: { from: primary.name, to: heir.name } } : {}),
    warmUpMs,
    watchMs,
  };
  let promoting: Promise<void> | undefined;
  const turn = await runInChild<FailoverTurn>(job, {
    deadlineMs: warmUpMs + watchMs + WRITE_TIMEOUT_MS + SPARE_MS,
    reached: () => {
      if (promotedBy === "a script") promoting = promoteLater(heir);
      return strike(primary, event);
    },
  });
  await promoting;
  return sampleOf(turn, await rowsOf(cluster, primary), primary.name);
}

/** What writes go through, where there is something. */
async function startBetween(
  cluster: Cluster,
  promotedBy: WriterKind["promotedBy"],
): Promise<AsyncDisposable & { readonly url: string } | undefined> {
  switch (promotedBy) {
    case "pgpool":
      return await startPgpool(cluster);
    case "its object":
      return await startWorkers(cluster);
    case "itself":
    case "a script":
      return undefined;
    default:
      return promotedBy satisfies never;
  }
}

/** Gives the instant just before the signal. */
async function strike(victim: ClusterNode, event: Event): Promise<number> {
  const at = instant();
  if (event === "SIGKILL") await victim.kill();
  else if (event === "SIGSTOP") victim.freeze();
  return at;
}

async function promoteLater(heir: ClusterNode): Promise<void> {
  await sleep(SCRIPT_MS);
  await heir.promote();
}

/** What is on whoever is the primary now; where nobody became one (pgpool-II, now and then) on a standby. */
async function rowsOf(cluster: Cluster, victim: ClusterNode): Promise<readonly WrittenRow[]> {
  const others = cluster.nodes.filter((node) => node !== victim);
  const areStandbys = await Promise.all(others.map((node) => node.isStandby()));
  const node = others[Math.max(0, areStandbys.indexOf(false))];
  if (node === undefined) throw new Error("There is no replica");
  return await node.query<WrittenRow & Record<string, unknown>>(
    "select id, node from written union all select id, node from keyed k where id like 'idem%'",
  );
}
