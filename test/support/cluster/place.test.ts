import { expect, test } from "vitest";
import { portsOf, WORKERS } from "./place.ts";

test("no port is drawn twice, by one worker or by several, until all are used", () => {
  const workers = Array.from({ length: WORKERS }, (_, i) => portsOf(i + 1));
  const ports = workers.flatMap((worker) =>
    Array.from({ length: 12_000 / WORKERS }, () => worker.next().value)
  );
  expect(new Set(ports).size).toBe(12_000);
  expect([Math.min(...ports), Math.max(...ports)]).toEqual([20_000, 31_999]);
  expect(ports.slice(0, 12_000 / WORKERS)).toContain(workers[0]?.next().value);
});
