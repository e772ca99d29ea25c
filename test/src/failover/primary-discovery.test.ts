import { expect, test } from "vitest";
import { caught, type Stage, told } from "../../support/stage/mod.ts";
import { followed, INSERT, promote } from "../../support/stage/waiting.ts";

function looksAt(s: Stage, id: string): number {
  return s.events.filter((event) => event.type === "probe" && event.endpoint === id).length;
}

test("discovery polls every 100 ms for 30 s, then every second, until a primary is found", async () => {
  const s = await followed();
  s.a.die();
  void caught(s.db.query(INSERT, [], { timeoutMs: 1_000 }));
  const begun = looksAt(s, "c");
  await s.clock.advance(10_000);
  const fast = looksAt(s, "c") - begun;
  expect(fast).toBeGreaterThan(90);
  expect(fast).toBeLessThanOrEqual(101);
  await s.clock.advance(25_000);
  const before = looksAt(s, "c");
  await s.clock.advance(10_000);
  const slow = looksAt(s, "c") - before;
  expect(slow).toBeGreaterThanOrEqual(9);
  expect(slow).toBeLessThanOrEqual(11);
  promote(s);
  await s.clock.advance(1_500);
  expect(s.db.stats().primary).toBe("b");
  const found = looksAt(s, "c");
  await s.clock.advance(60_000);
  expect(looksAt(s, "c")).toBe(found);
});

test("a frozen endpoint does not delay the discovery of the new primary", async () => {
  const s = await followed();
  s.c.condition = "silent";
  for (let n = 0; n < 3; n++) await s.clock.runUntil(s.db.discover());
  s.a.die();
  const call = s.db.query(INSERT);
  await s.clock.advance(1_030);
  promote(s);
  const startedAt = s.clock.now();
  expect((await s.clock.runUntil(call)).servedBy).toBe("b");
  expect(s.clock.now() - startedAt).toBeLessThan(120);
});

test("calls that arrive during discovery cause no extra health checks", async () => {
  const s = await followed();
  s.a.die();
  const calls: Promise<unknown>[] = [];
  const begun = looksAt(s, "c");
  for (let n = 0; n < 100; n++) {
    calls.push(s.db.query(INSERT));
    await s.clock.advance(10);
  }
  expect(looksAt(s, "c") - begun).toBeLessThanOrEqual(11);
  promote(s);
  await s.clock.runUntil(Promise.all(calls));
});

test("an old primary that returns is marked outdated and gets no statements", async () => {
  const s = await followed();
  s.a.die();
  const call = s.db.query(INSERT);
  await s.clock.advance(200);
  promote(s);
  await s.clock.runUntil(call);
  const before = s.a.statements.length;
  s.a.revive();
  s.b.condition = "refusing";
  s.b.cut();
  const late = s.db.query(INSERT);
  await s.clock.advance(2_000);
  expect(s.a.statements.length).toBe(before);
  s.b.revive();
  expect((await s.clock.runUntil(late)).servedBy).toBe("b");
  expect(told(s, "role")).toContain("a primary outdated");
});
