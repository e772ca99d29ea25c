import { describe, expect, test } from "vitest";
import type { ObservedRole } from "../../../../src/model/role-event.ts";
import type { Member, Topology } from "../../../../src/model/topology.ts";
import { stepTopology, type TopologyEvent } from "../../../../src/topology/rules/topology.ts";
import { member } from "../../model/member.ts";

function topology(...members: Member[]): Topology {
  return { epoch: 0, members };
}

/** The steps at 1, 2, 3 … */
function after(start: Topology, ...events: TopologyEvent[]): Topology {
  return events.reduce((now, event, i) => stepTopology(now, event, i + 1), start);
}

function roles(of: Topology): Record<string, ObservedRole> {
  return Object.fromEntries(of.members.map((m) => [m.endpoint.id, m.role]));
}

function claims(id: string, generation?: number): TopologyEvent {
  const report = { role: "primary" as const };
  return {
    type: "reported",
    id,
    report: generation === undefined ? report : { ...report, generation },
  };
}

/** On a timeline: as a replica that receives changes of it. */
function follows(id: string, timeline?: number): TopologyEvent {
  const report = { role: "replica" as const };
  return {
    type: "reported",
    id,
    report: timeline === undefined ? report : { ...report, timeline, receiving: true },
  };
}

/** As they come second after second. */
function eachSecond(start: Topology, ...events: TopologyEvent[]): Topology {
  return events.reduce((now, event, i) => stepTopology(now, event, 1_000 * (i + 1)), start);
}

const declared = topology(member("a", { role: "primary" }), member("b"), member("c"));

describe("stepTopology() with generations", () => {
  test("takes the epoch from the first primary that reports a generation", () => {
    const known = after(declared, claims("a", 4));
    expect(known.epoch).toBe(4);
    expect(known.members[0]).toMatchObject({ role: "primary", generation: 4, confirmedAt: 1 });
  });

  test("follows a promotion and marks the old primary as outdated", () => {
    const moved = after(declared, claims("a", 1), claims("b", 2));
    expect(roles(moved)).toEqual({ a: "outdated", b: "primary", c: "replica" });
    expect(moved.epoch).toBe(2);
  });

  test("keeps a restarted old primary outdated until it follows the new primary", () => {
    const moved = after(declared, claims("a", 1), claims("b", 2));
    const zombie = after(moved, claims("a", 1), { type: "announced", id: "a", role: "primary" });
    expect(roles(zombie)["a"]).toBe("outdated");
    expect(roles(eachSecond(zombie, follows("a", 2), follows("a", 2)))["a"]).toBe("replica");
  });

  test("restores an outdated endpoint as the primary if it has the highest generation", () => {
    const back = after(declared, claims("a", 1), claims("b", 2), claims("a", 3));
    expect(roles(back)).toEqual({ a: "primary", b: "outdated", c: "replica" });
  });

  test("allows a readOnly and a writeOnly address of the same primary", () => {
    const further = topology(
      member("a", { role: "primary" }),
      member("readOnly", { access: "readOnly" }),
      member("writeOnly", { access: "writeOnly" }),
    );
    const both = after(further, claims("a", 1), claims("readOnly", 1), claims("writeOnly", 1));
    const alone = after(both, follows("a", 1), claims("readOnly", 1), claims("writeOnly", 1));
    expect(roles(alone)).toEqual({ a: "replica", readOnly: "primary", writeOnly: "primary" });
  });

  test.each([
    ["is being removed", member("b", { draining: true })],
    ["only reads", member("b", { access: "readOnly" })],
  ])("ignores the claim of an old primary that %s", (_, old) => {
    const full = (id: string, generation: number, transactions: number): TopologyEvent => ({
      type: "reported",
      id,
      report: { role: "primary", generation, transactions, followers: 0, position: 0 },
    });
    const start = topology(member("a", { role: "primary" }), old);
    const met = after(start, full("a", 2, 0), full("b", 1, 1));
    expect(roles(met)).toEqual({ a: "primary", b: "outdated" });
    expect(met.epoch).toBe(2);
  });

  test("keeps an old primary outdated after the new primary is removed", () => {
    const gone = after(declared, claims("a", 1), claims("b", 2), { type: "removed", id: "b" });
    expect(gone.epoch).toBe(2);
    expect(roles(after(gone, claims("a", 1)))).toEqual({ a: "outdated", c: "replica" });
  });

  test("keeps the first of two primaries of one generation until it steps down", () => {
    const both = after(declared, claims("b", 2), claims("c", 2), claims("c", 2), claims("c", 2));
    expect(roles(both)).toEqual({ a: "outdated", b: "primary", c: "outdated" });
    expect(roles(after(both, follows("b"), claims("c", 2)))["c"]).toBe("primary");
  });
});

