/**
 * Starts the client's own work: syncs, health checks and alerts. Promises and timers inherit the asynchronous context
 * of the code that creates them, so this work would otherwise belong for good to the request that came first.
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

/** Sets a timer that keeps neither the process alive nor the context of the running request. */
export function backgroundTimer(
  runtime: BackgroundRuntime,
  delayMs: number,
  wake: () => void,
): Timer {
  return inBackground(runtime, () => runtime.clock.background(delayMs, wake));
}
