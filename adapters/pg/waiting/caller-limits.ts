/**
 * Applies a session's timeout and signal to a wait that comes before its statement.
 *
 * @module
 */

import type { AbortListeners, NativeSession } from "../../../src/entries/native-session.ts";
import { AbortedError, DeadlineError } from "../../../src/errors.ts";

/** The parts of a `ClientGroup` that a wait uses. */
export interface CallerGroup {
  readonly session: NativeSession;
  readonly abortListeners: AbortListeners;
  caller(): NativeSession;
  timeoutOf(caller: NativeSession): number | undefined;
}

/** Calls `fail` when the caller may wait no longer, possibly at once. The returned function ends the watch. */
export function watchLimits(
  group: CallerGroup,
  caller: NativeSession,
  fail: (error: Error) => void,
): () => void {
  const { signal, client } = caller;
  const timeoutMs = group.timeoutOf(caller);
  const timer = timeoutMs === undefined ? undefined : client.runtime.clock.after(timeoutMs, () => {
    stop();
    const message =
      `No connection came free within the session's ${timeoutMs} ms; nothing was sent. ` +
      "Allow more connections (max), or send less at once";
    fail(new DeadlineError(message, timeoutMs, { kind: "timeout", executed: "no" }));
  });
  const listener = {
    abort(): void {
      stop();
      const message =
        "The caller's signal fired during the wait for a connection; nothing was sent";
      fail(new AbortedError(message, { kind: "aborted", executed: "no", cause: signal?.reason }));
    },
  };
  function stop(): void {
    timer?.cancel();
    if (signal !== undefined) group.abortListeners.delete(signal, listener);
  }
  if (signal?.aborted === true) listener.abort();
  else if (signal !== undefined) group.abortListeners.add(signal, listener);
  return stop;
}

/** Waits within the caller's limits for work that never rejects, and that goes on for other callers. */
export function withinLimits<T>(
  group: CallerGroup,
  caller: NativeSession,
  work: Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    void work.finally(watchLimits(group, caller, reject)).then(resolve);
  });
}
