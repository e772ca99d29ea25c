/**
 * The demo's second act: fresh isolates of a Worker meet a frozen replica, with and without the Durable Object.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type Cluster, startCluster } from "../../test/support/cluster/mod.ts";
import { bundle } from "../../test/system/workerd/bundle.ts";
import { startWorkerd, type Workerd } from "../../test/system/workerd/workerd.ts";

const HEALTHY_ROUNDS = 2;
const ROUNDS = 14;
const ROUND_MS = 400;

/** The only read of an isolate. It has either a server or an error. */
export interface IsolateRead {
  readonly ms: number;
  readonly server: string | undefined;
  readonly error: string | undefined;
}

/** One request to each of the two Workers. */
export interface IsolateRound {
  readonly frozen: boolean;
  readonly withoutStore: IsolateRead;
  readonly withObject: IsolateRead;
}

const INTRODUCTION = `
Second act: two Cloudflare Workers, on a new cluster. Every read runs in a fresh
isolate, with default options. A read that meets a silent replica moves on to the
other one. The Durable Object tells the next isolates, so that they need not wait.
`;

/** Runs the act, and prints a line for each round. */
export async function runIsolates(
  print: (line: string) => void,
  signal: AbortSignal,
): Promise<IsolateRound[]> {
  print(INTRODUCTION);
  await using cluster = await startCluster();
  const worker = {
    entry: { text: await bundle(new URL("worker.ts", import.meta.url), {}, { minify: true }) },
    // Isolate 0 only holds the Durable Object.
    isolates: 1 + ROUNDS,
    bindings: { URLS: cluster.nodes.map((node) => node.url()) },
  };
  await using plain = await startWorkerd(worker);
  await using sharing = await startWorkerd({ ...worker, objects: ["Coordinator"] });
  print(row("isolate", "no store", "with the Durable Object"));
  const rounds: IsolateRound[] = [];
  for (let isolate = 1; isolate <= ROUNDS; isolate++) {
    if (isolate === HEALTHY_ROUNDS + 1) {
      cluster.replicas[0]?.freeze();
      print(row("", "▶ replica1 frozen (SIGSTOP)", ""));
    }
    const [withoutStore, withObject] = await Promise.all([
      read(plain, isolate, cluster),
      read(sharing, isolate, cluster),
      sleep(ROUND_MS, undefined, { signal }),
    ]);
    rounds.push({ frozen: isolate > HEALTHY_ROUNDS, withoutStore, withObject });
    print(row(`${isolate}`, cell(withoutStore), cell(withObject)));
  }
  return rounds;
}

async function read(workerd: Workerd, isolate: number, cluster: Cluster): Promise<IsolateRead> {
  const { ms, port, error } = await (await workerd.fetch("/", { isolate })).json();
  return { ms, error, server: cluster.nodes.find((node) => node.port === port)?.name };
}

function row(label: string, left: string, right: string): string {
  return `${label.padStart(7)}  ${left.padEnd(33)} ${right}`.trimEnd();
}

const MS_PER_BLOCK = 30;
const MAX_BLOCKS = 14;

function cell({ ms, server = "", error }: IsolateRead): string {
  if (error !== undefined) return `FAILED: ${error}`;
  const bar = "■".repeat(Math.min(MAX_BLOCKS, Math.ceil(ms / MS_PER_BLOCK)));
  return `${server.padEnd(8)} ${`${ms}`.padStart(4)} ms ${bar}`;
}

/** The number of the act's reads that failed. */
export function failedReads(rounds: readonly IsolateRound[]): number {
  return rounds.flatMap((round) => [round.withoutStore, round.withObject])
    .filter(({ error }) => error !== undefined).length;
}

/** Formats the act's result. */
export function reportIsolates(rounds: readonly IsolateRound[]): string[] {
  const frozen = rounds.filter((round) => round.frozen);
  const mean = (worker: "withoutStore" | "withObject"): string => {
    const totalMs = frozen.reduce((sum, round) => sum + round[worker].ms, 0);
    return `${Math.round(totalMs / frozen.length)} ms since the freeze`;
  };
  return [
    row("mean", mean("withoutStore"), mean("withObject")),
    failedReads(rounds) === 0 ? "No isolate's read failed." : "SOME ISOLATES' READS FAILED.",
  ];
}
