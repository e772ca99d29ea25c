/**
 * `process.nextTick` without an import of `node:process`, which opens stdin, stdout and stderr (15 ms on Node).
 *
 * @module
 */

import { isFake } from "../../runtimes/fake-timers.ts";

/** Fake timers that a test installs later do not replace this one. */
const atLoad = Reflect.get(process, "nextTick");

export function nextTick(callback: (...args: never[]) => unknown, ...args: unknown[]): void {
  if (isFake(atLoad)) process.nextTick(callback, ...args);
  else atLoad(callback, ...args);
}
