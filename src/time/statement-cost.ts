/**
 * How long a statement's text keeps a server process busy: its answer time without the network's round trip. Pipelining
 * needs it, because that is how long the statement delays those behind it.
 *
 * @module
 */

import { smooth } from "./decay.ts";

/** A text is quick up to this cost, which covers a commit's fsync on an SSD (our choice). */
const QUICK_MS = 2.5;
/** A run is slow from this cost on: above the usual pauses of a garbage collector or a scheduler (our choice). */
const SLOW_MS = 20;
/** How many runs in a row must not be slow before a text counts as quick … */
const MIN_PROBATION = 16;
/** … and how many after repeated slow runs: a text that is slow once in a hundred runs hardly ever passes. */
const MAX_PROBATION = 512;
const PROBATION_FACTOR = 4;
/** So many runs beyond the probation outweigh a slow one: any server process is descheduled now and then (our choice). */
const RUNS_PER_PAUSE = 512;
/** The weight of one run in the estimate (our choice). */
const WEIGHT = 0.05;

/** Plain numbers; mutated in place because every answer touches them. */
export interface StatementCost {
  /** The estimate; `NaN`: the text has not run yet. */
  ms: number;
  /** The runs since the last slow one that they did not outweigh. */
  streak: number;
  /** The streak from which the text may count as quick. */
  probation: number;
  /** The cost of new texts taken together. It stands in during the text's first probation, and learns from its runs. */
  prior: StatementCost | undefined;
}

export function unknownCost(): StatementCost {
  return { ms: Number.NaN, streak: 0, probation: MIN_PROBATION, prior: undefined };
}

/**
 * Records a run that had no statement before it on its connection. The event loop and the scheduler add to such a
 * measurement, so it raises the estimate only if it is slow and `isOwnTime`. Smaller rises show within pipelines.
 */
export function recordLoneRun(cost: StatementCost, ms: number, isOwnTime: boolean): void {
  if (cost.prior) recordLoneRun(cost.prior, ms, false);
  // The first runs of a text, and the first on each connection, fill the server's caches: they are soon forgotten.
  if (ms < cost.ms) record(cost, ms, cost.streak < MIN_PROBATION ? 0.5 : WEIGHT);
  else record(cost, ms, isOwnTime && ms >= SLOW_MS ? WEIGHT : 0);
  if (isOwnTime) recordIfSlow(cost, ms);
}

/** Records the time between two answers of a pipeline. Answers arrive in bursts, so only the mean of many is right. */
export function recordPipelinedRun(cost: StatementCost, ms: number): void {
  if (cost.prior) recordPipelinedRun(cost.prior, ms);
  // Clipped, because one pause of the scheduler would outweigh hundreds of lookups.
  record(cost, Math.min(ms, 2 * QUICK_MS), WEIGHT / 4);
}

/** Records a run that took `ms` by itself, with or without an answer, if that is slow. */
export function recordIfSlow(cost: StatementCost, ms: number): void {
  if (ms >= SLOW_MS) recordSlowRun(cost);
}

/** Records a run that was slow, or that held up its pipeline. */
export function recordSlowRun(cost: StatementCost): void {
  if (cost.prior) recordSlowRun(cost.prior);
  cost.prior = undefined;
  if (cost.streak >= cost.probation + RUNS_PER_PAUSE) {
    cost.streak -= RUNS_PER_PAUSE;
    return;
  }
  // One pause of the process or the server makes all running statements slow: it counts once.
  if (cost.streak >= MIN_PROBATION) {
    cost.probation = Math.min(MAX_PROBATION, cost.probation * PROBATION_FACTOR);
  }
  cost.streak = 0;
  // Only quick runs bring it back, not the end of the probation alone.
  cost.ms = Math.max(cost.ms, 2 * QUICK_MS);
}

export function isQuick({ ms, streak, probation, prior }: StatementCost): boolean {
  if (ms > QUICK_MS) return false;
  return prior ? isQuick(prior) : streak >= probation;
}

/** Whether the text is quick, or may be so again after its probation. */
export function mayBeQuick({ ms }: StatementCost): boolean {
  return ms <= 2 * QUICK_MS;
}

export function isNew({ ms }: StatementCost): boolean {
  return Number.isNaN(ms);
}

/** The server time to expect of a text. One that has not run yet counts as barely quick. */
export function expectedMs({ ms, prior }: StatementCost): number {
  const knownMs = prior?.ms ?? ms;
  return Number.isNaN(knownMs) ? QUICK_MS : knownMs;
}

export function isSlow({ ms }: StatementCost): boolean {
  return ms >= SLOW_MS;
}

function record(cost: StatementCost, ms: number, weight: number): void {
  cost.ms = isNew(cost) ? ms : smooth(cost.ms, ms, weight);
  if (cost.streak < MAX_PROBATION * PROBATION_FACTOR) cost.streak++;
  else cost.probation = MIN_PROBATION;
  if (cost.streak === MIN_PROBATION) cost.prior = undefined;
}
