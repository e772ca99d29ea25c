/**
 * `.cancel()` and `.signal()` on the promises of `sql.begin()` and `sql.reserve()`. They end the wait for a connection, and do
 * nothing once that has come.
 *
 * @module
 */

import { cancelled } from "./send.ts";

/** @param start has to call `onConnection` before it uses its connection. That throws if the call is withdrawn. */
export function withdrawable<T>(start: (onConnection: () => void) => Promise<T>): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  let state: "waiting" | "withdrawn" | "over" = "waiting";
  const listening: (() => void)[] = [];
  function leave(next: typeof state): void {
    if (state !== "waiting") return;
    state = next;
    for (const stop of listening) stop();
    if (next === "withdrawn") reject(cancelled());
  }
  const withdraw = (): void => leave("withdrawn");
  start(() => {
    if (state === "withdrawn") throw cancelled();
    leave("over");
  }).then(resolve, (error: unknown) => {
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
