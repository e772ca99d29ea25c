/**
 * A run of failures: attempts that failed close together, without an answer between them. Only that shows for how long an
 * endpoint has been down. Between two failures an hour apart it may have been up, as a database is that sleeps when idle.
 *
 * @module
 */

/** The first and the last failure of a run. */
export interface FailureRun {
  readonly since: number;
  readonly lastAt: number;
}

/** Less than a long outage takes by default, so two single failures never make one (our choice). */
const MIN_VALID_MS = 30_000;
/**
 * A call that does not wait still wakes a sleeping database. Neon and Aurora then stay awake for five minutes, so the next
 * call either gets an answer or waits.
 */
const MAX_VALID_MS = 240_000;

/** For how long after its last failure a run is taken to go on: the longer it has lasted, the longer. */
function validMs({ since, lastAt }: FailureRun): number {
  return Math.min(MAX_VALID_MS, Math.max(MIN_VALID_MS, 2 * (lastAt - since)));
}

export function isRecent(run: FailureRun, now: number): boolean {
  return now - run.lastAt <= validMs(run);
}

/** The part of the run after an answer. The same reference: the answer is older than all of it. */
export function afterAnswer(
  run: FailureRun | undefined,
  answeredAt: number,
): FailureRun | undefined {
  if (!run || answeredAt >= run.lastAt) return undefined;
  return answeredAt > run.since ? { ...run, since: answeredAt } : run;
}

/** One run if they are close together, and otherwise the later one. */
export function joinRuns(
  one: FailureRun | undefined,
  other: FailureRun | undefined,
): FailureRun | undefined {
  if (!one || !other) return one ?? other;
  const [first, second] = one.since <= other.since ? [one, other] : [other, one];
  if (!isRecent(first, second.since)) return second;
  return { since: first.since, lastAt: Math.max(first.lastAt, second.lastAt) };
}

/** The least growth of a run that is worth a write to a store (our choice: how often KV is synced in an outage). */
const MIN_GROWTH_MS = 5_000;

/** Whether a store has to record the run: it has none, or this one is longer by half, or its record is half-way to expiring. */
export function renews(run: FailureRun, recorded: FailureRun | undefined): boolean {
  if (!recorded) return true;
  const halfMs = Math.min(recorded.lastAt - recorded.since, MAX_VALID_MS) / 2;
  return run.lastAt - recorded.lastAt >= Math.max(MIN_GROWTH_MS, halfMs);
}
