/**
 * Markdown output of the `snapshot` benchmark, for bench/README.md.
 *
 * @module
 */

import { type Figure, isMeasured } from "../figure.ts";
import { ratioText, table } from "../text.ts";
import { BASELINE, type ColdStartResult, contestantName } from "./measure.ts";

/** The figures required for a complete run. */
export function snapshotFigures(results: readonly ColdStartResult[]): readonly Figure[] {
  return results.map(({ ratio }) => ratio);
}

/** A table with a row for each driver and setting, and the errors. */
export function snapshotLines(results: readonly ColdStartResult[]): readonly string[] {
  const head = [
    "CPU time of a cold start, ms",
    "Start-up",
    "First read",
    "Sum",
    `Ratio to ${BASELINE}`,
  ];
  const rows = results.map(({ driver, usesSnapshot, startUpMs, firstReadMs, sumMs, ratio }) => [
    contestantName(driver, usesSnapshot),
    ...[startUpMs, firstReadMs, sumMs].map(millisecondsText),
    ratioText(ratio),
  ]);
  const errors = results.flatMap(({ driver, usesSnapshot, sumMs }) =>
    isMeasured(sumMs) ? [] : [`${contestantName(driver, usesSnapshot)}, failed: ${sumMs.error}`]
  );
  return ["", ...table([head, ...rows]), ...errors];
}

function millisecondsText(figure: Figure): string {
  return isMeasured(figure) ? figure.median.toFixed(1) : "failed";
}
