/**
 * Which figures of a replica's lag are worth a write to the store, and when a recorded stop is checked again.
 *
 * @module
 */

import { STOPPED_AFTER_MS } from "../../health/rules/replication-lag.ts";
import type { LagFigure } from "../../model/shared-state.ts";

/** The pause is this share of the stop's age, within limits: at most 140 writes a day (our choice). */
const RECHECK = { ratio: 0.1, minMs: 30_000, maxMs: 900_000 } as const;

/** When a stop that no process monitors has to be confirmed; `Infinity`: the figure records none. */
export function recheckAt({ at, stoppedForMs }: LagFigure): number {
  if (stoppedForMs === undefined) return Infinity;
  return at + Math.min(RECHECK.maxMs, Math.max(RECHECK.minMs, RECHECK.ratio * stoppedForMs));
}

/**
 * Whether a stop has begun, has ended, was due to be confirmed or was first seen beside an answering primary, or the next
 * client needs the figure to find one.
 */
export function isLagNews(stored: LagFigure | undefined, figure: LagFigure | undefined): boolean {
  if (!figure || figure === stored) return false;
  const isStopped = figure.stoppedForMs !== undefined;
  if (figure.primaryAnswered && !stored?.primaryAnswered) return true;
  if (stored?.stoppedForMs !== undefined) return !isStopped || figure.at >= recheckAt(stored);
  return isStopped || (figure.lagMs >= STOPPED_AFTER_MS && (stored?.lagMs ?? 0) < STOPPED_AFTER_MS);
}
