/**
 * One turn of the `slow` benchmark, in a child process: a client reads while a replica becomes slow.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { Arrivals, type ReadRecord } from "../arrivals.ts";
import type { ClusterServer, ReportWarm } from "../child/turn.ts";
import { mean, quantile } from "../figure.ts";
import { instant } from "../instant.ts";
import { slowReader } from "./contestants.ts";

/** The parameters of one turn, sent to the child process. */
export interface SlowJob {
  readonly part: "slow";
  readonly name: string;
  readonly targets: readonly ClusterServer[];
  /** The id of the replica that the parent slows when the child reports that it is warm. */
  readonly slowed: string;
  readonly perSecond: number;
  /** Duration of the warm-up, which is not measured. */
  readonly warmUpMs: number;
  readonly fastMs: number;
  readonly slowMs: number;
}

/** The start and end instants of the phases without and with the delay. */
export interface SlowPhases {
  readonly fastFrom: number;
  readonly fastUntil: number;
  readonly slowFrom: number;
  readonly slowUntil: number;
}

/** The measurements of one turn. */
export interface SlowSample {
  /** The baseline latency, while all replicas are fast. All other fields describe the slow phase. */
  readonly before: { readonly p50Ms: number; readonly p99Ms: number };
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly meanMs: number;
  /** The fraction of successful reads that the slow replica served. */
  readonly slowShare: number;
  /** Reads that failed or got no response. */
  readonly failed: number;
  readonly firstError?: string | undefined;
}

/** How long to wait for reads in flight after the last read has started. */
export const SLOW_GRACE_MS = 5_000;
const CLOSE_MS = 2_000;

/** Reads at a fixed rate through the warm-up, the fast phase and the slow phase. */
export async function slowTurn(job: SlowJob, reportWarm: ReportWarm): Promise<SlowSample> {
  const reader = slowReader(job.name).open(job.targets);
  const arrivals = new Arrivals(() => reader.read(), job.perSecond);
  arrivals.start();
  await sleep(job.warmUpMs);
  const fastFrom = instant();
  await sleep(job.fastMs);
  const fastUntil = instant();
  const slowFrom = await reportWarm();
  await sleep(job.slowMs);
  const slowUntil = instant();
  const reads = await arrivals.settle(SLOW_GRACE_MS);
  await Promise.race([reader.close(), sleep(CLOSE_MS)]);
  return sampleOf(reads, { fastFrom, fastUntil, slowFrom, slowUntil }, job.slowed);
}

/** Computes a sample, assigning each read to the phase in which it started. */
export function sampleOf(
  reads: readonly ReadRecord[],
  { fastFrom, fastUntil, slowFrom, slowUntil }: SlowPhases,
  slowed: string,
): SlowSample {
  const between = (from: number, until: number): readonly ReadRecord[] =>
    reads.filter(({ calledAt }) => calledAt >= from && calledAt < until);
  const before = latenciesOf(between(fastFrom, fastUntil));
  const during = between(slowFrom, slowUntil);
  const answered = during.filter(({ end }) => end === "answered");
  const times = latenciesOf(during);
  return {
    before: { p50Ms: quantile(before, 0.5), p99Ms: quantile(before, 0.99) },
    p50Ms: quantile(times, 0.5),
    p99Ms: quantile(times, 0.99),
    meanMs: mean(times),
    slowShare: answered.filter(({ servedBy }) => servedBy === slowed).length / answered.length,
    failed: during.length - answered.length,
    firstError: during.find(({ end }) => end !== "answered")?.error,
  };
}

function latenciesOf(reads: readonly ReadRecord[]): readonly number[] {
  return reads.filter(({ end }) => end === "answered").map(({ elapsedMs }) => elapsedMs);
}
