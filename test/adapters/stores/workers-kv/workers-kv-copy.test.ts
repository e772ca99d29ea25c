import { expect, test } from "vitest";
import { readCopy, writeCopy } from "../../../../adapters/stores/workers-kv/copy.ts";
import type { Snapshot } from "../../../../mod.ts";

const SNAPSHOT: Snapshot = {
  v: 1,
  origin: "o",
  version: 7,
  nextSyncMs: 1_000,
  spreadMs: 10,
  fleet: 3,
  probes: true,
  endpoints: [
    { id: "p", phase: "closed", round: 0, role: { role: "primary", generation: 2, agoMs: 5 } },
    { id: "q", phase: "closed", round: 1, ramp: { elapsedMs: 9_000, overMs: 10_000 } },
    {
      id: "r",
      phase: "open",
      round: 3,
      openForMs: 100,
      remainingMs: 2_500,
      lag: { lagMs: 7, agoMs: 1 },
    },
  ],
  assignment: { number: 1, from: "a", to: "p", agoMs: 50 },
};

test("readCopy() ages a snapshot by the time since it was written", () => {
  expect(readCopy(writeCopy(SNAPSHOT, 1_000), 3_000)).toEqual({
    ...SNAPSHOT,
    endpoints: [
      {
        id: "p",
        phase: "closed",
        round: 0,
        role: { role: "primary", generation: 2, agoMs: 2_005 },
      },
      { id: "q", phase: "closed", round: 1 },
      {
        id: "r",
        phase: "open",
        round: 3,
        openForMs: 2_100,
        remainingMs: 500,
        lag: { lagMs: 7, agoMs: 2_001 },
      },
    ],
    assignment: { number: 1, from: "a", to: "p", agoMs: 2_050 },
  });
});

test("readCopy() treats a timestamp in the future as an age of 0", () => {
  expect(readCopy(writeCopy(SNAPSHOT, 9_000), 3_000)).toEqual(SNAPSHOT);
});

test.each(["", "null", "[]", "{}", '{"v":1,"at":1}', '{"v":1,"at":"x","snapshot":{}}', "{ half"])(
  "readCopy() returns undefined for %s",
  (text) => {
    expect(readCopy(text, 1)).toBeUndefined();
  },
);
