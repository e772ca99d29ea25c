import { expect, test } from "vitest";
import { FROZEN } from "./events.ts";
import type { CheckedCall } from "./history.ts";
import { faultsOf } from "./judge.ts";
import { SETUPS } from "./setups.ts";
import { shortTable, timesTable } from "./tables.ts";

const READ: CheckedCall = {
  setup: { name: "node", program: "node", store: "none" },
  phase: { name: "healthy" },
  distance: "near",
  atMs: 0,
  ms: 10,
  port: 1,
  key: undefined,
  rowsFound: 0,
};

test.each<[string, Partial<CheckedCall>]>([
  ["failed reads: 1 (refused)", { error: "refused" }],
  ["failed writes: 1 (refused)", { key: "a", error: "refused" }],
  ["lost writes: 1", { key: "a" }],
  ["repeated writes: 1", { key: "a", rowsFound: 2 }],
  ["the replica got 0 of 1 calls", { phase: { name: "healthy", port: 2, expectsReads: true } }],
])("finds the fault %s", (fault, change) => {
  expect(faultsOf([{ ...READ, ...change }])).toEqual([`healthy, near, node: ${fault}`]);
});

test("accepts a slow read, a failed write in a failover, and any result of the bare driver", () => {
  expect(faultsOf([
    { ...READ, ms: 20_000 },
    { ...READ, key: "a", error: "ambiguous", phase: { name: "failover", writesMayFail: true } },
    { ...READ, key: "b", setup: { name: "pg", program: "pg", store: "none" } },
  ])).toEqual([]);
});

test("the tables count the time of failed reads, and not that of writes", () => {
  const healthy = { ...READ, setup: SETUPS[0] ?? READ.setup };
  const frozen = { ...healthy, phase: { name: FROZEN } };
  const calls = [healthy, frozen, { ...frozen, ms: 5_000, error: "timeout" }, {
    ...frozen,
    key: "a",
  }];
  expect(shortTable(calls).replaceAll(/ +/g, " ")).toContain("| 1 of 3 | 0 of 1 | 1 |");
  expect(timesTable(calls).rows[0]).toContain("10 → 2,505 ms");
});
