/**
 * Reduces the samples of the `features` benchmark to figures.
 *
 * @module
 */

import { type Figure, figureBeside, figureOf, isMeasured, mean } from "../figure.ts";
import type { Tally } from "../rounds.ts";
import { cpuPerOperation, type TurnTotals } from "../work.ts";

/** The CPU time of one operation at one size. */
export interface SizeResult {
  readonly size: number;
  readonly holdfastMicros: Figure;
  readonly rivalMicros: Figure;
  /** holdfast's time divided by the rival's in the same round. */
  readonly ratio: Figure;
}

/** One row of the table. */
export interface FeatureResult {
  readonly title: string;
  readonly rival: string;
  readonly sizes: readonly SizeResult[];
}

export function summariseSize(size: number, tally: Tally<TurnTotals>): SizeResult {
  return {
    size,
    holdfastMicros: figureOf(tally, "holdfast", cpuPerOperation),
    rivalMicros: figureOf(tally, "rival", cpuPerOperation),
    ratio: figureBeside(
      tally,
      "holdfast",
      ["rival"],
      (own, rivals) => cpuPerOperation(own) / mean(rivals.map(cpuPerOperation)),
    ),
  };
}

/** holdfast's time at ten times the large size, divided by that at the large size. */
export function growthOf({ sizes }: FeatureResult): number | undefined {
  const [, large, tenTimes] = sizes.map(({ holdfastMicros }) => holdfastMicros);
  if (large === undefined || tenTimes === undefined) return undefined;
  return isMeasured(large) && isMeasured(tenTimes) ? tenTimes.median / large.median : undefined;
}

/** The median ratio of each size that was measured. */
export function ratiosOf({ sizes }: FeatureResult): readonly number[] {
  return sizes.map(({ ratio }) => ratio).filter(isMeasured).map(({ median }) => median);
}

export function geometricMean(values: readonly number[]): number {
  return Math.exp(mean(values.map(Math.log)));
}
