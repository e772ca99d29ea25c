/**
 * The circuit breaker of one endpoint: a pure reducer over readonly JSON.
 *
 * ```
 *            failures in a row, failure ratio, slow ratio
 *   closed ────────────────────────────────────────────▶ open ◀─┐
 *      ▲                                                   │     │ a trial failed:
 *      │ enough trials succeeded            its pause over │     │ twice the pause
 *      └──────────────────────── half-open ◀───────────────┘     │
 *                                    └────────────────────────────┘
 *   any ── isolate ──▶ isolated ── release ──▶ closed
 * ```
 *
 * - **No timer.** An open circuit whose pause is over reads as half-open: see {@link at}.
 * - **No random numbers inside.** The event carries the draw for the jitter, so any run can be
 *   replayed.
 * - **Late results.** An attempt may begin before the circuit opens and end after. An open circuit
 *   ignores every result. A half-open one ignores those of an earlier round: an attempt remembers
 *   the circuit's `round` from its start and returns it with its result. A result without a `round`
 *   counts as present.
 * - **When it closes,** the caller clears the window of calls: the failures in it would soon open
 *   the circuit again.
 *
 * @module
 */

import type { CallTotals } from "../../time/window.ts";
import type { CircuitOptions } from "./circuit-options.ts";
import { pauseMs } from "./open-pause.ts";

export { CIRCUIT_DEFAULTS, type CircuitOptions } from "./circuit-options.ts";

interface Rounds {
  /**
   * Counts openings and lost trials, and never falls: it separates earlier attempts from later
   * ones.
   */
  readonly round: number;
}

/** All calls pass. */
export interface ClosedCircuit extends Rounds {
  readonly phase: "closed";
  /** Failures in a row so far. */
  readonly failures: number;
}

/** No call passes until the pause is over. */
export interface OpenCircuit extends Rounds {
  readonly phase: "open";
  /** The clock's reading at which it becomes half-open. */
  readonly until: number;
  /** Openings since it was last closed, from 1: the pause doubles with each. */
  readonly openings: number;
  /** Other processes found the endpoint down, and not this one. */
  readonly wasOpenedElsewhere: boolean;
}

/** A limited number of trials pass. */
export interface HalfOpenCircuit extends Rounds {
  readonly phase: "halfOpen";
  /** Trials under way. */
  readonly trials: number;
  /** When the last trial was taken; without trials it has no meaning. */
  readonly trialAt: number;
  readonly successes: number;
  readonly openings: number;
}

/** Held open by an operator. */
export interface IsolatedCircuit extends Rounds {
  readonly phase: "isolated";
}

/** A circuit; its `phase` is one of four. */
export type Circuit = ClosedCircuit | OpenCircuit | HalfOpenCircuit | IsolatedCircuit;

interface Result {
  /** The circuit's `round` when the attempt began; without it the result counts as present. */
  readonly round?: number | undefined;
}

/** What the reducer needs to know of a call that may open the circuit. */
interface CountedResult extends Result {
  /** The window after this call was recorded. */
  readonly totals: CallTotals;
  /** A uniform draw from [0, 1), for the pause's jitter. */
  readonly random: number;
}

/** What can happen to a circuit. */
export type CircuitEvent =
  /** The endpoint answered, and fast enough. */
  | ({ readonly type: "success" } & Result)
  /** The endpoint failed. */
  | ({ readonly type: "failure" } & CountedResult)
  /**
   * A connection broke, but the endpoint answers: counts for the ratio, but not as a failure in a
   * row.
   */
  | ({ readonly type: "broken" } & CountedResult)
  /** The endpoint answered, but took `slowCallMs` or more. */
  | ({ readonly type: "slow" } & CountedResult)
  /** Probes found the endpoint down: a closed circuit opens. */
  | ({ readonly type: "down" } & Omit<CountedResult, "round">)
  /** An attempt proved nothing (cancelled, no connection free): a trial gives its permit back. */
  | ({ readonly type: "neutral" } & Result)
  /**
   * A half-open circuit's permit is taken. Call {@link admits} first: without a free permit nothing
   * happens.
   */
  | { readonly type: "trial" }
  /**
   * A probe was answered while the circuit was open: the first pause ends early. Later ones do not,
   * or the circuit would flap.
   */
  | { readonly type: "answered" }
  /** Several probes in a row were answered: the pause ends, however long it had become. */
  | { readonly type: "alive" }
  /**
   * The endpoint was promoted, which proves it well without trials: the circuit closes, unless an
   * operator isolated it.
   */
  | { readonly type: "recovered" }
  /**
   * Other processes found the endpoint down: no call passes before `until`, by this process's
   * clock.
   */
  | { readonly type: "openedElsewhere"; readonly until: number }
  | { readonly type: "isolate" }
  | { readonly type: "release" };

/** The circuit of a new endpoint. */
export const closedCircuit: Circuit = { phase: "closed", failures: 0, round: 0 };

/** The circuit as it stands at `now`: an open one whose pause is over reads half-open. */
export function at(circuit: Circuit, now: number): Circuit {
  if (circuit.phase !== "open" || now < circuit.until) return circuit;
  const { round, openings } = circuit;
  return { phase: "halfOpen", trials: 0, trialAt: now, successes: 0, openings, round };
}

/**
 * Whether an attempt may go to the endpoint now. On a half-open circuit it must then take a trial.
 */
export function admits(circuit: Circuit, now: number, options: CircuitOptions): boolean {
  return circuit.phase === "halfOpen"
    ? circuit.trials < options.halfOpenTrials || areTrialsLost(circuit, now, options)
    : cooldownMs(circuit, now) === 0;
}

