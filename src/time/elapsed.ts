/**
 * An age in words, for errors, the dashboard and the command.
 *
 * @module
 */

const UNITS = [["days", 86_400_000], ["h", 3_600_000], ["min", 60_000]] as const;

/** In the largest unit of which there are at least two: `90 s`, `3 min`, `36 h`, `12 days`. */
export function elapsed(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, size]) => ms >= 2 * size) ?? ["s", 1_000];
  return `${Math.round(ms / unitMs)} ${unit}`;
}
