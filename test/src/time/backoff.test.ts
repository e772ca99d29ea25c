import { expect, test } from "vitest";
import { backoffMs } from "../../../src/time/backoff.ts";

test("pauses double up to their limit, and keep their jitter there", () => {
  const pauses = (random: number) =>
    [1, 2, 3, 5_000].map((n) => backoffMs(n, random, { firstMs: 100, maxMs: 300 }));
  expect(pauses(0)).toEqual([50, 100, 150, 150]);
  expect(pauses(0.5)).toEqual([75, 150, 225, 225]);
});

test("a first pause of 0 stays 0", () => {
  expect(backoffMs(5_000, 0.5, { firstMs: 0, maxMs: 300 })).toBe(0);
});
