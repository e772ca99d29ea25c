import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Access, Role } from "../../../../src/model/endpoint.ts";
import { READ_PREFERENCE_MODES } from "../../../../src/model/read-preference.ts";
import type { Topology } from "../../../../src/model/topology.ts";
import type { RoleReport } from "../../../../src/model/role-report.ts";
import { decideClaims } from "../../../../src/topology/rules/primary-claims.ts";
import { route } from "../../../../src/routing/rules/route.ts";
import { stepTopology, type TopologyEvent } from "../../../../src/topology/rules/topology.ts";
import { member } from "../../model/member.ts";

const ids = ["a", "b", "c", "d"] as const;
const anyId = fc.constantFrom(...ids);
const anyRole = fc.constantFrom<Role>("primary", "replica");
const anyAccess = fc.constantFrom<Access>("readWrite", "readWrite", "readOnly", "writeOnly");
const anyReport: fc.Arbitrary<RoleReport> = fc.oneof(
  fc.record({ role: anyRole }),
  fc.record({
    role: fc.constant<Role>("replica"),
    timeline: fc.integer({ min: 1, max: 4 }),
    receiving: fc.boolean(),
  }),
  fc.record({ role: fc.constant<Role>("primary"), generation: fc.integer({ min: 1, max: 4 }) }),
);

const anyEvent: fc.Arbitrary<TopologyEvent> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({ type: fc.constant("reported"), id: anyId, report: anyReport }),
  },
  { weight: 2, arbitrary: fc.record({ type: fc.constant("announced"), id: anyId, role: anyRole }) },
  fc.record({ type: fc.constant("assigned"), from: anyId, to: anyId }),
  fc.record({ type: fc.constant("draining"), id: anyId }),
  fc.record({ type: fc.constant("removed"), id: anyId }),
  fc.record({
    type: fc.constant("added"),
    member: fc.tuple(anyId, anyRole, anyAccess).map(([id, role, access]) =>
      member(id, { role, access })
    ),
  }),
);

/** Events with the pauses before them; a pause may be none. */
const anyHistory = fc.array(fc.tuple(anyEvent, fc.nat(3)), { maxLength: 40 });

function everyStep(
  history: readonly (readonly [TopologyEvent, number])[],
  check: (before: Topology, event: TopologyEvent, after: Topology) => void,
  onHistoryChange: "follow" | "refuse" = "follow",
): void {
  let topology: Topology = {
    epoch: 0,
    members: [member("a", { role: "primary" }), member("b"), member("c", { role: "unknown" })],
  };
  let now = 0;
  for (const [event, pause] of history) {
    now += pause;
    const next = stepTopology(topology, event, now, { failover: "manual", onHistoryChange });
    check(topology, event, next);
    topology = next;
  }
}

const MANY = { numRuns: 1_000 };

test("stepTopology() never yields two primaries", async () => {
  await fc.assert(
    fc.property(anyHistory, (history) => {
      everyStep(history, (_before, _event, { members }) => {
        const primaries = members.filter((m) => {
          return m.role === "primary" && m.endpoint.access === "readWrite";
        });
        expect(primaries.length).toBeLessThanOrEqual(1);
      });
    }),
    MANY,
  );
});

/** With everything by which two primaries are compared. */
const anyFullReport: fc.Arbitrary<RoleReport> = fc.oneof(
  fc.record({
    role: fc.constant<Role>("replica"),
    timeline: fc.integer({ min: 1, max: 4 }),
    receiving: fc.boolean(),
    transactions: fc.nat(300),
    replicatedAt: fc.nat(5_000),
  }),
  fc.record({
    role: fc.constant<Role>("primary"),
    generation: fc.integer({ min: 1, max: 4 }),
    followers: fc.nat(2),
    transactions: fc.nat(300),
    position: fc.nat(3_000_000),
  }),
);

test("decideClaims() changes nothing after stepTopology() has handled a report", async () => {
  const anyWord = fc.oneof(
    {
      weight: 5,
      arbitrary: fc.record({ type: fc.constant("reported"), id: anyId, report: anyFullReport }),
    },
    fc.record({ type: fc.constant("missed"), id: anyId }),
    anyEvent,
  );
  await fc.assert(
    fc.property(fc.array(fc.tuple(anyWord, fc.nat(6_000)), { maxLength: 30 }), (history) => {
      let topology: Topology = {
        epoch: 0,
        members: [member("a", { role: "primary" }), member("b")],
      };
      let now = 0;
      for (const [event, pause] of history) {
        now += pause;
        topology = stepTopology(topology, event, now);
        if (event.type === "reported") expect(decideClaims(topology, now)).toEqual(topology);
      }
    }),
    MANY,
  );
});

test("with 'refuse', the epoch never falls, and only a primary's claim or a command raises it", async () => {
  await fc.assert(
    fc.property(anyHistory, (history) => {
      everyStep(history, (before, event, after) => {
        // What was counted is given up for the database's own generation.
        if (before.generations !== true && after.generations === true) return;
        expect(after.epoch).toBeGreaterThanOrEqual(before.epoch);
        const raising = before.generations === true ? ["reported"] : ["reported", "assigned"];
        if (after.epoch > before.epoch) expect(raising).toContain(event.type);
      }, "refuse");
    }),
  );
});

test("stepTopology() returns the same object exactly when nothing changed", async () => {
  await fc.assert(
    fc.property(anyHistory, (history) => {
      everyStep(history, (before, _event, after) => {
        expect(JSON.stringify(after) === JSON.stringify(before)).toBe(after === before);
      });
    }),
    MANY,
  );
});

