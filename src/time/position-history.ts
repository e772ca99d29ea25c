/**
 * A trail of a growing value: how high it was a while ago, from a few marks. They are the latest
 * one, and two from before it.
 *
 * @module
 */

interface Mark {
  readonly value: number;
  readonly at: number;
}

/** The marks, latest first. Readonly: each growth makes another trail. */
export type PositionHistory = readonly Mark[];

/** A trail without marks. */
export const NO_HISTORY: PositionHistory = [];

/** The least time between two marks, apart from the latest. */
const APART_MS = 1_000;

/** Records the value. */
export function withPosition(trail: PositionHistory, value: number, at: number): PositionHistory {
  const [latest, kept] = trail;
  if (latest && value <= latest.value) return trail;
  // The latest mark stays if it is far enough from the one before it.
  const keepsLatest = !latest || !kept || latest.at - kept.at >= APART_MS;
  return [{ value, at }, ...(keepsLatest ? trail.slice(0, 2) : trail.slice(1))];
}

/** How high the value was at that time, as far as is known. */
export function positionAt(trail: PositionHistory, at: number): number | undefined {
  return trail.find((mark) => mark.at <= at)?.value;
}
