/**
 * The one way to wait for a promise or for a while: with a limit, and no longer than the caller and
 * the client want. Attempts, which are too many for a timer each, use `deadline-timers.ts`.
 *
 * @module
 */

import type { Clock, Runtime } from "../ports/runtime.ts";
import { afterAwake } from "../time/awake.ts";
import { pollPauseMs } from "../time/poll-pause.ts";

/** The functions that end every wait at once, when a client or a pool closes. */
export type CancelSet = Set<() => void>;

/** The limits of a wait. */
export interface Bound {
  readonly clock: Pick<Clock, "now" | "after">;
  /** Measured by the time in which the event loop was free. */
  readonly limitMs: number;
  readonly cancels?: CancelSet;
}

/** The scope of a wait: a request's, or the client's. */
export interface Waiting {
  readonly runtime: Runtime;
  readonly over: boolean;
  readonly cancels: CancelSet;
}

/** The limits of a wait in a scope, or of a client. */
export function boundOf({ runtime, cancels }: Omit<Waiting, "over">, limitMs: number): Bound {
  return { clock: runtime.clock, limitMs, cancels };
}

/** How a wait ended. */
export type WaitEnd = "done" | "late" | "aborted" | "closed";

/**
 * Begins a wait, and calls `onEnd` once, in the turn in which it ends. Returns the function that
 * ends it, which says whether it was still under way.
 */
export function beginWait(
  { clock, limitMs, cancels }: Bound,
  onEnd: (how: WaitEnd) => void,
  signal?: AbortSignal,
  isPause = false,
): (how: WaitEnd) => boolean {
  let isOver = false;
  const end = (how: WaitEnd): boolean => {
    if (isOver) return false;
    isOver = true;
    cancels?.delete(closed);
    timer.cancel();
    signal?.removeEventListener("abort", aborted);
    onEnd(how);
    return true;
  };
  const aborted = (): boolean => end("aborted");
  const closed = (): boolean => end("closed");
  const late = (): boolean => end("late");
  // A pause ends by the clock. Work is late only by the time in which the event loop could have
  // seen its end.
  const timer = isPause ? clock.after(limitMs, late) : afterAwake(clock, limitMs, late);
  signal?.addEventListener("abort", aborted);
  cancels?.add(closed);
  return end;
}

/** Waits until `work` settles, at most `limitMs`. Never rejects. */
export function wait(
  { runtime: { clock }, over, cancels }: Waiting,
  signal: AbortSignal | undefined,
  limitMs: number,
  work?: Promise<unknown>,
): Promise<WaitEnd> {
  return new Promise((resolve) => {
    const end = beginWait({ clock, limitMs, cancels }, resolve, signal, !work);
    const done = (): boolean => end("done");
    work?.then(done, done);
    if (over) end("closed");
    else if (signal?.aborted === true) end("aborted");
  });
}

/** Waits while `goesOn` holds, for what another request may change. Returns `false` if the scope has closed first. */
export async function pollWhile(
  scope: Waiting,
  leastMs: number,
  goesOn: () => boolean,
): Promise<boolean> {
  const { clock } = scope.runtime;
  const since = clock.now();
  while (goesOn()) {
    const pauseMs = pollPauseMs(leastMs, clock.now() - since);
    if (await wait(scope, undefined, pauseMs) === "closed") return false;
  }
  return true;
}

/**
 * Settles as `work` does, or rejects with `failure()` if the wait ends before. A value that comes
 * too late goes to `discard`, so that what it holds open is destroyed and not leaked.
 */
export function withTimeout<T>(
  work: Promise<T>,
  bound: Bound,
  failure: (how: WaitEnd) => Error = (how) => new Error(how),
  discard?: (value: T) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const end = beginWait(bound, (how) => {
      if (how !== "done") reject(failure(how));
    });
    work.then(
      (value) => end("done") ? resolve(value) : discard?.(value),
      (reason: Error) => {
        if (end("done")) reject(reason);
      },
    );
  });
}

/** Whether `work` ends in time and without an error. Never rejects. */
export async function succeeds(work: () => Promise<unknown>, bound: Bound): Promise<boolean> {
  try {
    await withTimeout(work(), bound);
    return true;
  } catch {
    return false;
  }
}

/** Ends every wait in the set. */
export function cancelAll(cancels: CancelSet): void {
  // Each function removes itself from the set, which a Set's iteration allows.
  for (const cut of cancels) cut();
}
