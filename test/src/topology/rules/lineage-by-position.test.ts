/** Which replicas serve after a failover, for a role that may not see the timeline of their streams. */

import { expect, test } from "vitest";
import type { Topology } from "../../../../src/model/topology.ts";
import type { RoleReport } from "../../../../src/model/role-report.ts";
import { comparedWith } from "../../../../src/topology/rules/lineage.ts";
import { findMember } from "../../../../src/topology/rules/members.ts";
import { stepTopology } from "../../../../src/topology/rules/topology.ts";
import { member } from "../../model/member.ts";

const FORK = 5_000;
type Reports = Readonly<Record<string, RoleReport>>;

function primary(generation: number, position: number, followers = 1): RoleReport {
  return { role: "primary", generation, position, followers, server: `of ${generation}` };
}

function replica(receivedPosition: number, receiving = true): RoleReport {
  return { role: "replica", replayedTimeline: 1, receiving, receivedPosition };
}

/** "a" was the primary, and "b" has just replaced it. */
class Cluster {
  topology: Topology = {
    epoch: 0,
    members: [member("a", { role: "primary" }), member("b"), member("c")],
  };
  #now = 0;

  constructor() {
    this.hear({ a: primary(1, FORK, 2), b: replica(FORK), c: replica(FORK) });
    this.topology = stepTopology(this.topology, { type: "missed", id: "a" }, this.#now += 200);
    this.hear({ b: primary(2, FORK + 56), c: replica(FORK, false) });
  }

  hear(reports: Reports): void {
    this.#now += 200;
    for (const [id, report] of Object.entries(reports)) {
      this.topology = stepTopology(this.topology, { type: "reported", id, report }, this.#now++);
    }
  }

  /** The roles that an endpoint has in turn during ten seconds of probes. */
  rolesOf(id: string, reports: (round: number) => Reports): readonly unknown[] {
    const roles = Array.from({ length: 50 }, (_, round) => {
      this.hear(reports(round));
      return findMember(this.topology, id)?.role;
    });
    return roles.filter((role, i) => role !== roles[i - 1]);
  }
}

const busy = (round: number): number => FORK + 1_000 * (round + 1);

test.each([
  ["an old primary", "a", "idle", () => FORK + 56],
  ["an old primary", "a", "busy", busy],
  ["another replica", "c", "idle", () => FORK + 56],
  ["another replica", "c", "busy", busy],
])("%s (%s) that keeps pace with the %s primary rejoins and stays a replica", (_, id, __, at) => {
  const cluster = new Cluster();
  const roles = cluster.rolesOf(id, (i) => ({ [id]: replica(at(i)), b: primary(2, at(i)) }));
  expect(roles).toEqual(["outdated", "replica"]);
  expect(cluster.rolesOf(id, () => ({ [id]: replica(0, false) }))).toEqual(["replica"]);
});

test("a timeline that the control file has shown is not forgotten", () => {
  const cluster = new Cluster();
  const shown = (i: number): Reports => ({
    a: { role: "replica", replayedTimeline: i === 0 ? 2 : 1 },
  });
  expect(cluster.rolesOf("a", shown)).toEqual(["replica"]);
});

test.each<[string, (round: number) => Reports]>([
  ["has diverged", () => ({ c: replica(FORK + 800), b: primary(2, FORK + 56) })],
  [
    "has diverged, and the primary passes it",
    (i) => ({ c: replica(busy(9)), b: primary(2, busy(i)) }),
  ],
  ["stays at the fork", () => ({ c: replica(FORK), b: primary(2, FORK + 56) })],
  ["has no WAL receiver", () => ({ c: replica(FORK + 56, false), b: primary(2, FORK + 56) })],
  [
    "has a WAL receiver only intermittently",
    (i) => ({ c: replica(FORK + 56, i % 3 > 0), b: primary(2, FORK + 56) }),
  ],
  [
    "matches a primary without followers",
    (i) => ({ c: replica(busy(i)), b: primary(2, busy(i), 0) }),
  ],
  ["follows a busier primary", (i) => ({ c: replica(busy(2 * i + 1)), b: primary(2, busy(i)) })],
  ["follows a slower primary", (i) => ({ c: replica(busy(i)), b: primary(2, busy(2 * i + 1)) })],
  ["is not compared with the primary", (i) => ({ c: replica(busy(i)) })],
  [
    "follows the old primary, which writes just as much",
    (i) => ({ c: replica(busy(i)), a: primary(1, busy(i)), b: primary(2, busy(i), 2) }),
  ],
])("a replica stays outdated if it %s", (_, reports) => {
  expect(new Cluster().rolesOf("c", reports)).toEqual(["outdated"]);
});

test("a running old primary does not block a replica that clearly follows the new primary", () => {
  const reports = (i: number): Reports => ({
    c: replica(busy(i)),
    a: primary(1, FORK),
    b: primary(2, busy(i), 2),
  });
  expect(new Cluster().rolesOf("c", reports)).toEqual(["outdated", "replica"]);
});

test("the primary's position is compared only while a replica's timeline is unconfirmed", () => {
  const cluster = new Cluster();
  const compared = (): readonly string[] =>
    cluster.topology.members.flatMap((one) => comparedWith(cluster.topology, one))
      .map(({ endpoint }) => endpoint.id);
  expect(compared()).toEqual([]);
  cluster.hear({ c: replica(FORK + 56) });
  expect(compared()).toEqual(["b"]);
  cluster.rolesOf("c", () => ({ c: replica(FORK + 56), b: primary(2, FORK + 56) }));
  expect(compared()).toEqual([]);
});
