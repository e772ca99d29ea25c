import { expect, test } from "vitest";
import { ConcurrencyLimit } from "../../../../adapters/apps/http/limits/concurrency.ts";

test("a full concurrency limit grants no slot until one is released or expires", () => {
  const limit = new ConcurrencyLimit(2);
  const first = limit.acquire(0, 100);
  const second = limit.acquire(0, 100);
  expect(limit.acquire(50, 100)).toBeUndefined();
  first?.release();
  expect(limit.acquire(50, 1_000)).toBeDefined();
  second?.renew(90, 100);
  expect(limit.acquire(150, 100)).toBeUndefined();
  expect(limit.acquire(190, 100)).toBeDefined();
});
