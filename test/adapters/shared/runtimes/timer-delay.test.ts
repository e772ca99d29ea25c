/** The clocks of the core and of the adapters, over timers that drop a delay's fraction as a deployed Worker's do. */

import { afterEach, expect, test, vi } from "vitest";
import { createWebClock } from "../../../../adapters/shared/runtimes/web-clock.ts";
import { PLATFORM_CLOCK } from "../../../../adapters/shared/web/wait.ts";

afterEach(() => {
  vi.unstubAllGlobals();
});

test.each([
  ["the runtime's clock", createWebClock],
  ["the adapters' clock", () => PLATFORM_CLOCK],
])("%s has reached the due time when its timer fires", (_, create) => {
  let now = 1_000;
  vi.stubGlobal("performance", { now: () => now });
  vi.stubGlobal("setTimeout", (wake: () => void, delayMs: number) => {
    now += Math.trunc(delayMs);
    wake();
  });
  const clock = create();
  const elapsed: number[] = [];
  for (const delayMs of [0, 0.25, 1, 62.5]) {
    const since = clock.now();
    clock.after(delayMs, () => elapsed.push(clock.now() - since));
  }
  expect(elapsed).toEqual([0, 1, 1, 63]);
});
