/**
 * The schedule of the demo's faults. `faults.ts` executes it.
 *
 * @module
 */

/** An action of the demo on the cluster. */
export type Action =
  | "slowReplica"
  | "quickenReplica"
  | "killReplica"
  | "startReplica"
  | "freezeReplica"
  | "thawReplica"
  | "killPrimary"
  | "failover"
  | "rejoin";

/** One planned action. */
export interface Step {
  readonly atMs: number;
  readonly action: Action;
  /** The description shown to the user. */
  readonly says: string;
}

/** The delay of the slow replica's responses: twice the 20 ms that outlier detection requires at least. */
export const SLOWER_BY_MS = 40;

/**
 * The steps, with times as fractions of the demo's length. The replicas are never both down, because synchronous
 * commits would block. Nor is one down while the other is slow, because a failed endpoint uses up the ejection limit
 * for three endpoints. Each recovery is followed by time for slow start, a tenth of the demo (`pace.ts`).
 * The failover is late, so that at least one line of progress shows the rates without a primary.
 */
const SHARES: readonly (readonly [number, Action, string])[] = [
  [0.06, "killReplica", "kill -9 replica1"],
  [0.12, "startReplica", "start replica1 again"],
  [0.24, "slowReplica", `slow replica2 down by ${SLOWER_BY_MS} ms`],
  [0.38, "quickenReplica", "replica2 as quick as before, once it is ejected"],
  [0.54, "freezeReplica", "freeze replica2 (SIGSTOP)"],
  [0.74, "thawReplica", "thaw replica2 (SIGCONT)"],
  [0.78, "killPrimary", "kill -9 primary"],
  [0.87, "failover", "fail over to the most advanced replica"],
  [0.89, "rejoin", "old primary comes back as a replica"],
];

/** The timeline of a demo that lasts `seconds`. */
export function plan(seconds: number): readonly Step[] {
  return SHARES.map(([share, action, says]) => ({
    atMs: Math.round(share * seconds * 1_000),
    action,
    says,
  }));
}

/** Runs a step. Its error names the step. */
export async function runStep<T>(name: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new Error(`The step "${name}" failed: ${reason}`, { cause });
  }
}

/** The state that the progress bar shows. */
export interface Progress {
  readonly nowMs: number;
  readonly totalMs: number;
  /** How many steps are done. */
  readonly done: number;
  readonly steps: readonly Step[];
}

/** The steps as marks on a line: `━━◆━━━◆──◇───◇──`, `width` characters wide. */
export function bar(progress: Progress, width: number): string {
  const { nowMs, totalMs, done, steps } = progress;
  const cell = (ms: number): number => Math.min(width - 1, Math.floor((ms / totalMs) * width));
  const cells: string[] = Array.from({ length: width }, (_, i) => i < cell(nowMs) ? "━" : "─");
  steps.forEach((step, index) => cells[cell(step.atMs)] = index < done ? "◆" : "◇");
  return cells.join("");
}

/** Describes the next step and the time until it starts. */
export function next(progress: Progress): string {
  const { nowMs, totalMs, done, steps } = progress;
  const step = steps[done];
  if (step === undefined) return `ends in ${inSeconds(totalMs - nowMs)}`;
  return nowMs < step.atMs
    ? `in ${inSeconds(step.atMs - nowMs)}: ${step.says}`
    : `now: ${step.says}`;
}

function inSeconds(ms: number): string {
  return `${(Math.max(0, ms) / 1_000).toFixed(1)} s`;
}
