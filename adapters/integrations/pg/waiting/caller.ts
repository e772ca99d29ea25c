/**
 * A call that waits keeps its caller's timeout, signal and asynchronous context. The context determines which holdfast
 * session the call uses. By itself, `pg` resumes a queued call in the context of the call that has just finished.
 *
 * @module
 */

import type { NativeSession } from "../../../../src/entries/native-session.ts";
import { AbortedError, DeadlineError } from "../../../../src/errors.ts";
import type { ClientGroup } from "../client-group.ts";
import { type CallerContext, callerContext } from "../platform.ts";

const CONTEXT: unique symbol = Symbol("context");

/** An entry in a queue of `pg`: a pending checkout or query. */
export interface QueuedCall {
  [CONTEXT]?: CallerContext | undefined;
}

/** Stores the current asynchronous context on the queue entry, unless the entry already has a context. */
export function captureContext(entry: QueuedCall | undefined): void {
  if (entry !== undefined) entry[CONTEXT] ??= callerContext();
}

/** Calls `serve` in the context stored on the queue entry, or in the current context if none was stored. */
export function runInCallerContext(entry: QueuedCall | undefined, serve: () => void): void {
  const context = entry?.[CONTEXT];
  if (context === undefined) serve();
  else context.runInAsyncScope(serve);
}

/** Calls `fail` at the caller's timeout or abort, possibly at once. The returned function stops watching both. */
export function watchLimits(
  group: ClientGroup,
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

/** Awaits `work` until the caller's timeout or abort. `work` must never reject, and continues for other callers. */
export function withinLimits<T>(
  group: ClientGroup,
  caller: NativeSession,
  work: Promise<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    void work.finally(watchLimits(group, caller, reject)).then(resolve);
  });
}
