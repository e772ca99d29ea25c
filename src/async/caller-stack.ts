/**
 * Gives an error the stack of the application's call. Most errors are made in the callback of a socket or a timer, so the
 * stack is captured again where the error is thrown to the caller. A call that succeeds captures nothing.
 *
 * The engine lists the functions that await the running one. V8 stops at a promise with two reactions, and JavaScriptCore
 * also at `then`, `catch` and `finally`: between these functions and the caller there must be only `await`.
 *
 * @module
 */

import { capture, isLocalError } from "../model/error.ts";

/** Marks an error that has a caller's stack. `true`: `addFrames` may still add to it. */
const THROWN = Symbol("thrown");
/** Returns a holdfast error with the present stack: a copy, if another caller has it already. Others stay as they are. */
export function withCallerStack(thrown: unknown): unknown {
  if (!isLocalError(thrown)) return thrown;
  let error: Error = thrown;
  if (THROWN in thrown) {
    const { stack: _, ...fields } = Object.getOwnPropertyDescriptors(error);
    error = Object.defineProperties(new Error(thrown.message), fields);
    Object.setPrototypeOf(error, Reflect.getPrototypeOf(thrown));
  }
  const isMarked = Reflect.defineProperty(error, THROWN, { value: true, writable: true });
  // Not a tail call, for which JavaScriptCore would drop the frame that `capture` looks for.
  if (isMarked) capture(error, withCallerStack);
  return error;
}

/** Adds the present frames, or those of an error without a message, to an error of `withCallerStack`. Only once. */
export function addFrames(error: unknown, of?: Error): unknown {
  if (isLocalError(error) && Reflect.get(error, THROWN) && Reflect.set(error, THROWN, false)) {
    const { stack } = of ?? capture(new Error(), addFrames);
    error.stack += String(stack).replace(/.*/, "");
  }
  return error;
}

/** Settles as `work` does, for a caller who awaits it. */
export async function forCaller<T>(work: Promise<T>, onError?: () => void): Promise<T> {
  try {
    return await work;
  } catch (thrown) {
    const error = withCallerStack(thrown);
    onError?.();
    throw error;
  }
}

/** As `forCaller`, but if nobody awaits it, its error is no unhandled rejection. */
export function forAnyCaller<T>(work: Promise<T>): Promise<T> {
  const result: Promise<T> = forCaller(work, () => void result.catch(() => {}));
  return result;
}

/** As `forCaller`, for a call that runs a function of the application. What that function throws keeps its frames. */
export async function forCallerOf<A, T>(
  work: (argument: A) => Promise<T>,
  run: (work: (argument: A) => Promise<T>) => Promise<T>,
): Promise<T> {
  let ofWork: unknown;
  try {
    return await run(async (argument) => {
      try {
        return await work(argument);
      } catch (error) {
        ofWork = error;
        throw error;
      }
    });
  } catch (error) {
    throw error === ofWork ? addFrames(error) : withCallerStack(error);
  }
}
