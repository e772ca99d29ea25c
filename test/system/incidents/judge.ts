/** The figures of one client in one incident, and how holdfast's must compare with those of `pg`. Pure. */

export interface Call {
  readonly startedAt: number;
  /** How long it takes on a server without trouble. */
  readonly usualMs: number;
  tookMs: number;
  outcome: "pending" | "succeeded" | "failed" | "ambiguous";
}

export interface Figures {
  readonly calls: number;
  readonly succeeded: number;
  readonly ambiguous: number;
  /** Accepted and refused ones, by the servers' logs. */
  readonly logins: number;
  /** `Infinity`: not before the end of the run. */
  readonly recoveryMs: number;
  /** Rows that contradict what their call reported. */
  readonly wrongWrites: number;
  readonly primaryCrashes: number;
}

/** A call is normal if it takes at most this much longer than usual. Recoveries that differ by less count as equal. */
export const TOLERANCE_MS = 500;
const MIN_SUCCESS_RATIO = 0.9;

/** The time from the end of the cause to the start of the last call that failed or was slow. */
export function recoveryMs(calls: readonly Call[], causeEndedAt: number): number {
  const last = calls.findLast(({ outcome, tookMs, usualMs }) =>
    outcome !== "succeeded" || tookMs > usualMs + TOLERANCE_MS
  );
  if (last === undefined) return 0;
  return last === calls.at(-1) ? Infinity : Math.max(0, last.startedAt - causeEndedAt);
}

export function faultsOf(own: Figures, pg: Figures): string[] {
  return [
    own.succeeded < MIN_SUCCESS_RATIO * pg.succeeded &&
    `completed ${own.succeeded} calls, and pg ${pg.succeeded}`,
    own.recoveryMs === Infinity
      ? "did not recover"
      : own.recoveryMs > pg.recoveryMs + TOLERANCE_MS && "recovered later than pg",
    own.wrongWrites > 0 && `lost, repeated or denied ${own.wrongWrites} writes`,
    own.primaryCrashes > pg.primaryCrashes && "crashed the primary",
  ].filter((fault) => fault !== false);
}
