/**
 * The clock for runtimes with web-standard globals.
 *
 * An application's tests may install fake timers (vitest, jest, sinon, `node:test`) at any time, and advancing them
 * advances this clock. So that calls do not hang if a test never advances them, each fake timer is paired with a real
 * one. If the real timer fires first, this clock jumps to the due time.
 *
 * @module
 */

import type { Clock, Timer } from "../../../src/ports/runtime.ts";
import { isFake } from "./fake-timers.ts";
import { timerDelayMs } from "./timer-delay.ts";

interface Timers {
  readonly setTimeout: typeof setTimeout;
  readonly clearTimeout: typeof clearTimeout;
}

class WebTimer implements Timer {
  readonly #handle: ReturnType<typeof setTimeout>;
  /** The `clearTimeout` that matches the `setTimeout` used. A fake installed later could not cancel a real timer. */
  readonly #clear: typeof clearTimeout;

  constructor(timers: Timers, delayMs: number, wake: () => void, keepsAlive: boolean) {
    const { setTimeout: set, clearTimeout: clear } = timers;
    this.#handle = set(wake, delayMs);
    this.#clear = clear;
    if (!keepsAlive) this.setRef(false);
  }

  setRef(keepsAlive: boolean): void {
    // Edge runtimes and browsers give a number without `unref`; there is no process to keep alive.
    if (typeof this.#handle !== "object") return;
    if (keepsAlive) this.#handle.ref?.();
    else this.#handle.unref?.();
  }

  cancel(): void {
    const clear = this.#clear;
    clear(this.#handle);
  }
}

/** Creates the clock. Its functions do not use `this`, so they can be copied into another clock. */
export function createWebClock(): Clock {
  const clock = new WebClock();
  return {
    now: () => clock.now(),
    after: (delayMs, wake) => clock.timer(delayMs, wake, true),
    background: (delayMs, wake) => clock.timer(delayMs, wake, false),
  };
}

/** A clock that does not jump when `performance.now` is replaced or restored. */
class WebClock {
  /** The real timers, or `undefined` if the timers were already fake when the clock was created. */
  readonly #real: Timers | undefined = isFake(globalThis.setTimeout)
    ? undefined
    : { setTimeout: globalThis.setTimeout, clearTimeout: globalThis.clearTimeout };
  /** The latest and the first `performance.now` function seen, for detecting a replacement. */
  #source: unknown;
  #firstSource: unknown;
  #offsetMs = 0;
  #last = 0;

  now(): number {
    const { performance } = globalThis;
    const read = performance.now();
    const { now: source } = performance as { readonly now: unknown };
    if (source !== this.#source) {
      if (this.#source !== undefined) this.#offsetMs = this.#last - read;
      this.#firstSource ??= source;
      this.#source = source;
    }
    return this.#last = read + this.#offsetMs;
  }

  timer(givenMs: number, wake: () => void, keepsAlive: boolean): Timer {
    const delayMs = timerDelayMs(givenMs);
    const isReal = this.#real === undefined
      ? !isFake(setTimeout)
      : setTimeout === this.#real.setTimeout;
    if (isReal && this.#source === this.#firstSource) {
      return new WebTimer(globalThis, delayMs, wake, keepsAlive);
    }
    const dueAt = this.now() + delayMs;
    const cancel = (): void => {
      for (const timer of timers) timer.cancel();
    };
    const fire = (): void => {
      cancel();
      const behindMs = dueAt - this.now();
      if (behindMs > 0) this.#offsetMs += behindMs;
      wake();
    };
    const timers: Timer[] = [new WebTimer(globalThis, delayMs, fire, keepsAlive)];
    if (!isReal) timers.push(this.#realTimer(delayMs, fire, keepsAlive));
    return { cancel, setRef: (isRef) => timers.forEach((timer) => timer.setRef?.(isRef)) };
  }

  #realTimer(delayMs: number, wake: () => void, keepsAlive: boolean): Timer {
    if (this.#real !== undefined) return new WebTimer(this.#real, delayMs, wake, keepsAlive);
    // `AbortSignal.timeout` uses a native timer, which sinon does not replace.
    const signal = AbortSignal.timeout(delayMs);
    signal.addEventListener("abort", wake);
    return { cancel: () => signal.removeEventListener("abort", wake) };
  }
}
