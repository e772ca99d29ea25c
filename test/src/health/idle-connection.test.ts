/** What is open when nobody has called for a while. */

import { expect, test } from "vitest";
import { createHoldfastOn, type HoldfastOptions } from "../../../mod.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { server, type Stage } from "../../support/stage/mod.ts";
import { statsOf, watched } from "../../support/stage/watch.ts";

const MINUTE = 60_000;
const WRITE = "insert into t values (1)";

/** A client with default options and no observer, after its first call. */
async function called(
  urls: 1 | 2,
  options: Partial<HoldfastOptions> = {},
): Promise<Omit<Stage, "c" | "events">> {
  const runtime = virtualRuntime();
  const { clock } = runtime;
  const [a, b] = [server(clock, "primary"), server(clock, "replica")];
  const endpoints = [{ id: "a", connector: a }, { id: "b", connector: b }].slice(0, urls);
  const db = createHoldfastOn(runtime, { endpoints, ...options });
  await clock.runUntil(db.execute(WRITE));
  return { db, clock, a, b };
}

test("with one URL, a rare call costs one login and a connection for 10 s", async () => {
  const { db, clock, a } = await called(1);
  for (let n = 1; n <= 30; n++) {
    await clock.advance(137 * n);
    await clock.runUntil(db.query("select 1"));
    await clock.advance(9_990);
    expect(a.open).toBe(1);
    await clock.advance(20);
    expect(a.open).toBe(0);
    await clock.advance(n * MINUTE);
    expect(a.connects).toBe(n);
    await clock.runUntil(db.execute(WRITE));
  }
});

test.each<[string, Partial<HoldfastOptions>]>([
  ["an interval", { probe: { intervalMs: 2_000 } }],
  ["an observer", { observer: () => {} }],
  ["alerts", { alerts: { deliver: () => {} } }],
  ["automatic failover", { recovery: { failover: "automatic" } }],
])("with one URL and %s, checks find an outage and hold no connection", async (_, options) => {
  const { db, clock, a } = await called(1, options);
  await clock.advance(10_010);
  for (let n = 0; n < 20; n++) {
    expect(a.open).toBe(0);
    await clock.advance(7_001);
  }
  a.die();
  await clock.advance(12_000);
  expect(db.stats().endpoints[0]?.health).toBe("down");
});

test("stats() resumes the checks at once, and a rare reader finds recent results", async () => {
  const { db, clock, a } = await called(1);
  await clock.advance(60 * MINUTE);
  a.die();
  db.stats();
  await clock.advance(1_000);
  expect(db.stats().endpoints[0]?.health).toBe("down");
  a.revive();
  await clock.advance(10 * MINUTE);
  a.die();
  await clock.advance(2 * MINUTE);
  expect(db.stats().endpoints[0]?.health).toBe("down");
});

test("a listener that is added to an idle client hears of an outage", async () => {
  const { db, clock, a } = await called(1);
  await clock.advance(60 * MINUTE);
  const heard: string[] = [];
  db.on("health", ({ to }) => void heard.push(to));
  a.die();
  await clock.advance(12_000);
  expect(heard).toContain("down");
});

test("with two URLs, checks keep a connection only while there are calls", async () => {
  const { db, clock, a, b } = await called(2);
  for (let n = 0; n < 100; n++) {
    await clock.advance(3_000);
    await clock.runUntil(db.execute(WRITE));
  }
  expect([b.connects, b.open]).toEqual([1, 1]);
  await clock.advance(15_000);
  expect([a.open, b.open]).toEqual([0, 0]);
  await clock.advance(20 * MINUTE);
  expect([a.open, b.open]).toEqual([0, 0]);
  expect(b.connects).toBeLessThan(26);
  b.die();
  await clock.advance(70_000);
  expect(db.stats().endpoints[1]?.health).toBe("down");
});

test("automatic failover keeps a connection to each server", async () => {
  const { clock, a, b } = await called(2, { recovery: { failover: "automatic" } });
  await clock.advance(5 * MINUTE);
  expect([a.open, b.open]).toEqual([1, 1]);
});

test("with several URLs and a given interval, health checks keep exactly one idle connection open", async () => {
  const s = await watched({
    readPreference: "secondary",
    balance: "roundRobin",
    pool: { idleTimeoutMs: 3_000 },
    probe: { intervalMs: 500 },
  });
  s.b.latencyMs = 100;
  const calls = Array.from({ length: 8 }, () => s.db.query("select 1"));
  await s.clock.runUntil(Promise.all(calls));
  s.b.latencyMs = 1;
  const before = statsOf(s, "b").pool.created;
  expect(before).toBeGreaterThan(2);
  await s.clock.advance(7_000);
  expect(statsOf(s, "b").pool).toMatchObject({
    created: before,
    closed: { idle: before - 1 },
    size: 1,
  });
});