/** The rest of the pause; 0 when there is none, `Infinity` while isolated. */
export function cooldownMs(circuit: Circuit, now: number): number {
  if (circuit.phase === "isolated") return Infinity;
  return circuit.phase === "open" ? Math.max(0, circuit.until - now) : 0;
}

/** Applies one event to a circuit. The same reference means that nothing changed. */
export function stepCircuit(
  circuit: Circuit,
  event: CircuitEvent,
  now: number,
  options: CircuitOptions,
): Circuit {
  const { round } = circuit;
  switch (event.type) {
    case "isolate":
      return circuit.phase === "isolated" ? circuit : { phase: "isolated", round: round + 1 };
    case "release":
      return circuit.phase === "isolated" ? { phase: "closed", failures: 0, round } : circuit;
    case "trial":
      return takeTrial(circuit, now, options);
    case "answered":
    case "alive":
      return circuit.phase === "open" && (event.type === "alive" || circuit.openings === 1)
        ? at({ ...circuit, until: now }, now)
        : circuit;
    case "down":
      return circuit.phase === "closed" ? opened(circuit, event.random, now, options) : circuit;
    case "recovered":
      return circuit.phase === "open" || circuit.phase === "halfOpen"
        ? { phase: "closed", failures: 0, round: round + 1 }
        : circuit;
    case "openedElsewhere":
      return openUntil(circuit, event.until);
    case "success":
    case "failure":
    case "broken":
    case "slow":
    case "neutral":
      return applyResult(circuit, event, now, options);
  }
}

function openUntil(circuit: Circuit, until: number): Circuit {
  if (circuit.phase === "isolated") return circuit;
  if (circuit.phase === "open") return circuit.until < until ? { ...circuit, until } : circuit;
  const openings = circuit.phase === "closed" ? 1 : circuit.openings;
  const round = circuit.phase === "closed" ? circuit.round + 1 : circuit.round;
  return { phase: "open", until, openings, wasOpenedElsewhere: true, round };
}

type ResultEvent = Extract<CircuitEvent, Result>;

function applyResult(
  circuit: Circuit,
  event: ResultEvent,
  now: number,
  options: CircuitOptions,
): Circuit {
  if (event.round !== undefined && event.round !== circuit.round) return circuit;
  if (circuit.phase === "closed") return applyToClosed(circuit, event, now, options);
  return circuit.phase === "halfOpen" ? applyToTrial(circuit, event, now, options) : circuit;
}

function applyToClosed(
  circuit: ClosedCircuit,
  event: ResultEvent,
  now: number,
  options: CircuitOptions,
): Circuit {
  if (event.type === "neutral") return circuit;
  const failures = failuresAfter(circuit, event);
  if (event.type !== "success" && mustOpen(failures, event, options)) {
    return opened(circuit, event.random, now, options);
  }
  return failures === circuit.failures ? circuit : { ...circuit, failures };
}

/** Opens it for what this process has seen. After a failed trial the pause doubles. */
function opened(circuit: Circuit, random: number, now: number, options: CircuitOptions): Circuit {
  const openings = circuit.phase === "halfOpen" ? circuit.openings + 1 : 1;
  const until = now + pauseMs(openings, random, options);
  return { phase: "open", until, openings, wasOpenedElsewhere: false, round: circuit.round + 1 };
}

/** The number of failures in a row after a result. */
function failuresAfter(circuit: ClosedCircuit, event: ResultEvent): number {
  if (event.type === "failure") return circuit.failures + 1;
  return event.type === "broken" ? circuit.failures : 0;
}

function applyToTrial(
  circuit: HalfOpenCircuit,
  event: ResultEvent,
  now: number,
  options: CircuitOptions,
): Circuit {
  const trials = Math.max(0, circuit.trials - 1);
  if (event.type === "neutral") return trials === circuit.trials ? circuit : { ...circuit, trials };
  // A circuit that opened because of slow answers stays open while they are slow.
  const stillSlow = event.type === "slow" && options.slowCallRatio !== undefined;
  if (event.type === "failure" || event.type === "broken" || stillSlow) {
    return opened(circuit, event.random, now, options);
  }
  const successes = circuit.successes + 1;
  if (successes < options.successesToClose) return { ...circuit, trials, successes };
  return { phase: "closed", failures: 0, round: circuit.round };
}

function takeTrial(circuit: Circuit, now: number, options: CircuitOptions): Circuit {
  const current = at(circuit, now);
  if (current.phase !== "halfOpen" || !admits(current, now, options)) return circuit;
  // All trials are lost: the count starts again, in a new round that ignores their late results.
  if (current.trials > 0 && areTrialsLost(current, now, options)) {
    return { ...current, trials: 1, trialAt: now, round: current.round + 1 };
  }
  return { ...current, trials: current.trials + 1, trialAt: now };
}

function areTrialsLost(circuit: HalfOpenCircuit, now: number, options: CircuitOptions): boolean {
  return now - circuit.trialAt >= options.trialTimeoutMs;
}

function mustOpen(
  failures: number,
  { type, totals }: ResultEvent & CountedResult,
  options: CircuitOptions,
): boolean {
  if (failures >= options.consecutiveFailures) return true;
  if (totals.calls < options.minimumCalls) return false;
  const failed = type === "failure" || type === "broken";
  if (failed && totals.failures >= options.failureRatio * totals.calls) return true;
  const { slowCallRatio } = options;
  return slowCallRatio !== undefined && totals.slow >= slowCallRatio * totals.calls;
}
