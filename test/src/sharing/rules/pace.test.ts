/** When something is due, and how often isolates come. */

import { expect, test } from "vitest";
import { due } from "../../../../src/sharing/rules/due.ts";
import type { CachedSnapshot } from "../../../../src/sharing/rules/merge.ts";
import { merge } from "../../../../src/sharing/rules/merge.ts";
import { nextSyncAt, urgentSyncAt } from "../../../../src/sharing/rules/reporting.ts";
import { down, outage, Stage, up } from "./stage.ts";

const dueOf = (stage: Stage) => due(stage.cluster, stage.now, stage.rules);

test("due() schedules no wake-up if all endpoints are healthy and no process is active", () => {
  expect(dueOf(new Stage())).toEqual({ trials: [], wakeInMs: undefined });
  const stage = new Stage().report("a", { primary: up });
  expect(dueOf(stage).wakeInMs).toBe(10_000);
  expect(dueOf(stage.at(30_000)).wakeInMs).toBe(10_000);
  expect(dueOf(stage.at(30_001)).wakeInMs).toBeUndefined();
});

test("due() does not count the store's own prober as an active process", () => {
  expect(dueOf(new Stage().report("prober", { primary: up })).wakeInMs).toBeUndefined();
});

test("due() wakes for a trial, and lists it while it can be claimed", () => {
  const stage = outage();
  expect(dueOf(stage)).toEqual({ trials: [], wakeInMs: 1_000 });
  expect(dueOf(stage.at(2_000))).toEqual({ trials: ["replica"], wakeInMs: 1_000 });
  stage.claim("a", "replica");
  expect(dueOf(stage).trials).toEqual([]);
  expect(dueOf(stage.at(12_000)).trials).toEqual(["replica"]);
});

test("due() does not wake before the cooldown ends if no process is active", () => {
  const stage = outage().at(120_000);
  const token = stage.claim("store", "replica") ?? 0;
  for (let i = 0; i < 4; i++) {
    stage.report("store", { replica: { trial: { token, passed: false } } });
  }
  expect(dueOf(stage.at(160_000)).trials).toEqual(["replica"]);
  stage.claim("store", "replica");
  expect(dueOf(stage)).toEqual({ trials: [], wakeInMs: 10_000 });
});

test("due() wakes when evidence expires, even without further reports", () => {
  const stage = new Stage().all(5, { primary: up, replica: up }).at(1_000).report("a0", {
    replica: down,
  });
  stage.at(30_999);
  expect(dueOf(stage).wakeInMs).toBe(2);
  expect(dueOf(stage.at(31_001).tick()).wakeInMs).toBeUndefined();
  expect(stage.cluster.endpoints.flatMap(({ accusers }) => accusers)).toEqual([]);
});

test("the sync interval is shorter during an outage and longer for a large fleet", () => {
  expect(new Stage().report("a", { primary: up }).snapshot().nextSyncMs).toBe(10_000);
  expect(outage().snapshot().nextSyncMs).toBe(1_000);
  const large = new Stage().all(4_000, { primary: up });
  expect(large.snapshot()).toMatchObject({ nextSyncMs: 20_000, spreadMs: 20_000, fleet: 4_000 });
});

test("nextSyncAt() adds 10% jitter and keeps a minimum gap", () => {
  expect(nextSyncAt(5, 10_000, 0)).toBe(9_005);
  expect(nextSyncAt(5, 10_000, 0.5)).toBe(10_005);
  expect(nextSyncAt(5, 10_000, 0.999_999)).toBeLessThan(11_005);
  expect(nextSyncAt(5, 0, 0.5)).toBe(105);
});

const cached = (given: Partial<CachedSnapshot>): CachedSnapshot => ({
  ...merge(undefined, new Stage().snapshot(), 0),
  ...given,
});

test("a small fleet syncs an urgent change at once, after the minimum gap", () => {
  const small = cached({ nextSyncMs: 10_000, spreadMs: 25 });
  const told = (now: number) => urgentSyncAt(10_000, small, { now, lastAt: 0 });
  expect(told(50)).toBe(100);
  expect(told(6_000)).toBe(6_010);
  expect(urgentSyncAt(10_000, undefined, { now: 6_000, lastAt: -Infinity })).toBe(
    6_000,
  );
});

test("a large fleet distributes urgent syncs evenly over spreadMs", () => {
  const large = cached({ nextSyncMs: 10_000, spreadMs: 5_000 });
  const seconds = Array.from({ length: 5 }, () => 0);
  for (let lastAt = 0; lastAt < 10_000; lastAt += 10) {
    const at = urgentSyncAt(lastAt + 10_000, large, { now: 10_000, lastAt });
    const second = Math.floor((at - 10_000) / 1_000);
    seconds[second] = (seconds[second] ?? 0) + 1;
  }
  expect(seconds.map((n) => Math.round(n / 10))).toEqual([20, 20, 20, 20, 20]);
});

test("calling urgentSyncAt() again does not bring the sync forward", () => {
  const large = cached({ nextSyncMs: 10_000, spreadMs: 5_000 });
  const at = (now: number) => urgentSyncAt(10_000, large, { now, lastAt: 0 });
  expect(at(2_000)).toBe(6_000);
  expect(at(4_000)).toBeGreaterThanOrEqual(6_000);
  expect(at(9_999)).toBeLessThanOrEqual(10_000);
});
