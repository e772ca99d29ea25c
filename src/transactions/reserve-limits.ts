/**
 * Refuses a reserved connection, or ends it from outside: by `maxDurationMs`, the caller's signal, a new primary, or the client's `close()`.
 *
 * @module
 */

import { UsageError } from "../errors.ts";
import { isBarred } from "../model/role-event.ts";
import {
  abortedWith,
  cannotHold,
  closedWith,
  lastedTooLong,
  type Loss,
  noLongerPrimary,
} from "./reserve-loss.ts";
import type { ReserveTerms } from "./reserved-statement.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";

/** Throws if the client has endpoints, and none of them has sessions. */
export function refuseWithoutSessions({ endpoints }: SessionClient): void {
  let name: string | undefined;
  for (const { connector } of endpoints.values()) {
    if (connector.transactions) return;
    name ??= connector.name;
  }
  if (endpoints.size > 0) throw new UsageError(cannotHold(name));
}

/**
 * Calls `end` when a limit is reached, until the returned function is called. `mayWait`: a running statement may end first,
 * because the answer of a write may still count. Its attempt decides (`call/replaced-primary.ts`).
 */
export function watchLimits(
  scope: SessionScope,
  { signal, maxDurationMs, onPrimary }: ReserveTerms,
  endpoint: HealthEndpoint,
  end: (loss: Loss, mayWait?: boolean) => void,
): () => void {
  const { client: { runtime, bus }, cancels } = scope;
  const cut = (): void => end(closedWith(endpoint));
  cancels.add(cut);
  // Its statements share this listener, so that none of them adds one to the signal.
  const { abortListeners } = scope.poolOf(endpoint);
  const listener = { abort: () => end(abortedWith(endpoint, signal?.reason)) };
  if (signal) abortListeners.add(signal, listener);
  const late = (): void => end(lastedTooLong(endpoint, maxDurationMs));
  const timer = maxDurationMs === Infinity
    ? undefined
    : runtime.clock.background(maxDurationMs, late);
  // In Workers an event of another request must not close this one's connection: the next statement checks the role.
  const stopListening = runtime.persistentIO
    ? bus.on("role", ({ endpoint: id, to }) => {
      if (id !== endpoint.id) return;
      const isOver = isBarred(to) || (onPrimary && to === "replica");
      if (isOver) end(noLongerPrimary(endpoint), onPrimary);
    })
    : undefined;
  return () => {
    cancels.delete(cut);
    if (signal) abortListeners.delete(signal, listener);
    timer?.cancel();
    stopListening?.();
  };
}
