/**
 * Formats figures for the text reports.
 *
 * @module
 */

import { type Figure, isMeasured } from "./figure.ts";

/** The width of the column of contestants' names. */
export const NAME_WIDTH = 37;
const NUMBER_WIDTH = 7;

/** Formats a figure as `median [min … max]`, or as its error. */
export function show(figure: Figure, digits: number): string {
  if (!isMeasured(figure)) return `failed: ${figure.error}`;
  const [median, min, max] = [figure.median, figure.min, figure.max]
    .map((value) => value.toFixed(digits).padStart(NUMBER_WIDTH));
  return `${median} [${min} …${max}]`;
}

/** Formats only the median and its unit, for secondary columns. Empty for a failed figure. */
export function brief(figure: Figure, digits: number, unit: string): string {
  return isMeasured(figure) ? `${figure.median.toFixed(digits).padStart(6)} ${unit}` : "";
}

/** Reports whether a figure's median meets its target. */
export function verdict(figure: Figure | undefined, isMet: (median: number) => boolean): string {
  if (figure === undefined || !isMeasured(figure)) return "not measured";
  return isMet(figure.median) ? "met" : "missed";
}

/** Formats the non-zero failure counts, such as `3 [0 … 9] failed (first error)`. Empty if all are zero. */
export function faults(counts: Readonly<Record<string, Figure>>, firstError?: string): string {
  const some = Object.entries(counts).filter(([, figure]) => isMeasured(figure) && figure.max > 0);
  if (some.length === 0) return "";
  const texts = some.map(([what, figure]) =>
    isMeasured(figure) ? `${figure.median} [${figure.min} … ${figure.max}] ${what}` : ""
  );
  return `  ${texts.join(", ")}${firstError === undefined ? "" : ` (${firstError})`}`;
}

/** Formats a legend, one line per entry. */
export function legendLines(means: Readonly<Record<string, string>>): readonly string[] {
  return Object.entries(means).map(([name, meaning]) => `  ${name}: ${meaning}`);
}

/** Formats a Markdown table. The first row is the header. */
export function table([head = [], ...body]: readonly (readonly string[])[]): string[] {
  const widths = head.map((_, column) =>
    Math.max(...[head, ...body].map((row) => row[column]?.length ?? 0))
  );
  return [head, widths.map((width) => "-".repeat(width)), ...body].map((row) =>
    `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |`
  );
}

/** Formats a number with three significant digits. */
export function numberText(value: number): string {
  return value.toLocaleString("en-US", { maximumSignificantDigits: 3 }).replaceAll(",", " ");
}

/** Formats a ratio with its range, for a table. */
export function ratioText(ratio: Figure): string {
  return isMeasured(ratio)
    ? `${ratio.median.toFixed(2)} [${rangeText(ratio.min, ratio.max)}]`
    : "failed";
}

/** Formats the range of a ratio. */
export function rangeText(min: number, max: number): string {
  return `${min.toFixed(2)} … ${max.toFixed(2)}`;
}
