/** The store's record of changes. */

import { expect, test } from "vitest";
import { decodeCluster, encodeCluster } from "../../../../src/sharing/rules/codec.ts";
import { toCluster } from "../../../../src/sharing/rules/read-state.ts";
import { MAX_CHANGES } from "../../../../src/model/shared-state.ts";
import { outage, Stage, up } from "./stage.ts";

const failed = { silent: true, silentForMs: 0, failure: "connections fail (ECONNREFUSED)" };
const as = (role: "primary" | "replica") => ({ ...up, role: { role, agoMs: 0 } });
const changes = (stage: Stage, id: string) =>
  (stage.entry(id).changes ?? []).map(({ change }) => change);

function toggle(stage: Stage, endpoint: string, times: number): Stage {
  for (let i = 0; i < times; i++) {
    stage.command({ type: "isolate", endpoint }).command({ type: "release", endpoint });
  }
  return stage;
}

test("an outage is dated by its first failure, and ends with an answer", () => {
  const stage = new Stage().report("x", { a: failed }).at(20_000).report("y", { a: failed });
  expect(changes(stage.at(600_000).report("z", { a: {} }).tick(), "a")).toEqual(["down"]);
  expect(stage.report("z", { a: up }).entry("a").changes).toEqual([
    { change: "back", agoMs: 0, because: "it answers again" },
    { change: "down", agoMs: 600_000, because: failed.failure },
  ]);
});

test("one failure is no outage, and neither are failures between the answers of others", () => {
  const stage = new Stage().report("x", { a: failed });
  stage.at(20_000).report("x", { a: { ...failed, silentForMs: 20_000 } });
  for (let i = 3; i < 10; i++) {
    stage.at(i * 10_000).report("near", { a: up }).at(i * 10_000 + 1).report(`far${i}`, {
      a: failed,
    });
  }
  expect(changes(stage, "a")).toEqual([]);
});

test("a failover that is commanded and then reported is one change, and the first primary is none", () => {
  const stage = new Stage().report("x", { a: as("primary"), b: as("replica") });
  stage.at(1_000).command({ type: "failover", from: "a", to: "b" });
  stage.at(2_000).report("x", { a: as("replica"), b: as("primary") });
  expect([changes(stage, "a"), changes(stage, "b")]).toEqual([[], ["primary"]]);
  stage.at(3_000).report("x", { a: as("primary"), b: as("replica") });
  expect(changes(stage, "a")).toEqual(["primary"]);
});

test("changes outlast two days without traffic", () => {
  const stage = toggle(new Stage(), "a", 1).at(172_800_000).tick();
  expect(stage.cluster.endpoints).toEqual([]);
  expect(stage.report("x", { a: up }).entry("a").changes).toMatchObject([
    { change: "released", agoMs: 172_800_000 },
    { change: "isolated" },
  ]);
});

test("a change that a wrong clock dated in the future ages from now on", () => {
  const stage = toggle(new Stage().at(86_400_000), "a", 1).at(0).tick().at(5_000);
  expect(stage.entry("a").changes?.[0]?.agoMs).toBe(5_000);
});

test("a full record keeps the outage that has not ended", () => {
  const stage = toggle(outage().at(5_000), "other", MAX_CHANGES);
  expect(stage.cluster.changes).toHaveLength(MAX_CHANGES);
  expect(stage.entry("replica").changes).toMatchObject([{ change: "down", agoMs: 4_000 }]);
});

test("more isolations than the record holds cause no further writes", () => {
  const stage = new Stage();
  for (let i = 0; i < MAX_CHANGES + 5; i++) stage.command({ type: "isolate", endpoint: `e${i}` });
  const { version } = stage.cluster;
  expect(stage.tick().cluster.version).toBe(version);
});

test("a reader that knows only endpoints keeps the changes when it writes", () => {
  const { cluster } = outage();
  const rewritten = JSON.stringify(toCluster(JSON.parse(encodeCluster(cluster))));
  expect(cluster.changes).toHaveLength(1);
  expect(decodeCluster(rewritten)).toEqual(cluster);
});

/** `a` was the primary, and `b` is since the minute 2. `c` has not followed. */
function afterFailover(): Stage {
  const stage = new Stage();
  const decide = (id: string, generation: number, reason: "found" | "promoted") => {
    const role = { role: "primary" as const, generation, agoMs: 0 };
    const decision = { reason, system: "1", generation, agoMs: 0 };
    const after = Math.max(0, ...stage.cluster.endpoints.map((one) => one.decision?.number ?? 0));
    stage.report("x", { [id]: { ...up, role, decision } }, { proposal: { after, assignment: 0 } });
  };
  decide("a", 1, "found");
  stage.at(119_000).report("x", { c: as("replica") }).at(120_000);
  decide("b", 2, "promoted");
  return stage.at(125_000).report("x", { c: { ...up, outdatedAgoMs: 0 } });
}

const withPrimary = (generation: number) => ({
  [generation === 1 ? "a" : "b"]: {
    ...up,
    role: { role: "primary" as const, generation, agoMs: 0 },
  },
  c: as("replica"),
});

test("a replica is outdated from the failover on, and that stays recorded when it rejoins", () => {
  const stage = afterFailover().at(200_000).report("x", withPrimary(2));
  expect(stage.entry("c").roleChanges).toEqual([
    { change: "rejoined", agoMs: 0, because: "it follows the primary" },
    { change: "outdated", agoMs: 80_000, because: "not following the primary" },
  ]);
  expect(changes(stage, "c"), "no outage").toEqual([]);
});

test("a process that has not heard of the failover does not end that time", () => {
  const stage = afterFailover().at(126_000).report("late", withPrimary(1));
  expect(stage.entry("c").roleChanges).toMatchObject([{ change: "outdated" }]);
});

test("a time as outdated is stored in the words that every reader of the format keeps", () => {
  const { cluster } = afterFailover();
  expect(encodeCluster(cluster)).not.toMatch(/@(outdated|rejoined|foreign)/);
  expect(decodeCluster(encodeCluster(cluster))).toMatchObject({ changes: cluster.changes });
});
