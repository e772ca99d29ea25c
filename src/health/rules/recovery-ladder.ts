/**
 * The recovery ladder of an endpoint that is down, from the mildest step to the last:
 *
 * ```
 *   refresh connections ─▶ rebuild the pool ─▶ rebuild the client ─▶ isolate and fall back
 * ```
 *
 * Each rung is tried a few times with growing pauses, then the next one. The ladder does nothing
 * itself: it says which step is due, and the caller reports when that was taken, as etcd's raft
 * does with `Ready` and `Advance`.
 *
 * - **It ends.** After `isolate` no step is due any more. Then the endpoint's probes bring it back,
 *   and `recovered` resets the ladder for the next time.
 * - **One step at a time.** A step stays due until it was `taken`, so only one caller may carry it
 *   out, with a deadline: a step that never ends is never followed by the next.
 * - **Instants** are readings of this process's clock.
 *
 * @module
 */

import type { RecoveryStep } from "../../model/event.ts";
import { RECOVERY_NUMBERS } from "../../model/generated/defaults.ts";
import { backoffMs } from "../../time/backoff.ts";

/** How often each rung is tried, and how long the pauses are. */
export interface LadderOptions {
  /**
   * Attempts on each rung but the last, which is taken once; from 1. @default {2}: the first may
   * meet a passing trouble
   */
  readonly attemptsPerRung: number;
  /**
   * The longest pause after the first step; each step doubles it. @default {500}, MongoDB's least
   * time between two probes: a renewed connection must have been probed once before the step counts
   * as failed
   */
  readonly backoffMs: number;
  /** No pause is longer. @default {30000}, as the circuit's */
  readonly maxBackoffMs: number;
}

/** The defaults, with sources in {@link LadderOptions}: with them `isolate` comes after 16 to 32 s. */
export const LADDER_DEFAULTS: LadderOptions = RECOVERY_NUMBERS;

/** A step of the recovery. */
export interface LadderStep {
  readonly rung: RecoveryStep;
  /** The attempt on this rung, from 1. */
  readonly attempt: number;
}

/** A step is due, or will be. */
export interface ClimbingLadder extends LadderStep {
  readonly phase: "climbing";
  /** The instant from which the step is due. */
  readonly dueAt: number;
  /** The number of steps taken so far. */
  readonly taken: number;
}

/** A ladder; its `phase` is one of three. */
export type Ladder =
  /** No recovery is under way. */
  | { readonly phase: "none" }
  | ClimbingLadder
  /** The last rung was taken. */
  | { readonly phase: "isolating" };

/** What can happen on a ladder. */
export type LadderEvent =
  /** The endpoint is down: begins a recovery, unless there is one. */
  | { readonly type: "down" }
  /**
   * The step that was due was taken, successfully or not. Without a step due this is ignored, so a
   * second report skips nothing. `random`: a uniform draw from [0, 1), for the pause's jitter.
   */
  | { readonly type: "taken"; readonly random: number }
  | { readonly type: "recovered" };

/** No recovery is under way. */
export const noLadder: Ladder = { phase: "none" };

/** Applies one event to a ladder. The same reference means that nothing changed. */
export function stepLadder(
  ladder: Ladder,
  event: LadderEvent,
  now: number,
  options: LadderOptions,
): Ladder {
  switch (event.type) {
    case "down":
      return ladder.phase === "none"
        ? { phase: "climbing", rung: "refresh", attempt: 1, dueAt: now, taken: 0 }
        : ladder;
    case "taken":
      return ladder.phase === "climbing" && now >= ladder.dueAt
        ? climb(ladder, now + pauseMs(ladder.taken, event.random, options), options)
        : ladder;
    case "recovered":
      return ladder.phase === "none" ? ladder : noLadder;
    default:
      return event satisfies never;
  }
}

/** The step that is due now, if there is one. */
export function due(ladder: Ladder, now: number): LadderStep | undefined {
  if (ladder.phase !== "climbing" || now < ladder.dueAt) return undefined;
  return { rung: ladder.rung, attempt: ladder.attempt };
}

/** The time until a step is due: 0 when one is, `Infinity` when none will be. */
export function dueInMs(ladder: Ladder, now: number): number {
  return ladder.phase === "climbing" ? Math.max(0, ladder.dueAt - now) : Infinity;
}

/** Whether all steps failed, the last one included. */
export function isIsolating(ladder: Ladder): boolean {
  return ladder.phase === "isolating";
}

function climb(ladder: ClimbingLadder, dueAt: number, options: LadderOptions): Ladder {
  const { rung, attempt } = ladder;
  const taken = ladder.taken + 1;
  if (attempt < options.attemptsPerRung && rung !== "isolate") {
    return { phase: "climbing", rung, attempt: attempt + 1, dueAt, taken };
  }
  const above = rungAbove(rung);
  return above === undefined
    ? { phase: "isolating" }
    : { phase: "climbing", rung: above, attempt: 1, dueAt, taken };
}

function rungAbove(rung: RecoveryStep): RecoveryStep | undefined {
  switch (rung) {
    case "refresh":
      return "rebuildPool";
    case "rebuildPool":
      return "rebuildClient";
    case "rebuildClient":
      return "isolate";
    case "isolate":
      return undefined;
    default:
      return rung satisfies never;
  }
}

/**
 * The pause after one more step: "equal jitter" (AWS architecture blog). So processes that lost an
 * endpoint together do not renew their connections to it together, and none does at once.
 */
function pauseMs(taken: number, random: number, options: LadderOptions): number {
  return backoffMs(taken + 1, random, { firstMs: options.backoffMs, maxMs: options.maxBackoffMs });
}
