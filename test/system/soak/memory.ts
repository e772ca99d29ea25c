/**
 * What a process holds, read after a collection.
 */

import { readdirSync } from "node:fs";
import process from "node:process";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

const MB = 1024 * 1024;

/** What this process holds just now. */
export interface Held {
  /** Without compiled code, which grows by some tenths of a megabyte as rare paths are optimised. */
  readonly heapMb: number;
  readonly rssMb: number;
  /** Open file descriptors; `NaN` where there is no `/proc`. */
  readonly descriptors: number;
}

/** Collects all garbage, and lets the finalizers run. */
export async function collectGarbage(): Promise<void> {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as (how: object) => void; // the flag puts it there
  // What a finalizer or a closing handle still holds goes one turn later.
  for (let round = 0; round < 3; round++) {
    // Any other collection keeps the pages that a busy time took: 130 MB of them, seen with 6 MB in use.
    collect({ type: "major", execution: "sync", flavor: "last-resort" });
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Collects what can be collected, then looks. */
export async function held(): Promise<Held> {
  await collectGarbage();
  const { rss } = process.memoryUsage();
  const heapUsed = getHeapSpaceStatistics()
    .filter((space) => !/code|trusted/.test(space.space_name))
    .reduce((sum, space) => sum + space.space_used_size, 0);
  return { heapMb: heapUsed / MB, rssMb: rss / MB, descriptors: descriptors() };
}

function descriptors(): number {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    return NaN;
  }
}
