import { describe, expect, test } from "vitest";
import type { ObservedRole } from "../../../../src/model/role-event.ts";
import type { Member, Topology } from "../../../../src/model/topology.ts";
import type { RoleReport } from "../../../../src/model/role-report.ts";
import {
  nextRejoinStatus,
  type RejoinStatus,
} from "../../../../src/topology/rules/rejoin-status.ts";
import { stepTopology, type TopologyEvent } from "../../../../src/topology/rules/topology.ts";
import { member } from "../../model/member.ts";

function topology(...members: Member[]): Topology {
  return { epoch: 0, members };
}

function says(id: string, report: RoleReport): TopologyEvent {
  return { type: "reported", id, report };
}

function primary(id: string, generation: number, system?: string): TopologyEvent {
  return says(id, { role: "primary", generation, ...(system === undefined ? {} : { system }) });
}

function replica(id: string, timeline: number, rest: Partial<RoleReport> = {}): TopologyEvent {
  return says(id, { role: "replica", timeline, receiving: true, ...rest });
}

/** Each so many milliseconds after the one before. */
function after(start: Topology, everyMs: number, ...events: TopologyEvent[]): Topology {
  return events.reduce((now, event, i) => stepTopology(now, event, everyMs * (i + 1)), start);
}

function roles(of: Topology): Record<string, ObservedRole> {
  return Object.fromEntries(of.members.map((m) => [m.endpoint.id, m.role]));
}

const declared = topology(member("a", { role: "primary" }), member("b"), member("c"));
const moved = after(declared, 1, primary("a", 1), replica("c", 1), primary("b", 2));

describe("a replica on an older timeline", () => {
  test("is outdated once a newer primary exists, until it reports the new timeline", () => {
    expect(roles(moved)).toEqual({ a: "outdated", b: "primary", c: "outdated" });
    expect(roles(stepTopology(moved, replica("c", 1), 10))["c"]).toBe("outdated");
    expect(roles(stepTopology(moved, replica("c", 2), 10))["c"]).toBe("replica");
  });

  test("is judged by the newest timeline that it has reported", () => {
    const back = stepTopology(moved, replica("c", 2), 10);
    // Its receiver is being started again: the newest it has shown counts.
    expect(roles(stepTopology(back, replica("c", 1, { receiving: false }), 20))["c"]).toBe(
      "replica",
    );
    const lost = stepTopology(stepTopology(moved, { type: "removed", id: "c" }, 1), {
      type: "added",
      member: member("d"),
    }, 2);
    expect(roles(stepTopology(lost, replica("d", 1), 3))["d"]).toBe("outdated");
    expect(roles(stepTopology(lost, says("d", { role: "replica", replayedTimeline: 1 }), 3))["d"])
      .toBe("replica");
  });
});

describe("an old primary that reports itself as a replica", () => {
  test("rejoins after two health checks a second apart show the new timeline", () => {
    const once = stepTopology(moved, replica("a", 2), 10_000);
    expect(roles(once)["a"]).toBe("outdated");
    expect(roles(stepTopology(once, replica("a", 2), 10_999))["a"]).toBe("outdated");
    expect(roles(stepTopology(once, replica("a", 2), 11_000))["a"]).toBe("replica");
  });

  test("restarts the count if its WAL stream drops or changes timeline in between", () => {
    const flickers = [replica("a", 2), replica("a", 1), replica("a", 2, { receiving: false })];
    for (const flicker of [flickers[1], flickers[2]]) {
      if (flicker === undefined) continue;
      const shaky = stepTopology(stepTopology(moved, replica("a", 2), 10_000), flicker, 11_000);
      expect(roles(stepTopology(shaky, replica("a", 2), 12_000))["a"]).toBe("outdated");
      expect(roles(after(shaky, 10_000, replica("a", 2), replica("a", 2)))["a"]).toBe("replica");
    }
  });

  test("rejoins at once after replaying WAL of the new timeline", () => {
    const report: RoleReport = { role: "replica", replayedTimeline: 2 };
    expect(roles(stepTopology(moved, says("a", report), 10))["a"]).toBe("replica");
  });

  test("stays outdated if neither a health check nor a handshake reports its timeline", () => {
    const silent = after(
      moved,
      5_000,
      says("a", { role: "replica" }),
      says("a", { role: "replica" }),
    );
    expect(roles(silent)["a"]).toBe("outdated");
    expect(roles(stepTopology(moved, { type: "announced", id: "a", role: "replica" }, 9))["a"])
      .toBe(
        "outdated",
      );
  });

  test("rejoins at once if the database has no generations", () => {
    const swapped = after(
      declared,
      1,
      says("b", { role: "primary" }),
      says("a", { role: "replica" }),
    );
    expect(roles(swapped)).toEqual({ a: "replica", b: "primary", c: "replica" });
  });
});

