/** What is held back while the primary is in question, and for how long. */

import { describe, expect, test } from "vitest";
import { errorOf } from "../../support/stage/mod.ts";
import { followed, INSERT, promote, written } from "../../support/stage/waiting.ts";
import { replicated } from "../topology/history.ts";
import { Platform } from "../topology/platform.ts";

describe("after the known primary has answered, discover()", () => {
  test("still hears a new primary that answers 150 ms later", async () => {
    const s = await followed();
    promote(s);
    s.b.latencyMs = 150;
    const since = s.clock.now();
    await s.clock.runUntil(s.db.discover());
    expect(s.clock.now() - since).toBeGreaterThanOrEqual(150);
    expect(s.db.stats().primary).toBe("b");
  });

  test("waits 200 ms for a silent replica", async () => {
    const s = await followed();
    s.b.condition = "silent";
    const since = s.clock.now();
    await s.clock.runUntil(s.db.discover());
    expect(s.clock.now() - since).toBeCloseTo(200, -1);
  });
});

test("a write that gets its connection during a failover is not sent to the old primary", async () => {
  const s = await followed({ pool: { max: 1 } });
  s.a.latencyMs = 20;
  Object.assign(s.b, { latencyMs: 100, generation: 1 });
  const calls = Promise.all([s.db.query("select 1"), s.db.query(INSERT)]);
  await s.clock.advance(5);
  await s.clock.runUntil(Promise.all([calls, s.db.failover("a", "b")]));
  expect([s.a, s.b].map(written)).toEqual([0, 1]);
});

test("a write does not try the primary that another write has just missed", async () => {
  const s = await followed();
  s.a.die();
  const first = s.db.query("delete from t");
  await s.clock.advance(2);
  const second = s.db.query(INSERT);
  await s.clock.advance(50);
  promote(s);
  const [, result] = await s.clock.runUntil(Promise.all([first, second]));
  expect(result).toMatchObject({ servedBy: "b", attempts: 1 });
});

test("a write on a reserved connection is refused if the rival it waited for has taken writes too", async () => {
  const p = new Platform();
  const { servers: [a, b] } = replicated(p, 2);
  for (const step of [() => a.write(1), () => b.promote(), () => a.write(20), () => b.write(900)]) {
    step();
    await p.clock.advance(12_000);
  }
  b.node.condition = "refusing";
  const db = p.create([
    { id: "a", role: "primary", connector: a.node },
    { id: "b", role: "replica", connector: b.node },
  ], { probe: { intervalMs: 0 } });
  const reserved = await p.clock.runUntil(db.reserve());
  await p.clock.runUntil(reserved.query("select 1"));
  await p.clock.advance(6_000);
  b.node.revive();
  expect(await errorOf(p, reserved.query(INSERT))).toMatchObject({
    code: "UNAVAILABLE",
    executed: "no",
  });
  expect([a.node, b.node].map(written)).toEqual([0, 0]);
});
