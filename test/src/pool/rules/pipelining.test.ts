import { expect, test } from "vitest";
import type { Permits } from "../../../../src/pool/rules/permits.ts";
import { hasRoom, type Lane } from "../../../../src/pool/pipelining/rules/limits.ts";

/** How deep a pipeline gets in a full pool of ten connections. */
function depthOf(lane: Lane, costMs: number, statements: number): number {
  const permits = {
    inUse: 10,
    allowed: 10,
    pipelined: 0,
    pipelinedWrites: 0,
    waiting: statements - 10,
  } as Permits;
  let depth = 1;
  while (hasRoom(lane, depth, (depth + 1) * costMs, permits)) depth++;
  return depth;
}

test.each(
  [
    ["a few cheap reads share few connections", "read", 0.01, 30, 16],
    ["many lookups still use three connections", "read", 0.01, 150, 50],
    ["costlier reads are spread evenly", "read", 0.5, 150, 15],
    ["no read is queued behind more than 10 ms of work", "read", 2, 1_000, 5],
    ["writes that wait for a disk are spread evenly", "write", 0.3, 30, 3],
    ["cheap writes share few connections", "write", 0.01, 30, 8],
    ["at most eight writes share a connection", "write", 0.3, 1_000, 8],
    ["cheap writes exceed eight only up to twice their even share", "write", 0.01, 100, 20],
    ["at most 32 cheap writes share a connection", "write", 0.01, 1_000, 32],
  ] as const,
)("%s", (_, lane, costMs, statements, depth) => {
  expect(depthOf(lane, costMs, statements)).toBe(depth);
});

/** The depth of each pipeline in a burst of cheap writes, whose connections come one after the other. */
function burst(writes: number, allowed: number, pipelinedReads = 0): number[] {
  const permits = {
    inUse: 0,
    allowed,
    pipelined: pipelinedReads,
    pipelinedWrites: 0,
    waiting: writes,
  } as Permits;
  const depths = [];
  while (permits.waiting > 0) {
    permits.waiting--;
    permits.inUse++;
    let depth = 1;
    for (; permits.waiting > 0 && hasRoom("write", depth, (depth + 1) * 0.01, permits); depth++) {
      permits.waiting--;
      permits.pipelined++;
      permits.pipelinedWrites++;
    }
    depths.push(depth);
  }
  return depths;
}

test.each([2, 3, 10, 50])(
  "no write shares one of %i connections while each can have its own",
  (max) => {
    for (let writes = 1; writes <= max; writes++) {
      expect(burst(writes, max)).toHaveLength(writes);
      expect(burst(writes, max, 200), "beside reads in pipelines").toHaveLength(writes);
    }
  },
);

test.each([2, 3, 10, 50])(
  "up to twice as many writes as %i connections use all, and share them in pairs",
  (max) => {
    for (let writes = max + 1; writes <= 2 * max; writes++) {
      expect(burst(writes, max)).toHaveLength(max);
      expect(Math.max(...burst(writes, max))).toBe(2);
    }
  },
);
