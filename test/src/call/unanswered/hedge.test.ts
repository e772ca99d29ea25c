import { describe, expect, test, vi } from "vitest";
import { ScriptedConnection } from "../../../../adapters/connectors/scripted/connection.ts";
import {
  caught,
  errorOf,
  failure,
  next,
  type Stage,
  stage,
  type StageOptions,
  told,
} from "../../../support/stage/mod.ts";
import { expectIdle, firstOf, hedged, READ, sent } from "../../../support/stage/hedge.ts";

describe("a hedged read", () => {
  test("query() sends no hedge if the first endpoint responds in time", async () => {
    const s = await hedged();
    s.b.latencyMs = 19;
    const result = await s.clock.runUntil(s.db.query(READ));
    expect(result).toMatchObject({ servedBy: "b", attempts: 1 });
    await s.clock.advance(100);
    expect(sent(s)).toEqual([0, 1, 0]);
    expect(told(s, "hedge")).toEqual([]);
  });

  test("query() returns the hedge's result and aborts the first attempt if that hangs", async () => {
    const s = await hedged();
    next(s.b, "silence");
    const before = s.clock.now();
    const result = await s.clock.runUntil(s.db.query(READ));
    expect(result).toMatchObject({ servedBy: "c", attempts: 2, elapsedMs: 21 });
    expect(s.clock.now()).toBe(before + 21);
    expect(sent(s)).toEqual([0, 1, 1]);
    expect(told(s, "hedge")).toEqual(["b c 20 sent slow", "b c 20 over second"]);
    expect(told(s, "connection")).toEqual(["b closed overtaken"]);
    expect(s.b.open).toBe(0);
    expectIdle(s);
  });

  test("query() sends the session's role and settings with both attempts", async () => {
    const s = await hedged();
    using run = vi.spyOn(ScriptedConnection.prototype, "run");
    next(s.b, "silence");
    const session = s.db.session({ role: "member", settings: { "app.tenant": "t1" } });
    expect(await s.clock.runUntil(session.query(READ))).toMatchObject({ servedBy: "c" });
    const own = { role: "member", "app.tenant": "t1" };
    expect(run.mock.calls.map(([, , how]) => Object.fromEntries(how?.settings?.entries ?? [])))
      .toEqual([own, own]);
  });

  test("query() returns the first attempt's result and aborts a slower hedge", async () => {
    const s = await hedged();
    s.b.latencyMs = 30;
    s.c.latencyMs = 50;
    const result = await s.clock.runUntil(s.db.query(READ));
    expect(result).toMatchObject({ servedBy: "b", attempts: 2, elapsedMs: 30 });
    expect(told(s, "hedge")).toEqual(["b c 20 sent slow", "b c 20 over first"]);
    expect([s.b.open, s.c.open]).toEqual([1, 0]);
    expectIdle(s);
  });

  test("query() does not send a hedge whose connection opens after the first result", async () => {
    const s = stage({
      readPreference: "secondary",
      balance: firstOf,
      hedge: { afterMs: 20 },
    });
    s.b.latencyMs = 15;
    s.c.latencyMs = 50;
    expect((await s.clock.runUntil(s.db.query(READ))).servedBy).toBe("b");
    await s.clock.advance(100);
    expect(sent(s)).toEqual([0, 1, 0]);
    expectIdle(s);
  });

  test("query() counts a success for the winner and no outcome for the loser", async () => {
    const s = await hedged();
    const before = s.db.stats().endpoints;
    next(s.b, "silence");
    await s.clock.runUntil(s.db.query(READ));
    const after = s.db.stats().endpoints;
    expect(after.map((e, i) => [e.id, e.answered - (before[i]?.answered ?? 0), e.failed]))
      .toEqual([["a", 0, 0], ["b", 0, 0], ["c", 1, 0]]);
    expect(after[1]?.window).toEqual(before[1]?.window);
    // It looks slow by as long as it was waited for.
    expect(after[1]?.latencyMs).toBeGreaterThan(before[1]?.latencyMs ?? 0);
    expect(after[1]?.p99Ms).toBeGreaterThan(15);
    expect(after[2]?.p99Ms).toBeLessThan(5);
  });

  test("query() waits for the hedge if the first attempt fails", async () => {
    const s = await hedged();
    s.c.latencyMs = 30;
    next(s.b, "silence");
    const answer = s.db.query(READ);
    await s.clock.advance(25);
    s.b.cut();
    const result = await s.clock.runUntil(answer);
    expect(result).toMatchObject({ servedBy: "c", attempts: 2, elapsedMs: 50 });
    expect(told(s, "retry")).toEqual([]);
    expect(told(s, "hedge")).toEqual(["b c 20 sent slow", "b c 20 over second"]);
    expect(s.db.stats().endpoints.map((e) => e.failed)).toEqual([0, 1, 0]);
    expectIdle(s);
  });

  test("query() waits for the first attempt if the hedge fails", async () => {
    const s = await hedged();
    s.b.latencyMs = 40;
    next(s.c, failure());
    expect(await s.clock.runUntil(s.db.query(READ))).toMatchObject({ servedBy: "b", attempts: 2 });
    expect(told(s, "retry")).toEqual([]);
    expectIdle(s);
  });

  test("query() retries on a third endpoint when both attempts fail", async () => {
    const s = await hedged({ readPreference: "secondaryPreferred" });
    next(s.b, "silence");
    next(s.c, "silence");
    const answer = s.db.query(READ);
    await s.clock.advance(25);
    s.b.cut();
    await s.clock.advance(1);
    s.c.cut();
    expect(await s.clock.runUntil(answer)).toMatchObject({ servedBy: "a", attempts: 3 });
    expect(told(s, "retry")).toEqual(["c disconnected 2 0"]);
    expect(told(s, "hedge")).toEqual(["b c 20 sent slow", "b c 20 over neither"]);
    expect(sent(s)).toEqual([1, 1, 1]);
    expectIdle(s);
  });

  test("query() retries normally if the first attempt fails before the hedge delay", async () => {
    const s = await hedged();
    next(s.b, failure());
    expect(await s.clock.runUntil(s.db.query(READ))).toMatchObject({ servedBy: "c", attempts: 2 });
    expect(told(s, "hedge")).toEqual([]);
    expect(told(s, "retry")).toEqual(["b disconnected 1 0"]);
  });

  test("query() aborts the hedge when the first attempt gets a SQL error", async () => {
    const s = await hedged();
    s.b.latencyMs = 25;
    next(
      s.b,
      failure({ origin: "server", phase: "answering", code: "22012", connection: "usable" }),
    );
    s.c.latencyMs = 500;
    const error = await errorOf(s, s.db.query(READ));
    // The other one was cut, and nobody knows how far it had come.
    expect(error).toMatchObject({
      code: "QUERY",
      endpoint: "b",
      attempts: 2,
      executed: "unknown",
    });
    expect(s.c.open).toBe(0);
    expectIdle(s);
  });
});

