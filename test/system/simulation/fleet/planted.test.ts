/**
 * The simulation of fleets can fail: bugs are planted in the machine, and must be found.
 */

import { expect, test } from "vitest";
import type { Cluster, SharedEndpoint } from "../../../../src/sharing/rules/state.ts";
import { bounds } from "./bounds.ts";
import { play } from "./fleet.ts";
import { away, CALM, MACHINE, type Machine, type Plan, type Region, storeAway } from "./plan.ts";

const MINUTE_MS = 60_000;
const SOUTH: readonly Region[] = ["south"];

/** A replica is away for four minutes, unless something else is said. */
function breachOf(bug: Partial<Machine>, plan: Partial<Plan> = {}): string {
  const whole = {
    ...CALM,
    changes: away("replica1", 3 * MINUTE_MS, 7 * MINUTE_MS),
    machine: { ...MACHINE, ...bug },
    ...plan,
  };
  const forMs = 8 * MINUTE_MS + bounds(whole).backMs;
  return play({ ...whole, forMs }).breach ?? "none";
}

/** Where no bug is planted none is found: the plans below are fair. */
test.each<[string, Partial<Plan>]>([
  ["a replica outage", {}],
  ["a replica outage and a prober", { prober: true }],
  ["a replica unreachable from one region", {
    changes: away("replica1", 3 * MINUTE_MS, 7 * MINUTE_MS, SOUTH),
  }],
  ["a primary outage", { changes: away("primary", 3 * MINUTE_MS, 7 * MINUTE_MS) }],
  ["a false reporter", { liar: true }],
  ["1,000 isolates", { isolates: 1_000 }],
  ["a store outage", { changes: storeAway(3 * MINUTE_MS, 7 * MINUTE_MS) }],
])("play() reports no violation with %s", (_, plan) => {
  expect(breachOf({}, plan)).toBe("none");
});

/** A machine whose every new state is changed. */
function stepping(change: (endpoint: SharedEndpoint) => SharedEndpoint): Partial<Machine> {
  return {
    step: (...args) => {
      const after: Cluster = MACHINE.step(...args);
      const endpoints = after.endpoints.map(change);
      const isSame = endpoints.every((one, n) => one === after.endpoints[n]);
      return isSame ? after : { ...after, version: after.version + 1, endpoints };
    },
  };
}

/** Whoever is accused by so many is out, whatever the rest says. */
function credulous(accusers: number): Partial<Machine> {
  return {
    step: (cluster, event, now, context) => {
      const after = MACHINE.step(cluster, event, now, context);
      const endpoints = after.endpoints.map((one): SharedEndpoint => {
        if (one.circuit.phase !== "closed" || one.accusers.length < accusers) return one;
        const { round } = one.circuit;
        const until = now + 1_000;
        const because = "somebody said so";
        return {
          ...one,
          accusers: [],
          circuit: {
            phase: "open",
            round: round + 1,
            since: now,
            pausedAt: now,
            until,
            openings: 1,
            because,
          },
        };
      });
      return { ...after, version: after.version + 1, endpoints };
    },
  };
}

test("play() detects a shared circuit opened by one false reporter", () => {
  expect(breachOf(credulous(1), { liar: true, changes: [] }))
    .toMatch(/was opened for everyone, but only 0 %/);
});

test("play() detects a shared circuit opened by one region's outage", () => {
  const changes = away("replica1", 3 * MINUTE_MS, 7 * MINUTE_MS, SOUTH);
  expect(breachOf(credulous(5), { changes }))
    .toMatch(/replica1 was opened for everyone, but only 30 %/);
});

test("play() detects that the only primary's shared circuit was opened", () => {
  const changes = away("primary", 3 * MINUTE_MS, 7 * MINUTE_MS);
  expect(breachOf(credulous(60), { changes })).toMatch(/the only primary was taken from everyone/);
});

