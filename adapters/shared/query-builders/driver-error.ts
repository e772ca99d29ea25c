/**
 * Keeps holdfast's error with the error that a drop-in throws in its place.
 *
 * @module
 */

import { type HoldfastError, ORIGINAL_ERROR } from "../../../src/model/error.ts";

/**
 * Lets `findHoldfastError(error)` find `original`, and returns `error`. It is not the `cause`, where applications look
 * for the driver's code.
 */
export function withHoldfastError<E extends object>(error: E, original: unknown): E {
  return Object.defineProperty(error, ORIGINAL_ERROR, {
    value: () => original,
    configurable: true,
  });
}

/**
 * For a holdfast error that has no counterpart in the driver: the same error, or a copy without its `cause`, whose code
 * an application would take for the error's. An abort keeps the signal's reason.
 */
export function withoutCause(error: HoldfastError): HoldfastError {
  if (!Object.hasOwn(error, "cause") || error.code === "ABORTED") return error;
  const { cause: _cause, stack: _stack, ...fields } = Object.getOwnPropertyDescriptors(error);
  const copy = Object.assign(new Error(), { stack: error.stack });
  Reflect.setPrototypeOf(Object.defineProperties(copy, fields), Reflect.getPrototypeOf(error));
  return withHoldfastError(copy as HoldfastError, error);
}
