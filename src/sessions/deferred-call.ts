/**
 * A `db.sql` starts a microtask after its call, unless it was put into another statement or a batch by then. While one
 * waits, the client's other calls wait for a microtask too. So all start in the order in which they were made, each in
 * the asynchronous context of its caller.
 *
 * @module
 */

import { addFrames } from "../async/caller-stack.ts";
import { UsageError } from "../errors.ts";
import { NEST, type Nestable, type SqlFragment } from "../statement/tag/fragment.ts";
import type { SessionClient } from "./state.ts";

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

/**
 * Runs a statement after the deferred calls, unless it is nested before.
 *
 * @param isQuiet if nobody awaits it, its error is no unhandled rejection
 * @param caller has frames to add to the stack of its error
 */
export function deferStatement<T>(
  client: SessionClient,
  start: () => Promise<T>,
  isQuiet: boolean,
  fragment?: SqlFragment,
  caller?: Error,
): Promise<T> {
  let state: "nested" | "started" | undefined;
  const result: Promise<T> & Nestable = deferCall(client, () => {
    if ((state ??= "started") === "started") return start();
    throw new UsageError(NESTED, { executed: "unknown" });
  }, (error) => {
    if (caller !== undefined) addFrames(error, caller);
    if (isQuiet) result.catch(() => {});
  });
  if (fragment === undefined) return result;
  result[NEST] = () => {
    result.catch(() => {});
    return (state ??= "nested") === "nested" ? fragment : undefined;
  };
  return result;
}

const NESTED =
  "This sql`…` is a part of another statement or a batch, and has no result of its own. Await that one instead";
