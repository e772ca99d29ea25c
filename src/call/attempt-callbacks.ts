/**
 * How an attempt reports its end to the call.
 *
 * @module
 */

import type { ClosedError } from "../errors.ts";
import type { Failure } from "../model/failure.ts";
import type { Answer } from "../model/result.ts";
import type { LocalFailure } from "./local-failure.ts";

/** Why an attempt failed; a `ClosedError` ends the call. */
export type AttemptError = Failure | LocalFailure | ClosedError;

/** How an attempt reports its end: by one call of `resolve` or `reject`, or by none if it was cancelled. */
export interface AttemptCallbacks<R, A = unknown> {
  resolve(answer: Answer<R>, attempt: A): void;
  reject(reason: AttemptError, attempt: A): void;
  /** The attempt is still running at `dueAt`. Returns when to call this again. */
  overdue?(now: number, dueAt: number, attempt: A): number;
}

/**
 * Not an object literal: with many calls in flight V8 allocates those in the old generation (pretenuring), where this one
 * would keep the whole answer alive until a full collection.
 */
export class Resolvers<R> implements AttemptCallbacks<R> {
  readonly resolve: (answer: Answer<R>) => void;
  readonly reject: (reason: AttemptError) => void;

  constructor(resolve: Resolvers<R>["resolve"], reject: Resolvers<R>["reject"]) {
    this.resolve = resolve;
    this.reject = reject;
  }
}
