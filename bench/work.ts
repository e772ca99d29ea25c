/**
 * The answers, the time and the CPU time of a turn.
 *
 * @module
 */

import process from "node:process";

/** One turn. */
export interface Work {
  readonly answers: number;
  readonly elapsedMs: number;
  /** The client process's processor time, user and system. */
  readonly cpuMicros: number;
}

/** Times `turn`, which resolves to its number of answers. */
export async function workOf(turn: () => Promise<number>): Promise<Work> {
  const before = process.cpuUsage();
  const startedAt = performance.now();
  const answers = await turn();
  const elapsedMs = performance.now() - startedAt;
  const { user, system } = process.cpuUsage(before);
  return { answers, elapsedMs, cpuMicros: user + system };
}

/** Microseconds of CPU time per answer: steadier than the rate on a busy machine. */
export function cpuPerAnswer({ cpuMicros, answers }: Work): number {
  return cpuMicros / answers;
}

/** Answers a second. */
export function rate({ answers, elapsedMs }: Work): number {
  return (answers * 1_000) / elapsedMs;
}
