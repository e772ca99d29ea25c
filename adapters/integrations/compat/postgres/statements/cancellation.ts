/**
 * The errors of calls that are cancelled or out of time, and the end of a wait for a connection.
 *
 * @module
 */

import { findHoldfastError } from "../../../../../mod.ts";
import { refusal, withHoldfastError } from "../errors.ts";

/** The default of `cancel_timeout` in postgres.js 4. */
export const CANCEL_TIMEOUT_MS = 5_000;
const QUERY_CANCELED = "57014";

/** For a call that was cancelled without the server's help. */
export function cancelled(): Error {
  return refusal(QUERY_CANCELED, "canceling statement due to user request");
}

/** For a call whose connection is closed while it may still run. */
export function destroyed(message: string): Error {
  const error = refusal("CONNECTION_DESTROYED", message);
  Object.assign(findHoldfastError(error) as object, { executed: "unknown" });
  return error;
}

export function unanswered(): Error {
  const message =
    "The server has not answered the cancel request in time. The statement may have run";
  const cause = Object.assign(new Error(message), { code: "CANCEL_UNANSWERED" });
  return Object.defineProperty(destroyed(message), "cause", { value: cause });
}

/** The error of a statement that `query_timeout` has cancelled. One that the cancel has not caused stays as it is. */
export function asTimeout(error: unknown, timeoutMs = 0): unknown {
  const { code, cause } = error as { readonly code?: unknown; readonly cause?: unknown };
  if (code !== QUERY_CANCELED && code !== "CONNECTION_DESTROYED") return error;
  const message = `The statement did not end within query_timeout (${timeoutMs / 1000} s)`;
  const late = new Error(`QUERY_TIMEOUT: ${message}`, {
    cause: code === QUERY_CANCELED ? error : cause,
  });
  return withHoldfastError(
    Object.assign(late, { code: "QUERY_TIMEOUT" }),
    findHoldfastError(error),
  );
}

/**
 * Adds `.cancel()` and `.signal()` to the promise of `sql.begin()` or `sql.reserve()`. They end its wait for a connection,
 * and do nothing once that has come.
 *
 * @param start has to call `onConnection` before it uses its connection. That throws if the call is withdrawn.
 */
export function withdrawable<T>(
  counts: { withdrawn: number },
  start: (onConnection: () => void) => Promise<T>,
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  let state: "waiting" | "withdrawn" | "over" = "waiting";
  const listening: (() => void)[] = [];
  function leave(next: typeof state): void {
    if (state !== "waiting") return;
    state = next;
    for (const stop of listening) stop();
    if (next !== "withdrawn") return;
    counts.withdrawn++;
    reject(cancelled());
  }
  const withdraw = (): void => leave("withdrawn");
  start(() => {
    if (state === "withdrawn") throw cancelled();
    leave("over");
  }).then(resolve, (error: unknown) => {
    if (state === "withdrawn") counts.withdrawn--;
    leave("over");
    reject(error);
  });
  return Object.assign(promise, {
    cancel: () => Promise.resolve(withdraw()),
    signal(signal: AbortSignal | undefined) {
      if (signal?.aborted) withdraw();
      if (!signal || state !== "waiting") return promise;
      signal.addEventListener("abort", withdraw);
      listening.push(() => signal.removeEventListener("abort", withdraw));
      return promise;
    },
  });
}
