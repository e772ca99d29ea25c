/**
 * Markdown output of the `features` benchmark, for bench/README.md.
 *
 * @module
 */

import { type Figure, isMeasured } from "../figure.ts";
import { numberText, table } from "../text.ts";
import {
  type FeatureResult,
  geometricMean,
  growthOf,
  ratiosOf,
  type SizeResult,
} from "./summarise.ts";

/** A row is named after the table if one of its ratios is above this. */
const RATIO_AIM = 1.25;
const SIZE_TITLES = ["Small: µs; ratio", "Large", "Ten times large"];

/** The figures required for a complete run. */
export function featuresFigures(results: readonly FeatureResult[]): readonly Figure[] {
  return results.flatMap(({ sizes }) => sizes.map(({ ratio }) => ratio));
}

/** A table with a row for each feature, the summary of its ratios, and the errors. */
export function featuresLines(results: readonly FeatureResult[]): readonly string[] {
  if (results.length === 0) return [];
  const rows = results.map((result) => [
    result.title,
    result.rival,
    ...SIZE_TITLES.map((_, at) => sizeCell(result.sizes[at])),
    growthOf(result)?.toFixed(1) ?? "",
  ]);
  return [
    "",
    ...table([["CPU time of an operation", "Beside", ...SIZE_TITLES, "Growth"], ...rows]),
    "",
    summaryLine(results),
    ...results.flatMap(errorLines),
  ];
}

function sizeCell(result: SizeResult | undefined): string {
  if (result === undefined) return "";
  const { holdfastMicros, ratio } = result;
  if (!isMeasured(holdfastMicros) || !isMeasured(ratio)) return "failed";
  return `${numberText(holdfastMicros.median)}; ${ratio.median.toFixed(2)}`;
}

function summaryLine(results: readonly FeatureResult[]): string {
  const mean = geometricMean(results.flatMap(ratiosOf)).toFixed(2);
  const above = results.flatMap((result) => {
    const highest = Math.max(...ratiosOf(result));
    return highest > RATIO_AIM ? [`${result.title} (${highest.toFixed(2)})`] : [];
  });
  const titles = above.length === 0 ? "none" : above.join("; ");
  return `Geometric mean of the ratios: ${mean}. Above ${RATIO_AIM}: ${titles}.`;
}

/** Only a row's first error, because its process has ended by the next size. */
function errorLines({ title, sizes }: FeatureResult): readonly string[] {
  for (const { size, ratio } of sizes) {
    if (isMeasured(ratio)) continue;
    return [`${title}, at size ${size}, failed: ${ratio.error.replaceAll(/\s+/g, " ")}`];
  }
  return [];
}
