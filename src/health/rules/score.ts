/**
 * The health score of an endpoint: one number, and its reasons in words.
 *
 * 100 (well) minus the loss of each sign, and never below 0 (dead). Every loss is a whole number,
 * so that those in {@link because} add up to the score.
 *
 * An unknown value costs nothing. Slow start is no sign: an endpoint that gets little traffic for a while is not sick.
 *
 * @module
 */

import type { CircuitPhase, HealthState, VitalSign } from "../../model/event.ts";

/** What is known of an endpoint. */
export interface ScoreInput {
  readonly phase: CircuitPhase;
  /** The circuit's window. */
  readonly window: { readonly calls: number; readonly failures: number; readonly slow: number };
  readonly suspicion: HealthState;
  /** The present answer time over the usual one: 1 is as usual, 0 unknown. */
  readonly slowness: number;
  /** The share of the endpoint's connections (`max_connections`) in use by any client, 0 to 1. */
  readonly usedRatio?: number | undefined;
  /** How far it is behind its primary. */
  readonly lagMs?: number | undefined;
  /**
   * Whether its last transaction check succeeded: begin, on a primary be allowed to write, roll
   * back.
   */
  readonly canTransact?: boolean | undefined;
  /** Why it refuses this client's logins, while no connection is open. */
  readonly refusal?: string | undefined;
  readonly hasStopped?: boolean;
  /** The role for which it gets no calls, however well it runs. */
  readonly barredAs?: "outdated" | "foreign" | undefined;
  /** It is one of several primaries, and writes are refused. */
  readonly isDisputed?: boolean;
}

const ALL = 100;
/** A sign of what may come, or one that matters only to some calls. */
const MINOR = 20;
/** The endpoint still serves, but this alone takes it under the 70 that alerts look for. */
const MAJOR = 2 * MINOR;
/** The most for a half-open circuit: worth something, but less than any endpoint that works. */
const ON_TRIAL = 25;
/** Fewer calls count as this many, so that one failure in one call is a minor sign. */
const ENOUGH_CALLS = ALL / MINOR;
/** Late is half as bad as never. */
const SLOW_CALL = 0.5;
/** Up to where a measure costs nothing, and the points for each unit more. */
const SCALES = {
  slowness: { free: 1.5, points: 10, most: MAJOR },
  usedPercent: { free: 80, points: 1, most: MINOR },
  lagSeconds: { free: 10, points: 1 / 3, most: MINOR },
} as const;

/** Health from 0 (dead) to 100 (well), a whole number. Allocates nothing. */
export function score(signs: ScoreInput): number {
  const lost = lostToSigns(signs);
  return Math.max(0, ALL - lost - lostToTrial(signs, lost));
}

/** Each loss in words and numbers, the gravest kind first: `"12 of 40 attempts failed: −30"`; or `only` that of one sign. */
export function because(signs: ScoreInput, only?: VitalSign): string[] {
  const trial: Loss = {
    takes: () => lostToTrial(signs, lostToSigns(signs)),
    says: () => "its circuit is half-open",
  };
  return [...LOSSES, trial].flatMap(({ sign, takes, says }) =>
    (only ?? sign) === sign && takes(signs) > 0 ? `${says(signs)}: −${takes(signs)}` : []
  );
}

/** One sign. */
interface Loss {
  /** Its name in the event `vitals`. */
  readonly sign?: VitalSign;
  readonly takes: (signs: ScoreInput) => number;
  readonly says: (signs: ScoreInput) => string;
}

const LOSSES: readonly Loss[] = [
  {
    takes: ({ barredAs }) => barredAs === undefined ? 0 : ALL,
    says: ({ barredAs }) => `is ${barredAs}, and gets no calls`,
  },
  {
    takes: ({ isDisputed }) => isDisputed ? ALL : 0,
    says: () => "is one of several primaries, and gets no writes",
  },
  {
    takes: ({ refusal }) => refusal === undefined ? 0 : ALL,
    says: ({ refusal }) => `login failed (${refusal})`,
  },
  {
    takes: ({ phase }) => phase === "open" || phase === "isolated" ? ALL : 0,
    says: ({ phase }) => phase === "isolated" ? "isolated by hand" : "circuit is open",
  },
  {
    takes: ({ suspicion, refusal }) => suspicion === "down" && refusal === undefined ? ALL : 0,
    says: () => "does not answer",
  },
  {
    takes: ({ suspicion }) => suspicion === "suspect" ? MINOR : 0,
    says: () => "failed recently and has not answered often enough since",
  },
  {
    takes: ({ window }) => lostToCalls(window.failures, window.calls),
    says: ({ window }) => ofCalls(window.failures, window.calls, "failed"),
  },
  {
    takes: ({ window }) => lostToCalls(SLOW_CALL * window.slow, window.calls),
    says: ({ window }) => ofCalls(window.slow, window.calls, "were slow"),
  },
  {
    takes: ({ slowness }) => lostTo("slowness", slowness),
    says: ({ slowness }) => `answers take ${slowness.toFixed(1)} times as long as usual`,
  },
  {
    sign: "connections",
    takes: ({ usedRatio }) => lostTo("usedPercent", percent(usedRatio)),
    says: ({ usedRatio }) => `${percent(usedRatio)} % of its connections are used`,
  },
  {
    takes: ({ hasStopped }) => hasStopped ? MAJOR : 0,
    says: () => "has stopped replicating",
  },
  {
    sign: "lag",
    takes: ({ lagMs }) => lostTo("lagSeconds", seconds(lagMs)),
    says: ({ lagMs }) => `${seconds(lagMs)} s behind its primary`,
  },
  {
    sign: "transaction",
    takes: ({ canTransact }) => canTransact === false ? MAJOR : 0,
    says: () => "failed its last transaction check",
  },
];

function lostToSigns(signs: ScoreInput): number {
  let lost = 0;
  // A loop by index: an iterator would be allocated where this is not compiled yet.
  for (let row = 0; row < LOSSES.length; row++) lost += LOSSES[row]?.takes(signs) ?? 0;
  return lost;
}

/** A limit, not a loss of its own: the window still holds the failures that opened the circuit. */
function lostToTrial({ phase }: ScoreInput, lost: number): number {
  return phase === "halfOpen" ? Math.max(0, ALL - ON_TRIAL - lost) : 0;
}

function lostTo(scale: keyof typeof SCALES, value: number): number {
  const { free, points, most } = SCALES[scale];
  return bounded((value - free) * points, most);
}

function lostToCalls(bad: number, calls: number): number {
  return bounded((ALL * bad) / Math.max(calls, ENOUGH_CALLS), ALL);
}

/** A whole number from 0 to `most`; what is not a number takes nothing. */
function bounded(loss: number, most: number): number {
  return loss > 0 ? Math.round(Math.min(loss, most)) : 0;
}

function percent(ratio: number | undefined): number {
  return Math.round(100 * (ratio ?? 0));
}

function seconds(ms: number | undefined): number {
  return Math.round((ms ?? 0) / 1_000);
}

function ofCalls(bad: number, calls: number, what: string): string {
  const few = calls < ENOUGH_CALLS ? ` (fewer than ${ENOUGH_CALLS} count as ${ENOUGH_CALLS})` : "";
  return `${bad} of ${calls} attempts ${what}${few}`;
}