describe("a hedged read that is cancelled", () => {
  async function bothSilent(options: StageOptions = {}): Promise<Stage> {
    const s = await hedged(options);
    next(s.b, "silence");
    next(s.c, "silence");
    return s;
  }

  test("query() aborts both attempts at its deadline", async () => {
    const s = await bothSilent();
    const before = s.clock.now();
    const error = await errorOf(s, s.db.query(READ, [], { timeoutMs: 70 }));
    expect(error).toMatchObject({ code: "DEADLINE", attempts: 2, executed: "unknown" });
    expect(s.clock.now()).toBe(before + 70);
    expect([s.b.open, s.c.open]).toEqual([0, 0]);
    expect(told(s, "hedge")).toEqual(["b c 20 sent slow", "b c 20 over neither"]);
    expectIdle(s);
  });

  test("query() aborts both attempts when its signal fires", async () => {
    const s = await bothSilent();
    const controller = new AbortController();
    const error = caught(s.db.query(READ, [], { signal: controller.signal }));
    await s.clock.advance(30);
    controller.abort();
    expect(await s.clock.runUntil(error)).toMatchObject({ code: "ABORTED", attempts: 2 });
    expect([s.b.open, s.c.open]).toEqual([0, 0]);
    expectIdle(s);
  });

  test("close() reports executed: unknown if the first attempt may have run", async () => {
    const s = await hedged({ closeTimeoutMs: 0 });
    next(s.b, "silence");
    s.c.condition = "silent";
    s.c.cut();
    const error = caught(s.db.query(READ));
    await s.clock.advance(30);
    s.b.cut();
    await s.clock.advance(1);
    await s.clock.runUntil(s.db.close());
    expect(await s.clock.runUntil(error)).toMatchObject({
      code: "CLOSED",
      executed: "unknown",
      attempts: 2,
    });
    expectIdle(s);
  });

  test("close() aborts both attempts", async () => {
    const s = await bothSilent({ closeTimeoutMs: 50 });
    const error = caught(s.db.query(READ));
    await s.clock.advance(30);
    await s.clock.runUntil(s.db.close());
    expect((await s.clock.runUntil(error)).attempts).toBe(2);
    expect([s.b.open, s.c.open]).toEqual([0, 0]);
    expect(s.clock.waiting).toBe(0);
    expectIdle(s);
  });
});