describe("stepTopology() without generations", () => {
  test("prefers a reported role to a declared role", () => {
    expect(roles(after(declared, claims("b")))).toEqual({
      a: "outdated",
      b: "primary",
      c: "replica",
    });
  });

  test("keeps a primary that continues to confirm its role", () => {
    const quarrel = after(
      declared,
      claims("a"),
      claims("b"),
      claims("a"),
      claims("b"),
      claims("a"),
    );
    expect(roles(quarrel)).toEqual({ a: "primary", b: "outdated", c: "replica" });
  });

  test("accepts a claim that is repeated while the primary is silent", () => {
    const once = after(declared, claims("a"), claims("b"));
    expect(roles(once)["b"]).toBe("outdated");
    const again = stepTopology(once, claims("b"), 9);
    expect(roles(again)).toEqual({ a: "outdated", b: "primary", c: "replica" });
  });

  test("accepts the first claim of a replica promoted after the primary's last report", () => {
    const promoted = after(declared, claims("a"), follows("b"), claims("b"));
    expect(roles(promoted)).toEqual({ a: "outdated", b: "primary", c: "replica" });
  });

  test("keeps the primary if both endpoints last reported at the same instant", () => {
    const claimed = stepTopology(stepTopology(declared, claims("a"), 5), follows("b"), 5);
    expect(roles(stepTopology(claimed, claims("b"), 6))["a"]).toBe("primary");
  });

  test("prefers a primary with a generation to a claim without a generation", () => {
    const vague = after(declared, claims("a", 1), claims("b"), claims("b"));
    expect(roles(vague)).toEqual({ a: "primary", b: "outdated", c: "replica" });
  });
});

describe("stepTopology() with a role from a handshake", () => {
  test("accepts the role replica at once", () => {
    const told = after(declared, { type: "announced", id: "a", role: "replica" });
    expect(roles(told)["a"]).toBe("replica");
  });

  test("never makes an endpoint the primary", () => {
    const told: TopologyEvent = { type: "announced", id: "b", role: "primary" };
    expect(stepTopology(declared, told, 1)).toBe(declared);
    const unknown = topology(member("u", { role: "unknown" }));
    expect(stepTopology(unknown, { ...told, id: "u" }, 1)).toBe(unknown);
  });

  test("confirms the current primary once, and ignores repeats", () => {
    const told: TopologyEvent = { type: "announced", id: "a", role: "primary" };
    const once = stepTopology(declared, told, 1);
    expect(once.members[0]?.confirmedAt).toBe(1);
    expect(stepTopology(once, told, 2)).toBe(once);
  });
});

describe("stepTopology() with a failover command", () => {
  const switched: TopologyEvent = { type: "assigned", from: "a", to: "b" };

  test("switches the roles and ignores the old primary's claims", () => {
    const now = after(declared, claims("a", 1), switched, claims("a", 1));
    expect(roles(now)).toEqual({ a: "outdated", b: "primary", c: "replica" });
  });

  test("reverts if the target is a replica and the old primary claims the role", () => {
    const now = after(declared, claims("a", 1), switched, follows("b"), claims("a", 1));
    expect(roles(now)).toEqual({ a: "primary", b: "replica", c: "replica" });
  });

  test("lets a higher generation overrule the command", () => {
    const now = after(declared, claims("a", 1), switched, claims("c", 2));
    expect(roles(now)).toEqual({ a: "outdated", b: "outdated", c: "primary" });
  });

  test("keeps the role of a former primary that is already a replica", () => {
    expect(roles(after(declared, follows("a"), switched))["a"]).toBe("replica");
  });

  test("ignores a read-only, draining or unknown target", () => {
    const start = topology(
      member("a", { role: "primary" }),
      member("b", { access: "readOnly" }),
      member("c", { draining: true }),
    );
    expect(stepTopology(start, switched, 1)).toBe(start);
    expect(stepTopology(start, { ...switched, to: "c" }, 1)).toBe(start);
    expect(stepTopology(start, { ...switched, to: "nobody" }, 1)).toBe(start);
  });

  test("changes no role if the target is already the primary", () => {
    const now = after(declared, claims("b", 2));
    expect(stepTopology(now, switched, 9).members).toBe(now.members);
  });
});

describe("stepTopology() with added and removed endpoints", () => {
  test("adds an endpoint, but gives a second declared primary the role unknown", () => {
    const more = after(
      declared,
      { type: "added", member: member("d", { role: "primary" }) },
      { type: "added", member: member("e") },
    );
    expect(roles(more)).toMatchObject({ a: "primary", d: "unknown", e: "replica" });
  });

  test("ignores a duplicate id", () => {
    expect(stepTopology(declared, { type: "added", member: member("a") }, 1)).toBe(declared);
  });

  test("marks an endpoint as draining once, and then removes it", () => {
    const draining = after(declared, { type: "draining", id: "a" });
    expect(draining.members[0]?.draining).toBe(true);
    expect(stepTopology(draining, { type: "draining", id: "a" }, 9)).toBe(draining);
    expect(roles(after(draining, { type: "removed", id: "a" }))).not.toHaveProperty("a");
    expect(stepTopology(draining, { type: "removed", id: "nobody" }, 9)).toBe(draining);
  });

  test("lets another endpoint replace a draining primary", () => {
    const leaving = after(declared, claims("a", 1), { type: "draining", id: "a" }, claims("b", 1));
    expect(roles(leaving)).toEqual({ a: "outdated", b: "primary", c: "replica" });
  });
});

describe("stepTopology() with several addresses of one primary", () => {
  const start = topology(
    member("direct", { role: "primary" }),
    member("pooler", { role: "primary", access: "writeOnly" }),
    member("b"),
  );

  test("gives a write-only address the role primary too", () => {
    const both = after(start, claims("direct", 3), claims("pooler", 3), claims("direct", 3));
    expect(roles(both)).toMatchObject({ direct: "primary", pooler: "primary" });
  });

  test("does not treat the first reported generation as a failover", () => {
    expect(roles(after(start, claims("direct", 3)))["pooler"]).toBe("primary");
  });

  test("marks both addresses as outdated after a failover", () => {
    const moved = after(start, claims("direct", 3), claims("pooler", 3), claims("b", 4));
    expect(roles(moved)).toEqual({ direct: "outdated", pooler: "outdated", b: "primary" });
  });
});
