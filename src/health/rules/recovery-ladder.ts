/**
 * The recovery ladder of an endpoint that is down, from the mildest step to the last:
 *
 * ```
 *   refresh connections ─▶ rebuild the pool ─▶ rebuild the client ─▶ isolate and fall back
 * ```
 *
 * Each rung is tried a few times with growing pauses, then the next one. After `isolate` no step is
 * due any more: the endpoint's probes bring it back. Instants are readings of this process's clock.
 *
 * @module
 */

import type { RecoveryStep } from "../../model/event.ts";
import { backoffMs } from "../../time/backoff.ts";

/** How often each rung is tried, and how long the pauses are. By default `isolate` comes after 16 to 32 s. */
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

/** A step of the recovery. */
export interface LadderStep {
  readonly rung: RecoveryStep;
  /** The attempt on this rung, from 1. */
  readonly attempt: number;
}

/** How far a recovery has come. */
export interface Ladder {
  /** The number of steps taken so far, and the last of them. */
  readonly taken: number;
  readonly last?: LadderStep;
  /** The instant from which the next step is due; `Infinity`: there is none. */
  readonly dueAt: number;
}

/** No recovery is under way. */
export const noLadder: Ladder = { taken: 0, dueAt: Infinity };

const RUNGS = ["refresh", "rebuildPool", "rebuildClient"] as const;

/** The endpoint is down: begins a recovery, unless there is one. */
export function beginLadder(ladder: Ladder, now: number): Ladder {
  return ladder === noLadder ? { taken: 0, dueAt: now } : ladder;
}

/**
 * Takes the next step. The pause after it has "equal jitter" (AWS architecture blog). So processes that lost an
 * endpoint together do not renew their connections to it together, and none does at once.
 */
export function climb(
  { taken }: Ladder,
  now: number,
  random: number,
  options: LadderOptions,
): Required<Ladder> {
  const { attemptsPerRung, backoffMs: firstMs, maxBackoffMs: maxMs } = options;
  const rung = RUNGS.at(Math.floor(taken / attemptsPerRung)) ?? "isolate";
  return {
    taken: taken + 1,
    last: { rung, attempt: taken % attemptsPerRung + 1 },
    dueAt: rung === "isolate" ? Infinity : now + backoffMs(taken + 1, random, { firstMs, maxMs }),
  };
}
