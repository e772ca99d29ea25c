import { expect, test } from "vitest";
import { portsOf } from "./place.ts";

test("no port is drawn twice, by one worker or by two, until all are used", () => {
  const workers = [portsOf(1), portsOf(2)];
  const ports = workers.flatMap((worker) =>
    Array.from({ length: 6_000 }, () => worker.next().value)
  );
  expect(new Set(ports).size).toBe(12_000);
  expect([Math.min(...ports), Math.max(...ports)]).toEqual([20_000, 31_999]);
  expect(ports.slice(0, 6_000)).toContain(workers[0]?.next().value);
});
