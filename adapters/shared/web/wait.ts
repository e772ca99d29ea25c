/**
 * The core's waits for adapters, which have no runtime and use the platform's timers.
 *
 * @module
 */

import { beginWait, type Bound, type WaitEnd } from "../../../src/async/wait.ts";
import { timerDelayMs } from "../runtimes/timer-delay.ts";

export { beginWait };

export const PLATFORM_CLOCK: Bound["clock"] = {
  now: () => performance.now(),
  after(delayMs, wake) {
    const timer = setTimeout(wake, timerDelayMs(delayMs));
    return { cancel: () => clearTimeout(timer) };
  },
};

/** Waits for `limitMs` by the clock, or until the signal has fired or `work` has settled. Never rejects. */
export function pause(
  limitMs: number,
  signal?: AbortSignal,
  work?: Promise<unknown>,
  clock: Bound["clock"] = PLATFORM_CLOCK,
): Promise<WaitEnd> {
  return new Promise((resolve) => {
    const end = beginWait({ clock, limitMs }, resolve, signal, true);
    work?.then(() => end("done"), () => end("done"));
    if (signal?.aborted === true) end("aborted");
  });
}
