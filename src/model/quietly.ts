/**
 * Runs code whose error must not fail a call, such as a tracer.
 *
 * @module
 */

/** The result of `work`, or `undefined` if it throws. */
export function quietly<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