describe("the epoch", () => {
  test("counts primary changes, or equals the database's generation if there is one", () => {
    const first = stepTopology(declared, says("a", { role: "primary" }), 1);
    expect(first.epoch).toBe(0);
    const assigned = stepTopology(first, { type: "assigned", from: "a", to: "b" }, 2);
    expect(assigned.epoch).toBe(1);
    const changed = after(
      assigned,
      10,
      says("c", { role: "replica" }),
      says("c", { role: "primary" }),
    );
    expect(changed).toMatchObject({ epoch: 2 });
    expect(stepTopology(changed, primary("c", 1), 99)).toMatchObject({
      epoch: 1,
      generations: true,
    });
  });
});

describe("a server with another system identifier", () => {
  const known = after(declared, 1, primary("a", 1, "X"));

  test.each<[string, TopologyEvent]>([
    ["a primary of a higher timeline", primary("b", 9, "Y")],
    ["a replica", replica("b", 9, { system: "Y" })],
  ])("is foreign as %s, and does not change the epoch", (_, word) => {
    const strange = stepTopology(known, word, 5);
    expect(roles(strange)).toEqual({ a: "primary", b: "foreign", c: "replica" });
    expect(strange.epoch).toBe(1);
    for (
      const event of [
        { type: "assigned", from: "a", to: "b" },
        { type: "announced", id: "b", role: "replica" },
      ] as const
    ) expect(roles(stepTopology(strange, event, 6))["b"]).toBe("foreign");
    expect(roles(stepTopology(strange, replica("b", 1, { system: "X" }), 7))["b"]).toBe("replica");
  });

  test("is foreign even if it is checked before the declared primary", () => {
    const early = after(declared, 1, primary("c", 5, "Y"), primary("a", 1, "X"));
    expect(early.system).toBe("X");
    expect(roles(early)["c"]).toBe("foreign");
  });

  test("is foreign even if two replicas agree against the declared primary", () => {
    const two = after(
      declared,
      1,
      replica("b", 1, { system: "X" }),
      replica("c", 1, { system: "X" }),
    );
    expect(roles(stepTopology(two, primary("a", 1, "Y"), 3))).toEqual({
      a: "primary",
      b: "foreign",
      c: "foreign",
    });
  });

  test("is accepted once the former cluster's last server is removed", () => {
    const strange = after(
      known,
      1,
      replica("b", 1, { system: "Y" }),
      replica("c", 1, { system: "Y" }),
      { type: "removed", id: "a" },
      primary("b", 1, "Y"),
      replica("c", 1, { system: "Y" }),
    );
    expect(roles(strange)).toEqual({ b: "primary", c: "replica" });
  });
});

describe("the rejoin status of an endpoint", () => {
  function tell(role: ObservedRole, report: RoleReport, now: number, before?: RejoinStatus) {
    const one = member("a", { role, generation: 1, system: "Y" });
    const of = { ...moved, system: "X" };
    return nextRejoinStatus(before, { topology: of, member: one, report }, now);
  }

  test("reports each state once, with advice", () => {
    const still = tell("outdated", { role: "primary", generation: 1 }, 1);
    expect(still).toMatchObject({ state: "stillPrimary", since: 1 });
    expect(still?.because).toContain(
      'Stop it, so that no other client writes to it either, and start it as a replica of "b"',
    );
    expect(tell("outdated", { role: "primary", generation: 1 }, 2, still)).toBe(still);
    const late: RoleReport = { role: "replica", timeline: 1, receiving: false };
    const following = tell("outdated", late, 1_000, still);
    expect(following).toMatchObject({ state: "following", since: 1_000 });
    expect(tell("outdated", late, 5_999, following)).toBe(following);
    const diverged = tell("outdated", late, 6_000, following);
    expect(diverged?.state).toBe("diverged");
    expect(diverged?.because).toContain("pg_rewind");
    expect(tell("outdated", late, 9_000, diverged)).toBe(diverged);
    const back = tell("replica", { role: "replica", timeline: 2 }, 9_500, diverged);
    expect(back?.state).toBe("takenBack");
    expect(tell("replica", { role: "replica", timeline: 2 }, 9_999, back)).toBe(back);
  });

  test("is undefined for an endpoint that was never outdated", () => {
    expect(tell("replica", { role: "replica" }, 1)).toBeUndefined();
  });

  test("names a missing grant or a different system identifier", () => {
    expect(tell("outdated", { role: "replica" }, 1)?.because).toContain("grant pg_monitor");
    expect(tell("foreign", { role: "replica" }, 1)).toMatchObject({
      state: "foreign",
      because: expect.stringContaining("system identifier is Y, and not X"),
    });
  });
});
