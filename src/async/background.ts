/**
 * Starts the client's own work: syncs, health checks and alerts. Promises and timers inherit the asynchronous context
 * of the code that creates them, so this work would otherwise belong for good to the request that came first. Work
 * that calls the application's functions for a request leaves only the render of Next.js.
 *
 * @module
 */

import type { Runtime, Timer } from "../ports/runtime.ts";

/** A runtime, or a pool. */
interface BackgroundRuntime {
  readonly clock: Runtime["clock"];
  readonly outsideRequest?: Runtime["outsideRequest"];
}

/** Runs `work` at once, outside the context of the running request. */
export function inBackground<T>(runtime: BackgroundRuntime, work: () => T): T {
  return runtime.outsideRequest ? runtime.outsideRequest(work) : work();
}

/** Runs `work` at once, with the running request's values of `AsyncLocalStorage`, but outside its render. */
export function outsideRender<T>(runtime: Runtime, work: () => T): T {
  return runtime.outsideRender ? runtime.outsideRender(work) : work();
}

/** Sets a timer that keeps neither the process alive nor the context of the running request. */
export function backgroundTimer(
  runtime: BackgroundRuntime,
  delayMs: number,
  wake: () => void,
): Timer {
  return inBackground(runtime, () => runtime.clock.background(delayMs, wake));
}
