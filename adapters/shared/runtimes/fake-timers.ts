/**
 * Recognises the fake timers of an application's tests.
 *
 * @module
 */

/** Detects sinon's timers, which vitest and jest also use, and jest's legacy timers, by their properties. */
export function isFake(timer: unknown): boolean {
  return typeof timer === "function" && ("clock" in timer || "_isMockFunction" in timer);
}
