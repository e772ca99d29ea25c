import { expect, test } from "vitest";
import type { RoleReport } from "../../../../src/model/role-report.ts";
import type { Topology } from "../../../../src/model/topology.ts";
import { member } from "../../model/member.ts";
import { after, cluster, primary, promoted, replica, roles, type Word } from "./words.ts";

/** After how many seconds of the same answers `b` has the role. */
function secondsUntilFollowed(start: Topology, answers: Record<string, RoleReport | "silence">) {
  let topology = start;
  for (let second = 0; second < 100; second++) {
    const words = Object.entries(answers).map(([id, answer]): Word => [100 + second, id, answer]);
    topology = after(topology, ...words);
    if (roles(topology)["b"] === "primary") return second;
  }
  return Infinity;
}

test.each([
  ["has no followers, and a replica has more transactions", 0, 50, 40],
  ["has followers", 1, 50, 10],
  ["has no followers, and no replica has more transactions", 0, 20, 10],
])(
  "the wait for a lone primary of the same timeline that %s",
  (_, followers, ofReplica, seconds) => {
    const start = after(cluster("a", "b", "c"), [0, "a", primary(2, 50)], [
      0,
      "c",
      replica(2, ofReplica),
    ]);
    const b = primary(2, 30, { followers });
    expect(secondsUntilFollowed(start, { a: "silence", b, c: replica(2, ofReplica, false) })).toBe(
      seconds,
    );
  },
);

test.each(
  [
    ["has yet to be asked", {}, 5],
    ["does not answer", { c: "silence" }, 0],
  ] as const,
)(
  "the wait for a promoted server that lacks transactions, while a third one %s",
  (_, third, seconds) => {
    const members = ["a", "b", "c"].map((id) => member(id, { role: "unknown" }));
    const start = after({ epoch: 0, members }, [0, "a", primary(1, 50)]);
    expect(secondsUntilFollowed(start, { a: "silence", ...third, b: promoted(2, 30) })).toBe(
      seconds,
    );
  },
);
