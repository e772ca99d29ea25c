/** What an isolate makes of the snapshots it gets. */

import { describe, expect, test } from "vitest";
import {
  type Circuit,
  CIRCUIT_DEFAULTS,
  closedCircuit,
  stepCircuit,
} from "../../../../src/health/rules/circuit-breaker.ts";
import { adopt, type OwnView, validMs } from "../../../../src/sharing/rules/adopt.ts";
import { type CachedEndpoint, merge } from "../../../../src/sharing/rules/merge.ts";
import { outage, Stage, up } from "./stage.ts";

describe("merge()", () => {
  test("converts circuit durations to instants on the local clock", () => {
    const stage = outage().at(1_400);
    const [primary, replica] = merge(undefined, stage.snapshot(), 50).endpoints;
    expect(primary).toMatchObject({ phase: "closed", held: false, removed: false });
    expect(replica).toMatchObject({ phase: "open", openedAt: -350, until: 650 });
  });

  test("converts the ages of ramps, roles and lags to the local clock", () => {
    const role = { role: "replica", generation: 3, agoMs: 100 } as const;
    const stage = new Stage().report("a", { a: { ...up, role, lag: { lagMs: 9, agoMs: 100 } } });
    stage.command({ type: "isolate", endpoint: "a" }).command({ type: "release", endpoint: "a" });
    const [entry] = merge(undefined, stage.at(400).snapshot(), 10_000).endpoints;
    expect(entry).toMatchObject({
      ramp: { startedAt: 9_600, overMs: 10_000 },
      role: { role: "replica", generation: 3, at: 9_500 },
      lag: { lagMs: 9, at: 9_500 },
    });
  });

  test("ignores an older version, and refreshes the times for the same version", () => {
    const stage = outage();
    const held = merge(undefined, stage.snapshot(), 0);
    const older = { ...stage.snapshot(), version: held.version - 1 };
    expect(merge(held, older, 5)).toBe(held);
    expect(merge(held, stage.snapshot(), 5)).toMatchObject({ takenAt: 5 });
  });

  test("accepts a snapshot with a new origin, whatever its version", () => {
    const held = merge(undefined, outage().snapshot(), 0);
    const other = { ...new Stage().snapshot(), origin: "another" };
    expect(merge(held, other, 5)).toMatchObject({ origin: "another", version: 0, endpoints: [] });
  });
});

const CLOSED: CachedEndpoint = {
  id: "replica",
  phase: "closed",
  held: false,
  accused: false,
  openings: 0,
  openedAt: 0,
  until: 0,
  because: "",
  ramp: undefined,
  role: undefined,
  lag: undefined,
  removed: false,
};
const OPEN: CachedEndpoint = { ...CLOSED, phase: "open", openedAt: 9_000, until: 11_000 };
const HELD: CachedEndpoint = { ...CLOSED, held: true, openedAt: 9_000 };
const AROUND = { now: 10_000, fleet: 100, nextSyncMs: 1_000, trialsAreShared: true, random: 0.5 };
const OWN: OwnView = { circuit: closedCircuit, answeredAt: 8_000, adopted: undefined };
const OWN_OPEN: Circuit = {
  phase: "open",
  until: 10_500,
  openings: 1,
  wasOpenedElsewhere: false,
  round: 2,
};
const ISOLATED: Circuit = { phase: "isolated", round: 1 };

describe("adopt() with an open shared circuit", () => {
  test("opens the local circuit for the shared cooldown plus the snapshot's validity", () => {
    expect(validMs(1_000)).toBe(5_000);
    expect(validMs(10_000)).toBe(30_000);
    const expected = {
      event: { type: "openedElsewhere", until: 16_000 },
      ramp: undefined,
      adopted: { kind: "open" },
    };
    expect(adopt(OPEN, OWN, AROUND)).toEqual(expected);
    expect(adopt({ ...OPEN, phase: "halfOpen" }, OWN, AROUND)).toEqual(expected);
    expect(adopt({ ...OPEN, until: 2_000 }, OWN, AROUND).event).toEqual({
      type: "openedElsewhere",
      until: 15_000,
    });
  });

  test("keeps the local circuit closed if the endpoint has responded since", () => {
    const knowsBetter = { ...OWN, answeredAt: 9_500 };
    expect(adopt(OPEN, knowsBetter, AROUND)).toEqual({
      event: undefined,
      ramp: undefined,
      adopted: undefined,
    });
    // Its own circuit has opened since that answer.
    expect(adopt(OPEN, { ...knowsBetter, circuit: OWN_OPEN }, AROUND).event?.type).toBe(
      "openedElsewhere",
    );
  });

  test("extends a locally opened circuit to the shared cooldown", () => {
    const { event } = adopt(OPEN, { ...OWN, circuit: OWN_OPEN }, AROUND);
    expect(event && stepCircuit(OWN_OPEN, event, 10_000, CIRCUIT_DEFAULTS)).toMatchObject({
      phase: "open",
      until: 16_000,
      wasOpenedElsewhere: false,
    });
  });

  test("closes the adopted circuit after a passed trial, and joins the slow start", () => {
    const ramp = { startedAt: 9_900, overMs: 10_000 };
    const adopted = { kind: "open" } as const;
    const toldCircuit: Circuit = { ...OWN_OPEN, wasOpenedElsewhere: true };
    expect(adopt({ ...CLOSED, ramp }, { ...OWN, circuit: toldCircuit, adopted }, AROUND)).toEqual({
      event: { type: "recovered" },
      ramp,
      adopted: undefined,
    });
    expect(adopt({ ...CLOSED, ramp }, { ...OWN, adopted }, AROUND)).toEqual({
      event: undefined,
      ramp,
      adopted: undefined,
    });
  });

  test("leaves a locally opened circuit alone if nothing was adopted", () => {
    expect(adopt(CLOSED, { ...OWN, circuit: OWN_OPEN }, AROUND).event).toBeUndefined();
  });
});

