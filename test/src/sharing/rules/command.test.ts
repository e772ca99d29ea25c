/** What a person wants done; and that it is told. */

import { expect, test } from "vitest";
import type { Command } from "../../../../src/model/shared-state.ts";
import { down, outage, Stage, up } from "./stage.ts";

test.each<Command>([
  { type: "isolate", endpoint: "replica" },
  { type: "remove", endpoint: "replica" },
  { type: "failover", from: "primary", to: "replica" },
])("the command $type is idempotent", (command) => {
  const stage = new Stage().all(2, { primary: up, replica: up }).command(command);
  const before = stage.cluster;
  expect(stage.command(command).cluster).toBe(before);
});

test.each<Command>([
  { type: "release", endpoint: "replica" },
  { type: "add", endpoint: "replica" },
  { type: "failback" },
  { type: "isolate", endpoint: "x".repeat(129) },
])("a redundant or invalid $type command changes nothing", (command) => {
  const stage = new Stage().all(2, { primary: up, replica: up });
  const before = stage.cluster;
  expect(stage.command(command).cluster).toBe(before);
});

test("an unreported endpoint can be isolated, and no report ends the isolation", () => {
  const stage = new Stage().command({ type: "isolate", endpoint: "replica" });
  stage.all(5, { replica: up }).at(90_000).all(5, { replica: down }).at(200_000).tick();
  expect(stage.entry("replica")).toMatchObject({ phase: "isolated", round: 1 });
  expect(stage.entry("replica").remainingMs).toBeUndefined();
});

test("a released endpoint returns with slow start", () => {
  const stage = new Stage().command({ type: "isolate", endpoint: "replica" });
  stage.at(5_000).command({ type: "release", endpoint: "replica" });
  expect(stage.entry("replica")).toMatchObject({ phase: "closed", ramp: { elapsedMs: 0 } });
});

test("a removed endpoint ignores reports, and returns closed with slow start when added", () => {
  const stage = outage().command({ type: "remove", endpoint: "replica" });
  expect(stage.entry("replica")).toMatchObject({ phase: "closed", removed: true });
  stage.at(2_000).all(5, { replica: down });
  expect(stage.phase("replica")).toBe("closed");
  stage.command({ type: "add", endpoint: "replica" });
  expect(stage.entry("replica")).toMatchObject({ phase: "closed", ramp: { elapsedMs: 0 } });
  expect(stage.entry("replica").removed).toBeUndefined();
});

test("removing and adding an endpoint keeps its isolation", () => {
  const stage = new Stage().command({ type: "isolate", endpoint: "replica" });
  stage.command({ type: "remove", endpoint: "replica" });
  stage.command({ type: "add", endpoint: "replica" });
  expect(stage.phase("replica")).toBe("isolated");
});

test.each(["isolate", "remove"] as const)(
  "%s of the last available endpoint changes an open endpoint to held",
  (type) => {
    const stage = outage().at(1_500).command({ type, endpoint: "primary" });
    expect(stage.entry("replica")).toMatchObject({
      phase: "closed",
      held: true,
      openForMs: 500,
    });
  },
);

test("failovers are numbered, and a failback reverses the last failover", () => {
  const stage = new Stage().command({ type: "failover", from: "a", to: "b" });
  expect(stage.snapshot().assignment).toEqual({ number: 1, from: "a", to: "b", agoMs: 0 });
  stage.command({ type: "failback" });
  expect(stage.snapshot().assignment).toEqual({
    number: 2,
    from: "b",
    to: "a",
    back: true,
    agoMs: 0,
  });
});

test("the version rises only when the shared state changes materially", () => {
  const stage = new Stage();
  const news = (what: () => unknown): number => {
    const before = stage.cluster.version;
    what();
    return stage.cluster.version - before;
  };
  const primary = { ...up, role: { role: "primary", generation: 1, agoMs: 0 } } as const;
  const promoted = { role: { role: "primary", generation: 2, agoMs: 0 } } as const;
  expect(news(() => stage.report("a0", { primary, replica: up }))).toBe(1);
  expect(news(() => stage.all(5, { primary, replica: up }))).toBe(0);
  expect(news(() => stage.report("a0", { replica: { lag: { lagMs: 5, agoMs: 0 } } }))).toBe(0);
  expect(news(() => stage.at(1_000).tick())).toBe(0);
  expect(news(() => stage.all(2, { replica: down }))).toBe(0);
  expect(news(() => stage.report("a3", { replica: down }))).toBe(1);
  expect(news(() => stage.claim("a0", "replica"))).toBe(0);
  expect(news(() => stage.at(2_000).claim("a0", "replica"))).toBe(1);
  expect(news(() => stage.claim("a1", "replica"))).toBe(0);
  const passed = { replica: { trial: { token: 1, passed: true } } };
  expect(news(() => stage.report("a0", passed))).toBe(1);
  expect(news(() => stage.at(12_000).tick())).toBe(1);
  expect(news(() => stage.report("a1", { primary: promoted }))).toBe(1);
  expect(news(() => stage.command({ type: "failover", from: "a", to: "b" }))).toBe(1);
  expect(news(() => stage.command({ type: "failover", from: "a", to: "b" }))).toBe(0);
});

test("a repeated failover command is deduplicated for one minute only", () => {
  const stage = new Stage().command({ type: "failover", from: "a", to: "b" });
  stage.at(59_000).command({ type: "failover", from: "a", to: "b" });
  expect(stage.snapshot().assignment?.number).toBe(1);
  stage.at(61_000).command({ type: "failover", from: "a", to: "b" });
  expect(stage.snapshot().assignment).toEqual({ number: 2, from: "a", to: "b", agoMs: 0 });
});
