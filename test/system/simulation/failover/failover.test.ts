/**
 * Incidents of a cluster on virtual time, each run from one seed. A failing one prints its seed and the end of what
 * happened in it; `FAILOVER_SEED=n npm test -- test/system/simulation/failover` plays that one again, `FAILOVER_RUNS=n`
 * plays more, `npm run simulate -- --failovers n` very many.
 */

import { expect, test } from "vitest";
import { SEED } from "../../../support/seed.ts";
import { play } from "./play.ts";

const RUNS = Number(process.env["FAILOVER_RUNS"] ?? 1_000);
const given = process.env["FAILOVER_SEED"];
/** How much of a failing run is worth reading: the end, where it went wrong. */
const LINES = 80;

/** Those in which it was once shown that a plan was wrong. */
const FOUND = [
  // A primary that came back took the followers of one whose promotion was under way.
  2343,
  // A primary that came back waited for a new standby, while the only one of before was about to be promoted.
  12186,
  // One who had missed a reign took the followers of the next primary for those of one that was past.
  111_005,
  // A decision was forgotten as one answered that had heard of a longer list, which was never used.
  2_053_759,
  // An old primary that came back as a standby was taken for a candidate: its standbys of then pointed at it still.
  1_048_758,
  // One who had begun after the death of a candidate, promoted a moment before, took it for the primary of then.
  5_096_322,
  5_108_333,
  6_079_340,
  // Whoever was being promoted had as much as one that came back, while nobody who followed it answered.
  7_308_938,
];

function breachIn(seed: number): string | undefined {
  const { breach } = play(seed);
  if (breach === undefined) return undefined;
  const lines: string[] = [];
  play(seed, { tell: (at, what) => lines.push(`${at.toFixed(1)} ${what}`) });
  return `Seed ${seed}: ${breach}\n${lines.slice(-LINES).join("\n")}`;
}

function seeds(): number[] {
  if (given !== undefined) return [Number(given)];
  return [...FOUND, ...Array.from({ length: RUNS }, (_, n) => SEED + n)];
}

test("no simulated failover loses an acknowledged write, and every run converges", () => {
  for (const seed of seeds()) expect(breachIn(seed)).toBeUndefined();
}, 600_000);

test("play() is deterministic for a given seed", () => {
  const told = [1, 2].map(() => {
    const lines: string[] = [];
    play(7, { tell: (at, what) => lines.push(`${at} ${what}`) });
    return lines;
  });
  expect(told[0]?.length).toBeGreaterThan(50);
  expect(told[1]).toEqual(told[0]);
});
