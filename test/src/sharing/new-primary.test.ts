/** Requests that wait for a primary, where the store looks at the endpoints itself and replaces it. */

import { beforeEach, expect, it } from "vitest";
import type { Holdfast } from "../../../src/holdfast.ts";
import { type SharedStage, sharedStage } from "../../support/stage/shared.ts";
import { connectTimes } from "../../support/stage/watch.ts";

const INSERT = "insert into t values (1)";

let stage: SharedStage;
let db: Holdfast;

function write(): Promise<string> {
  const session = db.session({ waitUntil: () => {} });
  return session.query(INSERT, [], { timeoutMs: 5_000 }).then(({ servedBy }) => servedBy);
}

beforeEach(async () => {
  stage = sharedStage({ persistentIO: false });
  stage.store.probes = true;
  db = stage.isolate({
    buffer: {},
    readPreference: "primary",
    recovery: { failover: "automatic" },
  });
  await stage.clock.runUntil(write());
  await stage.clock.advance(2_000);
});

/** The store's own holdfast has made `b` the primary, and says so. */
function promote(): void {
  stage.b.role = "primary";
  stage.b.generation = 2;
  stage.store.hear("object", { id: "b", role: { role: "primary", generation: 2, agoMs: 0 } });
}

it("waiting writes learn of the new primary from the store, without polling replicas", async () => {
  const connects = [connectTimes(stage, stage.b), connectTimes(stage, stage.c)];
  stage.a.die();
  const writing = write();
  await stage.clock.advance(500);
  expect(connects.flat()).toEqual([]);
  promote();
  const promotedAt = stage.clock.now();
  expect(await stage.clock.runUntil(writing)).toBe("b");
  expect(stage.clock.now() - promotedAt).toBeLessThan(50);
  expect(connects.map((times) => times.length)).toEqual([1, 1]);
});

it("waiting writes find the new primary at once even if the isolate knew it as a replica", async () => {
  await stage.clock.runUntil(db.discover());
  stage.a.die();
  const writing = write();
  await stage.clock.advance(300);
  promote();
  const promotedAt = stage.clock.now();
  expect(await stage.clock.runUntil(writing)).toBe("b");
  expect(stage.clock.now() - promotedAt).toBeLessThan(50);
});

it("waiting writes find the new primary in the next round while the store still lists the old one", async () => {
  stage.store.hear("object", { id: "a", role: { role: "primary", generation: 1, agoMs: 0 } });
  stage.a.die();
  const writing = write();
  await stage.clock.advance(300);
  promote();
  const promotedAt = stage.clock.now();
  expect(await stage.clock.runUntil(writing)).toBe("b");
  expect(stage.clock.now() - promotedAt).toBeLessThan(200);
});

it("a promotion unknown to the store is discovered while writes keep arriving", async () => {
  stage.a.die();
  const writing = [write()];
  await stage.clock.advance(100);
  [stage.b.role, stage.b.generation] = ["primary", 2];
  for (let n = 0; n < 20; n++) {
    writing.push(write());
    await stage.clock.advance(200);
  }
  expect(new Set(await stage.clock.runUntil(Promise.all(writing)))).toEqual(new Set(["b"]));
});

it("an isolate discovers the new primary itself while the store hangs", async () => {
  stage.a.die();
  stage.store.mood = "hangs";
  const writing = write();
  await stage.clock.advance(500);
  stage.b.role = "primary";
  stage.b.generation = 2;
  const promotedAt = stage.clock.now();
  expect(await stage.clock.runUntil(writing)).toBe("b");
  expect(stage.clock.now() - promotedAt).toBeLessThan(200);
});

it("the coordinator reports the new primary at once, even without background timers", async () => {
  const own = sharedStage({ coordinates: true });
  const coordinator = own.isolate({ buffer: {}, readPreference: "primary" });
  await own.clock.runUntil(coordinator.tick());
  await own.clock.advance(60_000);
  await own.clock.runUntil(coordinator.failover("a", "b"));
  await own.clock.advance(150);
  const { endpoints = [] } = own.store.reports.at(-1) ?? {};
  expect(endpoints.find(({ id }) => id === "b")?.role?.role).toBe("primary");
});

it("syncs stay within the fleet's rate limit while a write waits for a primary", async () => {
  stage.a.die();
  const writing = write();
  const before = stage.store.reports.length;
  await stage.clock.advance(1_000);
  expect(stage.store.reports.length - before).toBeLessThan(45);
  promote();
  await stage.clock.runUntil(writing);
});
