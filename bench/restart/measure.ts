/**
 * The `restart` benchmark counts the requests that fail while a single server restarts.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { remoteUrl, startCluster, startProxy } from "../../test/support/cluster/mod.ts";
import { Arrivals, type ReadRecord } from "../arrivals.ts";
import { interleaveEach, type Samples } from "../rounds.ts";
import { deploy, request, SCHEMA, WORKERS } from "./workers.ts";

/** The size of a run of this benchmark. */
export interface RestartEffort {
  readonly rounds: number;
  /** How long requests arrive before the server stops, and after it has started. */
  readonly upMs: number;
  readonly downMs: number;
}

/** The outcome of one restart. */
export interface RestartSample {
  readonly requests: number;
  /** One for each request that failed or got no response. */
  readonly errors: readonly string[];
  /** Acknowledged writes without a row. */
  readonly missing: number;
  /** Rows beyond the first of a write, acknowledged or not. */
  readonly doubled: number;
  readonly longestMs: number;
}

/** This benchmark's section of the JSON output. */
export interface RestartReport extends RestartEffort {
  readonly workers: Readonly<Record<string, Samples<RestartSample>>>;
}

interface Setup {
  readonly name: string;
  readonly worker: string;
  /** A TCP proxy accepts a connection to a stopped server, and closes it. postgres.js 4 retries after that. */
  readonly hasProxy: boolean;
}

const SETUPS: readonly Setup[] = [
  ...Object.keys(WORKERS).map((worker) => ({ name: worker, worker, hasProxy: false })),
  ...["holdfast, Durable Object", "postgres.js 4"]
    .map((worker) => ({ name: `${worker}, TCP proxy`, worker, hasProxy: true })),
];

/** All isolates start on one thread of workerd. At a higher rate they would wait for each other. */
const PER_SECOND = 1;
/** Longer than any contestant's own timeout. */
const GRACE_MS = 35_000;

/** Restarts a new server for each set-up and round. */
export async function measureRestart(effort: RestartEffort): Promise<RestartReport> {
  const tally = await interleaveEach(SETUPS, effort.rounds, (setup) => restart(setup, effort));
  return { ...effort, workers: Object.fromEntries(tally) };
}

async function restart(setup: Setup, { upMs, downMs }: RestartEffort): Promise<RestartSample> {
  await using cluster = await startCluster({ replicas: 0, auth: "scram-sha-256" });
  const { primary } = cluster;
  await primary.migrate(SCHEMA);
  await using proxy = setup.hasProxy ? await startProxy(primary.port) : undefined;
  await using workerd = await deploy(
    setup.worker,
    remoteUrl(proxy?.via(primary.url()) ?? primary.url()),
  );
  // A Worker that fails with a healthy server is not measured.
  await request(workerd);
  const acknowledged: number[] = [];
  let sent = 0;
  const arrivals = new Arrivals(async () => {
    sent++;
    const id = sent % 2 === 0 ? sent : undefined;
    await request(workerd, id);
    if (id !== undefined) acknowledged.push(id);
    return {};
  }, PER_SECOND);
  arrivals.start();
  try {
    await sleep(upMs);
    await proxy?.behave({ kind: "acceptThenClose" }, "new");
    await primary.stop();
    await sleep(downMs);
    await primary.start();
    await proxy?.behave({ kind: "pass" }, "new");
    await sleep(upMs);
  } finally {
    arrivals.stop();
  }
  const records = await arrivals.settle(GRACE_MS);
  const rows = await primary.query("select id from visits");
  return sampleOf(records, acknowledged, rows.map(({ id }) => Number(id)));
}

/** Summarises the requests, and compares the ids of the acknowledged writes with those in the table. */
export function sampleOf(
  records: readonly ReadRecord[],
  acknowledged: readonly number[],
  stored: readonly number[],
): RestartSample {
  return {
    requests: records.length,
    errors: records.filter(({ end }) => end !== "answered").map(({ error, end }) => error ?? end),
    missing: acknowledged.filter((id) => !stored.includes(id)).length,
    doubled: stored.length - new Set(stored).size,
    longestMs: Math.max(...records.map(({ elapsedMs }) => elapsedMs)),
  };
}
