/** When invocations start. A process costs a fifth of a second of CPU time, so the set-ups take turns. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Setup } from "./setups.ts";

const TURN_MS = 180;
/** Limits the rate of a set-up that has the turns to itself. */
const MIN_GAP_MS = 500;
/** On a busy machine the rate falls, instead of processes piling up. */
const MAX_RUNNING = 14;
const MAX_RUNNING_PER_SETUP = 3;

/** Without a store, holdfast's clients learn nothing from each other, so a low rate shows as much as a high one. */
function weightOf({ program, store }: Setup): number {
  if (store === "redis") return 2; // Node and Bun share a key.
  return store === "none" && program !== "pg" ? 1 : 3;
}

/** Starts invocations, without waiting for earlier ones, while `wantsMore` holds for a set-up. Then waits for all. */
export async function runArrivals(
  setups: readonly Setup[],
  wantsMore: (setup: Setup, started: number) => boolean,
  invoke: (setup: Setup, index: number) => Promise<void>,
): Promise<void> {
  const states = setups.map((setup) => ({ setup, started: 0, running: 0, lastAt: -Infinity }));
  const pending = new Set<Promise<void>>();
  for (;;) {
    const open = states.filter(({ setup, started }) => wantsMore(setup, started));
    if (open.length === 0) break;
    const now = performance.now();
    const [next] = open
      .filter(({ running, lastAt }) =>
        running < MAX_RUNNING_PER_SETUP && now - lastAt >= MIN_GAP_MS
      )
      .sort((a, b) => a.started / weightOf(a.setup) - b.started / weightOf(b.setup));
    if (next !== undefined && pending.size < MAX_RUNNING) {
      next.lastAt = now;
      next.running++;
      const invocation = invoke(next.setup, next.started++).finally(() => {
        next.running--;
        pending.delete(invocation);
      });
      pending.add(invocation);
    }
    await sleep(TURN_MS);
  }
  await Promise.all(pending);
}
