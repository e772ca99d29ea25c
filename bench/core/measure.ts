/**
 * The `core` benchmark: the microseconds that holdfast adds to a query, measured over a no-op connector.
 *
 * @module
 */

import process from "node:process";
import { type Figure, figureBeside, figureOf } from "../figure.ts";
import { bare, cockatiel, holdfast, opossum, type Wrapper } from "./wrappers.ts";
import { type Contestant, interleave, type Tally } from "../rounds.ts";

/** The target for holdfast's overhead per query. */
export const CORE_AIM_MICROS = 2;

/** In measurements, every contestant's cost per call kept falling during its first 100,000 calls. */
const WARM_UP_CALLS = 100_000;

/** The size of a run of this benchmark. */
export interface CoreEffort {
  readonly rounds: number;
  /** Sequential calls per sample. */
  readonly calls: number;
}

/** The mean cost of a call in one sample. */
export interface CallCost {
  readonly micros: number;
  /** CPU time of the whole process, including the garbage collector's and the JIT compiler's threads. */
  readonly cpuMicros: number;
}

/** A wrapper's overhead: its cost minus the baseline of the same round. */
export interface WrapperCost {
  readonly name: string;
  readonly consistsOf: string;
  /** Added wall-clock time per call. */
  readonly addedMicros: Figure;
  /** Added CPU time per call, which depends less on other load on the machine than wall-clock time does. */
  readonly addedCpuMicros: Figure;
}

/** The results of this benchmark. */
export interface CoreResult {
  /** Wall-clock time of the unwrapped no-op query. */
  readonly baseMicros: Figure;
  readonly wrappers: readonly WrapperCost[];
}

/** Measures the baseline and all wrappers in interleaved rounds. */
export async function measureCore(effort: CoreEffort): Promise<CoreResult> {
  const base = bare();
  const wrappers = [holdfast(), cockatiel(), opossum()];
  try {
    const all = [base, ...wrappers];
    const contestants = all.map((wrapper) => timed(wrapper, effort.calls));
    // Warm up first, or the rounds would measure JIT compilation.
    await interleave(contestants, Math.ceil(WARM_UP_CALLS / effort.calls));
    return summarise(await interleave(contestants, effort.rounds), base.name, wrappers);
  } finally {
    for (const wrapper of [base, ...wrappers]) await wrapper.close();
  }
}

/** Computes each wrapper's overhead over the contestant named `base`. */
export function summarise(
  tally: Tally<CallCost>,
  base: string,
  wrappers: readonly Pick<Wrapper, "name" | "consistsOf">[],
): CoreResult {
  const added = (name: string, read: (cost: CallCost) => number): Figure =>
    figureBeside(
      tally,
      name,
      [base],
      (own, [bare]) => bare === undefined ? Number.NaN : read(own) - read(bare),
    );
  return {
    baseMicros: figureOf(tally, base, ({ micros }) => micros),
    wrappers: wrappers.map(({ name, consistsOf }) => ({
      name,
      consistsOf,
      addedMicros: added(name, ({ micros }) => micros),
      addedCpuMicros: added(name, ({ cpuMicros }) => cpuMicros),
    })),
  };
}

function timed(wrapper: Wrapper, calls: number): Contestant<CallCost> {
  return {
    name: wrapper.name,
    measure: async () => {
      const before = process.cpuUsage();
      const startedAt = performance.now();
      for (let n = 0; n < calls; n++) await wrapper.call();
      const elapsedMs = performance.now() - startedAt;
      const { user, system } = process.cpuUsage(before);
      return { micros: (elapsedMs * 1_000) / calls, cpuMicros: (user + system) / calls };
    },
  };
}
