/**
 * A `db.sql` starts a microtask after its call, unless it was put into another statement or a batch by then. While one
 * waits, the client's other calls wait for a microtask too. So all start in the order in which they were made, each in
 * the asynchronous context of its caller.
 *
 * @module
 */

import type { SessionClient, SessionOwner } from "./state.ts";

const RESOLVED = /* @__PURE__ */ Promise.resolve();

/**
 * Starts a call after the deferred ones.
 *
 * @param onError gets the error before the caller does
 */
export async function deferCall<T>(
  client: SessionClient,
  start: () => Promise<T>,
  onError?: (error: unknown) => void,
): Promise<T> {
  client.deferredCalls++;
  await RESOLVED;
  // The others were made later, so `start` must not wait for them.
  const others = client.deferredCalls - 1;
  client.deferredCalls = 0;
  try {
    let started: Promise<T>;
    try {
      started = start();
    } finally {
      client.deferredCalls += others;
    }
    return await started;
  } catch (error) {
    onError?.(error);
    throw error;
  }
}

/** Reports a statement that could not be built to its transaction, after the statements that were made before it. */
export function reportRefused({ client, onRefused }: SessionOwner, error: unknown): void {
  if (!onRefused) return;
  if (client.deferredCalls === 0) onRefused(error);
  else void deferCall(client, () => Promise.resolve(onRefused(error)));
}

/** As `deferCall`. With `isQuiet`, its error is no unhandled rejection if nobody awaits it. */
export function deferQuietly<T>(
  client: SessionClient,
  start: () => Promise<T>,
  isQuiet: boolean,
): Promise<T> {
  const result: Promise<T> = deferCall(client, start, () => {
    if (isQuiet) result.catch(() => {});
  });
  return result;
}