test("stepTopology() replaces only changed members, mutates nothing and keeps their load", async () => {
  await fc.assert(
    fc.property(anyHistory, (history) => {
      everyStep(history, (before, event, after) => {
        const old = new Map(before.members.map((m) => [m.endpoint.id, m]));
        const frozen = JSON.stringify(before);
        stepTopology(before, event, 1_000_000);
        expect(JSON.stringify(before)).toBe(frozen);
        for (const m of after.members) {
          const was = old.get(m.endpoint.id);
          if (was === undefined) continue;
          expect(m.load).toBe(was.load);
          expect(JSON.stringify(m) === JSON.stringify(was)).toBe(m === was);
        }
      });
    }),
  );
});

test("only a role check or an operator command makes an endpoint the primary", async () => {
  await fc.assert(
    fc.property(anyHistory, (history) => {
      everyStep(history, (before, event, after) => {
        for (const m of after.members) {
          const was = before.members.find((o) => o.endpoint.id === m.endpoint.id);
          if (was === undefined || was.role === "primary" || m.role !== "primary") continue;
          expect(["reported", "assigned"]).toContain(event.type);
        }
      });
    }),
  );
});

test("with 'refuse', an endpoint whose generation is below the epoch gets no traffic without a command", async () => {
  await fc.assert(
    fc.property(anyHistory, (history) => {
      everyStep(history, (before, event, after) => {
        if (event.type !== "reported" || event.report.generation === undefined) return;
        if (event.report.role !== "primary" || event.report.generation >= before.epoch) return;
        if (before.generations !== true || before.assignment?.to === event.id) return;
        const claimant = after.members.find((m) => m.endpoint.id === event.id);
        if (claimant === undefined) return;
        expect(claimant.role).toBe("outdated");
        for (const mode of READ_PREFERENCE_MODES) {
          for (const work of ["read", "write"] as const) {
            const preference = { mode, tags: [], latencyWindowMs: 15, maxLagMs: undefined };
            expect(route(after.members, { work, preference }).flat()).not.toContain(claimant);
          }
        }
      }, "refuse");
    }),
    MANY,
  );
});

test("the highest generation becomes the primary, in any order of claims", async () => {
  const generations = fc.uniqueArray(fc.integer({ min: 1, max: 50 }), {
    minLength: 3,
    maxLength: 3,
  });
  await fc.assert(
    fc.property(generations, fc.array(anyId, { maxLength: 30 }), (all, order) => {
      const claimants = ["a", "b", "c"];
      let topology: Topology = {
        epoch: 0,
        members: [member("a", { role: "primary" }), member("b"), member("c")],
      };
      let now = 0;
      for (const id of [...order, ...claimants]) {
        const generation = all[claimants.indexOf(id)];
        if (generation === undefined) continue;
        const report: RoleReport = { role: "primary", generation };
        topology = stepTopology(topology, { type: "reported", id, report }, ++now);
      }
      const best = claimants[all.indexOf(Math.max(...all))];
      expect(topology.members.filter((m) => m.role === "primary").map((m) => m.endpoint.id))
        .toEqual([best]);
      expect(topology.epoch).toBe(Math.max(...all));
    }),
  );
});

test("after any history, a sole repeated claim wins if all other endpoints report replica", async () => {
  await fc.assert(
    fc.property(anyHistory, anyId, (history, id) => {
      let topology: Topology = { epoch: 0, members: ids.map((each) => member(each)) };
      let now = 0;
      for (const [event] of history) {
        if (event.type === "removed" || event.type === "draining") continue;
        topology = stepTopology(topology, event, ++now);
      }
      const generation = topology.epoch + 1;
      // The first round may still make a former primary outdated. It is a replica again after two more reports.
      for (const each of [...ids, ...ids, ...ids]) {
        const report: RoleReport = each === id
          ? { role: "primary", generation }
          : { role: "replica", timeline: generation, receiving: true };
        topology = stepTopology(topology, { type: "reported", id: each, report }, now += 1_000);
      }
      for (const m of topology.members) {
        expect(m.role).toBe(m.endpoint.id === id ? "primary" : "replica");
      }
    }),
  );
});

test("a lone endpoint gets the role that it would get beside one without a say", async () => {
  const id = fc.constant("a");
  const report = fc.record({
    role: anyRole,
    generation: fc.integer({ min: 1, max: 3 }),
    system: fc.constantFrom("1", "2"),
    server: fc.constantFrom("x", "y"),
    followers: fc.nat(2),
    transactions: fc.nat(200),
    forkedAt: fc.nat(200),
    refusesWrites: fc.boolean(),
    isReadOnly: fc.boolean(),
  }, { requiredKeys: ["role"] });
  const earlier: fc.Arbitrary<TopologyEvent> = fc.oneof(
    fc.record({ type: fc.constantFrom("announced", "hinted"), id, role: anyRole }),
    fc.record({ type: fc.constantFrom("missed", "draining"), id }),
    fc.record({ type: fc.constant("assigned"), from: id, to: id }),
  );
  const facts = fc.record({
    role: fc.constantFrom("unknown", "primary", "replica"),
    access: anyAccess,
  });
  await fc.assert(
    fc.property(facts, fc.array(earlier, { maxLength: 2 }), report, (given, events, lastReport) => {
      const all: TopologyEvent[] = [...events, { type: "reported", id: "a", report: lastReport }];
      const after = (...members: Topology["members"]) =>
        all.reduce<Topology>((before, event, now) => stepTopology(before, event, now), {
          epoch: 0,
          members,
        });
      const beside = after(member("a", given), member("b", { access: "readOnly", draining: true }));
      expect(after(member("a", given))).toEqual({ ...beside, members: beside.members.slice(0, 1) });
    }),
    { numRuns: 2_000 },
  );
});