test("play() detects an outage that is never shared", () => {
  const deaf = stepping((one) => {
    const { suspicion, ...rest } = one;
    return one.accusers.length > 0 || suspicion ? { ...rest, accusers: [] } : one;
  });
  expect(breachOf(deaf)).toMatch(/the store let everybody go there/);
});

test("play() detects two concurrent trials of one endpoint", () => {
  const step: Machine["step"] = (cluster, ...rest) => {
    const endpoints = cluster.endpoints.map((one) => {
      if (one.circuit.phase !== "open") return one;
      const { trial: _, ...circuit } = one.circuit;
      return { ...one, circuit };
    });
    return MACHINE.step({ ...cluster, endpoints }, ...rest);
  };
  expect(breachOf({ step })).toMatch(/two live trials/);
});

test("play() detects health checks that do not back off", () => {
  const hasty = stepping((one) => {
    return one.circuit.phase !== "open" || one.circuit.trial !== undefined ||
        one.circuit.until === 0
      ? one
      : { ...one, circuit: { ...one.circuit, until: 0 } };
  });
  // Trials end soon enough for one after the other: nothing else holds them back.
  const rules = { ...CALM.rules, trialTimeoutMs: 100 };
  expect(breachOf(hasty, { rules })).toMatch(/looks\/s at replica1/);
});

test("play() detects trials of a held endpoint that scale with the fleet", () => {
  const adopt: Machine["adopt"] = (entry, own, around) => {
    const adoption = MACHINE.adopt(entry, own, around);
    if (!entry.held || adoption.event?.type !== "openedElsewhere") return adoption;
    return { ...adoption, event: { type: "alive" } };
  };
  const changes = away("primary", 3 * MINUTE_MS, 7 * MINUTE_MS);
  expect(breachOf({ adopt }, { changes, isolates: 1_000 }))
    .toMatch(/trials\/s at primary of those who were told/);
});

test("play() detects store load that scales with the fleet", () => {
  const snapshotOf: Machine["snapshotOf"] = (...args) => ({
    ...MACHINE.snapshotOf(...args),
    nextSyncMs: 1_000,
    spreadMs: 0,
  });
  const rules = { ...CALM.rules, syncsPerSecond: 20 };
  expect(breachOf({ snapshotOf }, { rules })).toMatch(/calls\/s at the store/);
});

test("play() detects a recovered endpoint that never gets its traffic back", () => {
  const adopt: Machine["adopt"] = (...args) => {
    const adoption = MACHINE.adopt(...args);
    const { event } = adoption;
    if (event?.type === "recovered") return { ...adoption, event: undefined };
    return event?.type === "openedElsewhere"
      ? { ...adoption, event: { type: "openedElsewhere", until: Infinity } }
      : adoption;
  };
  expect(breachOf({ adopt })).toMatch(/replica1 does not get its share/);
});

test("play() detects a circuit kept open by lost trial results", () => {
  const step: Machine["step"] = (cluster, event, ...rest) => {
    const hasResult = event.type === "report" && event.report.endpoints.some(({ trial }) => trial);
    return hasResult ? cluster : MACHINE.step(cluster, event, ...rest);
  };
  expect(breachOf({ step })).toMatch(/replica1 (had its full share back|does not get)/);
});

test("play() detects a cold isolate that ignores an open shared circuit", () => {
  const adopt: Machine["adopt"] = (entry, own, around) => {
    return own.answeredAt === -Infinity && entry.phase === "open"
      ? { event: undefined, ramp: undefined, adopted: undefined }
      : MACHINE.adopt(entry, own, around);
  };
  expect(breachOf({ adopt })).toMatch(/was told that replica1 is out, has no answer/);
});

test("play() detects a decreasing version", () => {
  const step: Machine["step"] = (...args) => {
    const after = MACHINE.step(...args);
    return after.version > 3 ? { ...after, version: 0 } : after;
  };
  expect(breachOf({ step })).toMatch(/the version fell/);
});
