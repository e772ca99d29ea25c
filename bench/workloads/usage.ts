/**
 * What a process has used, from Linux's `/proc`.
 *
 * @module
 */

import { readdirSync, readFileSync } from "node:fs";

/** The largest resident set so far. `getrusage` would also count what the parent had when it forked. */
export function peakMbOf(pid: number): number {
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1_024;
}

/** Of all threads. `schedstat` counts nanoseconds, `stat` only ticks of 10 ms. */
export function cpuMicrosOf(pid: number): number {
  return readdirSync(`/proc/${pid}/task`)
    .map((thread) =>
      Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10)
    )
    .reduce((sum, nanos) => sum + nanos / 1_000, 0);
}
