/** `npm run simulate -- --platform --failovers n` plays very many of these runs. */

import { expect, test } from "vitest";
import { playPlatform } from "./play.ts";

const seeds = (count: number): number[] => Array.from({ length: count }, (_, n) => n + 1);

/** An old primary that was declared as a replica answered a new process before the declared primary. */
const FOUND = [1_156, 1_447, 1_892, 2_970];

test("processes write to the platform's primary in time, and never to another one", () => {
  const broken = [...FOUND, ...seeds(100)].map((seed) => playPlatform(seed)).filter(({ breach }) =>
    breach
  );
  expect(broken).toEqual([]);
}, 120_000);

test("the simulation detects processes that refuse the platform's primary", () => {
  const breaches = seeds(5).map((seed) => playPlatform(seed, { onHistoryChange: "refuse" }).breach);
  expect(breaches).toContainEqual(expect.stringMatching(/^no write to s\d in/));
});
