/**
 * A `db.sql` starts a microtask after its call, unless it was put into another statement or a batch by then. While one
 * waits, the client's other calls wait for a microtask too. So all start in the order in which they were made, each in
 * the asynchronous context of its caller.
 *
 * @module
 */

import { addFrames } from "../async/caller-stack.ts";
import { UsageError } from "../errors.ts";
import { NEST, type SqlFragment, withRewrite } from "../statement/tag/fragment.ts";
import { OwnedFragment } from "../statement/tag/owned-fragment.ts";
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

/** How a deferred statement reports its error. */
interface Reporting {
  /** If nobody awaits it, its error is no unhandled rejection. */
  readonly isQuiet?: boolean;
  /** Has frames to add to the stack of its error. */
  readonly caller?: Error | undefined;
}

/** Runs a statement after the deferred calls. One of the `sql` tag, which is `own`, may be nested until then. */
export function deferStatement<T>(
  owner: SessionOwner,
  start: () => Promise<T>,
  { isQuiet, caller }: Reporting,
  own?: SqlFragment,
): Promise<T> {
  let state: "nested" | "started" | undefined;
  const result: Promise<T> & { [NEST]?: () => SqlFragment } = deferCall(owner.client, () => {
    state ??= "started";
    if (state === "started") return start();
    throw new UsageError(NESTED, { executed: "unknown" });
  }, (error) => {
    if (caller !== undefined) addFrames(error, caller);
    if (isQuiet) result.catch(() => {});
  });
  if (!own) return result;
  result[NEST] = () => {
    result.catch(() => {});
    state ??= "nested";
    return state === "nested" ? new OwnedFragment(own, owner) : withRewrite(own, refuseStarted);
  };
  return result;
}

const NESTED = "A nested sql`…` has no result of its own. Await the statement around it";

/** Called when the statement around it is rendered, so that the error is that statement's rejection. */
function refuseStarted(): never {
  throw new UsageError(
    "A nested sql`…` has already run alone, and may have changed data; the statement around it was not sent. " +
      'Nest it before the next await, or use lazySql(db) or the tag of import { sql } from "holdfast"',
    { executed: "unknown" },
  );
}
