import { afterEach, expect, test, vi } from "vitest";
import { uniqueId } from "../../../../adapters/shared/runtimes/unique-id.ts";

afterEach(() => void vi.useRealTimers());

test("ids are UUIDs of version 7, and no two are the same", () => {
  const ids = Array.from({ length: 10_000 }, uniqueId);
  expect(new Set(ids).size).toBe(ids.length);
  for (const id of ids) {
    expect(id).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
  }
});

// Random keys change another page of the index each time: 4.7 kB of WAL for a write and its token, beside 0.5 kB.
test("ids sort by creation time as strings", () => {
  vi.useFakeTimers({ toFake: ["Date"], now: Date.UTC(2026, 0, 1) });
  const ids = Array.from({ length: 100 }, (_, n) => {
    vi.setSystemTime(Date.UTC(2026, 0, 1) + n ** 5);
    return uniqueId();
  });
  expect(ids.toSorted()).toEqual(ids);
});
