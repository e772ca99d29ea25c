/**
 * As `wait` in `wait.ts`, for work that is as frequent as attempts are: it shares their timer (`deadline-timers.ts`).
 *
 * @module
 */

import type { DeadlineTimers, Entry } from "./deadline-timers.ts";
import type { WaitEnd, Waiting } from "./wait.ts";

function entryOf(wake: () => void): Entry {
  return {
    dueAt: 0,
    place: -1,
    turn: 0,
    previous: undefined,
    next: undefined,
    timer: undefined,
    wake,
  };
}

/** Waits until `work` settles, at most until `deadlineAt`. Never rejects. */
export function waitUntilDeadline(
  scope: Waiting & { readonly client: { readonly deadlineTimers: DeadlineTimers } },
  signal: AbortSignal | undefined,
  deadlineAt: number,
  work: Promise<unknown>,
): Promise<WaitEnd> {
  const { runtime: { clock }, over, cancels, client: { deadlineTimers: timers } } = scope;
  return new Promise((resolve) => {
    const end = (how: WaitEnd): void => {
      cancels.delete(cut);
      timers.remove(entry);
      signal?.removeEventListener("abort", cut);
      resolve(how);
    };
    const cut = (event?: unknown): void => end(event ? "aborted" : "closed");
    const done = (): void => end("done");
    const entry = entryOf(() => end("late"));
    timers.set(entry, deadlineAt, clock.now());
    signal?.addEventListener("abort", cut);
    cancels.add(cut);
    work.then(done, done);
    if (over) end("closed");
    else if (signal?.aborted === true) end("aborted");
  });
}
