/**
 * Runs a queued call in the asynchronous context of its caller, because the context determines which holdfast session
 * the call uses. By itself, `pg` resumes a queued call in the context of the call that has just finished.
 *
 * @module
 */

import { AsyncResource } from "node:async_hooks";

const CONTEXT: unique symbol = Symbol("context");

/** An entry in a queue of `pg`: a pending checkout or query. */
export interface QueuedCall {
  [CONTEXT]?: AsyncResource | undefined;
}

/** Stores the current asynchronous context on the queue entry, unless the entry already has a context. */
export function captureContext(entry: QueuedCall | undefined): void {
  if (entry !== undefined) entry[CONTEXT] ??= new AsyncResource("holdfast/pg");
}

/** Calls `serve` in the context stored on the queue entry, or in the current context if none was stored. */
export function runInCallerContext(entry: QueuedCall | undefined, serve: () => void): void {
  const context = entry?.[CONTEXT];
  if (context === undefined) serve();
  else context.runInAsyncScope(serve);
}
