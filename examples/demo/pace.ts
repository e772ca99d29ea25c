/**
 * Client options that speed up recovery, so that a 30-second demo shows behaviour that takes minutes by default.
 *
 * @module
 */

import { OPTION_TABLE, type OptionPath } from "../../mod.ts";

/** The client options that the demo overrides. */
export interface Pace {
  /** The default, `p2c`, sends so few reads to a slow replica that outlier detection would take long to eject it. */
  readonly balance: "roundRobin";
  readonly rampMs: number;
  readonly recovery: { readonly attemptsPerRung: number; readonly backoffMs: number };
  readonly outlier: { readonly baseEjectionMs: number };
}

/** A demo of at least this length has time for the default number of attempts at each recovery step. */
const UNHURRIED_SECONDS = 300;
/** A slow start and an ejection each take a tenth of the demo, so that they end before the next fault. */
const SPAN_RATIO = 0.1;
/** The first recovery backoff, as a fraction of the demo's length. It then doubles (for 30 s: 0.3, 0.6, 1.2 s). */
const BACKOFF_RATIO = 0.01;

/** The settings for a timeline of this length. */
export function paceFor(seconds: number): Pace {
  const share = (path: OptionPath, ratio: number): number =>
    Math.round(Math.min(usual(path), seconds * 1_000 * ratio));
  const attempts = usual("recovery.attemptsPerRung");
  return {
    balance: "roundRobin",
    rampMs: share("rampMs", SPAN_RATIO),
    recovery: {
      attemptsPerRung: seconds < UNHURRIED_SECONDS ? 1 : attempts,
      backoffMs: share("recovery.backoffMs", BACKOFF_RATIO),
    },
    outlier: { baseEjectionMs: share("outlier.baseEjectionMs", SPAN_RATIO) },
  };
}

/** Lists the overridden options, each with its default in brackets: `ramp 3 s (10)`. */
export function paceInWords({ balance, rampMs, recovery, outlier }: Pace): string {
  const parts = [
    `${balance} (p2c)`,
    ...changed(`ramp ${inSeconds(rampMs)} s`, rampMs, "rampMs"),
    ...changed(
      `ejection ${inSeconds(outlier.baseEjectionMs)} s`,
      outlier.baseEjectionMs,
      "outlier.baseEjectionMs",
    ),
    ...changed(
      `tries ${recovery.attemptsPerRung}`,
      recovery.attemptsPerRung,
      "recovery.attemptsPerRung",
    ),
    ...changed(
      `backoff ${inSeconds(recovery.backoffMs)} s`,
      recovery.backoffMs,
      "recovery.backoffMs",
    ),
  ];
  return `options (default): ${parts.join(", ")}`;
}

function changed(words: string, value: number, path: OptionPath): string[] {
  if (value === usual(path)) return [];
  const { unit } = OPTION_TABLE[path];
  return [`${words} (${unit === "ms" ? inSeconds(usual(path)) : usual(path)})`];
}

function usual(path: OptionPath): number {
  return OPTION_TABLE[path].default ?? 0;
}

function inSeconds(ms: number): number {
  return Number((ms / 1_000).toFixed(1));
}
