/**
 * The short mode, in which CI runs the tests (like `go test -short`). `test/README.md` lists what it leaves out.
 *
 * @module
 */

import process from "node:process";

export const IS_SHORT: boolean = process.env["HOLDFAST_SHORT"] === "1";

/** How many seeds of a slow simulation or property are played: all, or a fifth in the short mode. */
export function seedCount(all: number): number {
  return IS_SHORT ? Math.ceil(all / 5) : all;
}

/** The files that the short mode leaves out. Each comment names the nearest test that still runs. */
export const LONG_FILES: readonly string[] = [
  // These two test the simulations and the benchmarks, not holdfast.
  "test/system/simulation/**/planted.test.ts",
  "test/bench/**",
  // `fleet.test.ts` beside it, with up to 1,000 isolates.
  "test/system/simulation/fleet/large.test.ts",
  // `readme/readme.test.ts` beside it, and `test/system/simulation/invocations/`.
  "test/system/fleet/fleet.test.ts",
  // `real.test.ts` beside it.
  "test/system/soak/virtual.test.ts",
  // `shared-state.test.ts` beside it, and `test/src/sharing/`.
  "test/system/workerd/shared-load.test.ts",
  // `connectors.test.ts` beside it checks the limits, without measuring memory.
  "test/adapters/apps/http/results/memory.test.ts",
  // `test/package/examples/platforms.test.ts` type-checks an application with this store.
  "test/adapters/stores/deno-kv/types.test.ts",
];