describe("adopt() with a held endpoint (down, but the last of its role)", () => {
  test("delays its trial so that the fleet makes about twenty trials a second", () => {
    const turnAt = (around: Partial<typeof AROUND>): number | undefined => {
      return adopt(HELD, OWN, { ...AROUND, ...around }).adopted?.turnAt;
    };
    expect(turnAt({})).toBe(15_000);
    expect(turnAt({ random: 0 })).toBe(10_000);
    expect(turnAt({ random: 0.999_999, fleet: 200 })).toBeCloseTo(30_000, 0);
    // Its circuit opens in any case: one trial at a time.
    expect(adopt(HELD, OWN, { ...AROUND, random: 0 }).event).toEqual({
      type: "openedElsewhere",
      until: 10_000,
    });
  });

  test("extends the delay one sync at a time, so that the delay ends if syncs stop", () => {
    const late = { ...AROUND, random: 0.999_999, fleet: 20_000 };
    const first = adopt(HELD, OWN, late);
    expect(first.event).toEqual({ type: "openedElsewhere", until: 15_000 });
    const circuit = stepCircuit(
      OWN.circuit,
      first.event ?? { type: "alive" },
      10_000,
      CIRCUIT_DEFAULTS,
    );
    const next = adopt(HELD, { ...OWN, circuit, adopted: first.adopted }, { ...late, now: 11_000 });
    expect(next.event).toEqual({ type: "openedElsewhere", until: 16_000 });
    expect(next.adopted?.turnAt).toBe(first.adopted?.turnAt);
  });

  test("delays once for each opening of the local circuit", () => {
    let own = OWN;
    const hesitates = (now: number): boolean => {
      const { event, adopted } = adopt(HELD, own, { ...AROUND, now });
      const circuit = event ? stepCircuit(own.circuit, event, now, CIRCUIT_DEFAULTS) : own.circuit;
      own = { ...own, circuit, adopted };
      return event !== undefined;
    };
    expect([hesitates(10_000), hesitates(15_000), hesitates(15_000)]).toEqual([true, false, false]);
    // The trial at the end of its hesitation fails.
    const failure = {
      type: "failure",
      totals: { calls: 1, failures: 1, slow: 0 },
      random: 0,
    } as const;
    const trying = stepCircuit(own.circuit, { type: "trial" }, 15_000, CIRCUIT_DEFAULTS);
    own = { ...own, circuit: stepCircuit(trying, failure, 15_000, CIRCUIT_DEFAULTS) };
    expect([hesitates(15_000), hesitates(20_000)]).toEqual([true, false]);
  });

  test("does not delay if the endpoint responds locally", () => {
    expect(adopt(HELD, { ...OWN, answeredAt: 9_500 }, AROUND)).toEqual({
      event: undefined,
      ramp: undefined,
      adopted: { kind: "held", round: 0 },
    });
  });

  test("ends the delay when another process gets a response", () => {
    const adopted = { kind: "held", round: 2 } as const;
    expect(adopt(CLOSED, { ...OWN, circuit: OWN_OPEN, adopted }, AROUND)).toEqual({
      event: { type: "alive" },
      adopted: undefined,
    });
  });
});

describe("adopt() with an endpoint isolated by an operator", () => {
  const adopted = { kind: "isolated" } as const;
  const isolated: CachedEndpoint = { ...CLOSED, phase: "isolated" };

  test("isolates the local circuit once", () => {
    const first = adopt(isolated, OWN, AROUND);
    expect(first).toEqual({ event: { type: "isolate" }, ramp: undefined, adopted });
    const again = adopt(isolated, { ...OWN, circuit: ISOLATED, adopted }, AROUND);
    expect(again).toEqual({ event: undefined, ramp: undefined, adopted });
  });

  test.each([CLOSED, OPEN, HELD])(
    "releases when the shared isolation ends, whatever the shared phase (%#)",
    (entry) => {
      const { event, adopted: after } = adopt(
        entry,
        { ...OWN, circuit: ISOLATED, adopted },
        AROUND,
      );
      expect(event).toEqual({ type: "release" });
      expect(after).toBeUndefined();
    },
  );

  test.each([CLOSED, OPEN, HELD])(
    "never releases a local isolation (%#)",
    (entry) => {
      const { event, adopted: after } = adopt(entry, { ...OWN, circuit: ISOLATED }, AROUND);
      expect(event).toBeUndefined();
      expect(after).toBeUndefined();
    },
  );
});
