/**
 * A line chart of the last few minutes. Hidden from screen readers, because the current value is shown beside it.
 *
 * @module
 */

import type { JSX } from "preact";
import { type ChartSample, type DashboardState, spanOf } from "../feed/state.ts";
import { duration } from "../text/numbers.ts";

/** Reads a line's value. `undefined` leaves a gap in the line. */
export type Series = (sample: ChartSample) => number | undefined;

export interface TrendProps {
  readonly state: DashboardState;
  readonly lines: readonly Series[];
  /** The y-axis maximum. */
  readonly top: number;
}

const WIDTH = 300;
const HEIGHT = 40;
const MIN_AXIS_MAX = 5;

export function Trend({ state, lines, top }: TrendProps): JSX.Element {
  const x = (at: number): number => WIDTH * (1 - (state.at - at) / spanOf(state));
  const y = (value: number): number => HEIGHT - 1 - (HEIGHT - 3) * value / top;
  const curveOf = (points: readonly Point[]): JSX.Element => {
    const line = `M${points.map(({ at, value }) => `${x(at)} ${y(value)}`).join("L")}`;
    return (
      <>
        <path class="area" d={`${line}V${HEIGHT}H${x(points[0]?.at ?? state.at)}Z`} />
        <path d={line} />
      </>
    );
  };
  return (
    <svg
      class="trend"
      viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
      preserveAspectRatio="none"
      aria-hidden="true"
    >
      {lines.map((read) => <g>{segmentsOf(state.samples, read).map(curveOf)}</g>)}
    </svg>
  );
}

interface Point {
  readonly at: number;
  readonly value: number;
}

/** Splits a series at its gaps. */
function segmentsOf(samples: readonly ChartSample[], read: Series): Point[][] {
  const segments: Point[][] = [[]];
  for (const sample of samples) {
    const value = read(sample);
    if (value === undefined) segments.push([]);
    else segments.at(-1)?.push({ at: sample.at, value });
  }
  return segments.filter(({ length }) => length > 0);
}

export function TimeAxis({ spanMs }: { spanMs: number }): JSX.Element {
  return (
    <p class="axis" aria-hidden="true">
      <span>{duration(spanMs)} ago</span>
      <span>now</span>
    </p>
  );
}

/** The y-axis maximum, rounded up (1, 1.5, 2, 3 … times a power of ten) so that it rarely changes between samples. */
export function axisMaxFor({ samples }: DashboardState, lines: readonly Series[]): number {
  const most = Math.max(
    MIN_AXIS_MAX,
    ...lines.flatMap((read) => samples.map((sample) => read(sample) ?? 0)),
  );
  const power = 10 ** Math.floor(Math.log10(most));
  return power * ([1, 1.5, 2, 3, 4, 5, 6, 8, 10].find((step) => step * power >= most) ?? 10);
}
