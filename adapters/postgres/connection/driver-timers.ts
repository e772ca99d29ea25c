/**
 * postgres.js connects after a `setTimeout(0)` and writes after a `setImmediate`, and takes both from the global scope. Under
 * the fake timers of an application's tests it would never send anything.
 *
 * @module
 */

import { hasFakeTimers } from "../../runtimes/fake-timers.ts";

/** A callback that runs in a microtask, in place of a timer. */
class Soon {
  isCancelled = false;

  constructor(callback: () => void) {
    void Promise.resolve().then(() => this.isCancelled || withoutFakeTimers(callback));
  }
}

/** Calls into postgres.js. Fake timers are replaced by microtasks until `call` returns. */
export function withoutFakeTimers(call: () => void): void {
  if (!hasFakeTimers()) return call();
  const { setTimeout, setImmediate, clearImmediate } = globalThis;
  const soon = (callback: () => void): Soon => new Soon(callback);
  Object.assign(globalThis, {
    setTimeout: (callback: () => void, delayMs = 0) =>
      delayMs > 0 ? setTimeout(callback, delayMs) : soon(callback),
    setImmediate: soon,
    clearImmediate: (handle: Soon | ReturnType<typeof setImmediate>) => {
      if (handle instanceof Soon) handle.isCancelled = true;
      else clearImmediate(handle);
    },
  });
  try {
    call();
  } finally {
    Object.assign(globalThis, { setTimeout, setImmediate, clearImmediate });
  }
}
