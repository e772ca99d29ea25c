import { expect, test } from "vitest";
import { faultsOf, type Visit } from "./judge.ts";

const READ: Visit = {
  phase: { name: "healthy" },
  region: "near the replica",
  isolate: "fresh",
  method: "GET",
  minRows: 3,
  cookie: "a=b",
  atMs: 0,
  ms: 1,
};
const down = { name: "primary down", isReadOnly: true };
const behind = { ...down, lacksWrites: true };
const error = "timeout";

test.each<[string, Partial<Visit>]>([
  ["failed reads", { phase: down, error }],
  ["failed reads", { phase: behind, minRows: 0, error }],
  ["failed writes", { method: "POST", error }],
  ["missed writes", { rows: 2, cookie: "" }],
  ["missed writes", { rows: 2, phase: behind }],
  ["missed writes", { rows: NaN }],
])("finds %s in %j", (fault, visit) => {
  expect(faultsOf([{ ...READ, ...visit }])).toEqual([expect.stringContaining(fault)]);
});

test.each<Partial<Visit>>([
  { rows: 3 },
  { rows: 0, minRows: 0 },
  { phase: behind, error },
  { phase: down, method: "POST", error },
])("accepts %j", (visit) => {
  expect(faultsOf([{ ...READ, ...visit }])).toEqual([]);
});

test("finds writes that all wait for an old primary, but not a single slow one", () => {
  const phase = { name: "old primary silent", isDecided: true };
  const slow: Visit = { ...READ, phase, method: "POST", rows: 3, ms: 5_100 };
  expect(faultsOf([slow, slow])).toEqual([expect.stringContaining("connect timeout")]);
  expect(faultsOf([slow, { ...slow, ms: 100 }])).toEqual([]);
});
