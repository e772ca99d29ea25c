import { describe, expect, test } from "vitest";
import type { NoPrimaryError } from "../../../src/errors.ts";
import { caught, errorOf, next, type Stage, stage, told } from "../../support/stage/mod.ts";
import { followed, INSERT, promote, written } from "../../support/stage/waiting.ts";

describe("while there is no primary", () => {
  test("writes, transactions and primary reads wait for the new primary, and none fails", async () => {
    const s = await followed();
    s.a.die();
    const calls = Array.from({ length: 10 }, () => s.db.query(INSERT));
    const read = s.db.query("select 1");
    const transaction = s.db.transaction(async (tx) => (await tx.query(INSERT)).servedBy);
    await s.clock.advance(700);
    expect(s.db.stats().buffer).toMatchObject({ phase: "buffering", waiting: 12 });
    promote(s);
    const served = await s.clock.runUntil(Promise.all(calls));
    expect(new Set(served.map((one) => one.servedBy))).toEqual(new Set(["b"]));
    expect((await s.clock.runUntil(read)).servedBy).toBe("b");
    expect(await s.clock.runUntil(transaction)).toBe("b");
    expect(written(s.b)).toBe(11);
    const { buffer } = s.db.stats();
    expect(buffer).toMatchObject({ phase: "idle", waiting: 0, bytes: 0, admitted: 12 });
    expect(buffer.lastPauseMs).toBeGreaterThan(700);
    // A round of questions later.
    expect(buffer.lastPauseMs).toBeLessThan(850);
    expect(told(s, "buffer")).toEqual(["begun 29000", `ended true 12 0 0 ${buffer.lastPauseMs}`]);
  });

  test("reads that a replica may serve do not wait", async () => {
    const s = await followed({ readPreference: "secondaryPreferred" });
    s.a.die();
    const write = s.db.query(INSERT);
    await s.clock.advance(100);
    expect((await s.clock.runUntil(s.db.query("select 1"))).servedBy).not.toBe("a");
    promote(s);
    await s.clock.runUntil(write);
  });

  test("with all replicas down, a secondaryPreferred read waits and a secondary read fails", async () => {
    const s = await followed({ readPreference: "secondaryPreferred" });
    s.a.die();
    s.b.die();
    s.c.die();
    // Found down by looks, so that none of them is tried any more.
    await s.clock.advance(5_000);
    const read = s.db.query("select 1");
    const refused = caught(
      s.db.query("select 1", [], { readPreference: "secondary", timeoutMs: 1_000 }),
    );
    await s.clock.advance(1_000);
    expect((await refused).code).toBe("CIRCUIT_OPEN");
    s.b.revive();
    promote(s);
    expect((await s.clock.runUntil(read)).servedBy).toBe("b");
  });

  test("waiting calls go to the old primary if it recovers", async () => {
    const s = await followed();
    s.a.die();
    const calls = Array.from({ length: 10 }, () => s.db.query(INSERT));
    await s.clock.advance(3_000);
    s.a.revive();
    const served = await s.clock.runUntil(Promise.all(calls));
    expect(new Set(served.map((one) => one.servedBy))).toEqual(new Set(["a"]));
    expect(s.db.stats().buffer.lastPauseMs).toBeLessThan(3_500);
  });

  test("interrupted reads and idempotent writes wait, and an interrupted plain write is ambiguous", async () => {
    const s = await followed();
    next(s.a, "silence", "silence", "silence");
    const read = s.db.query("select 1");
    const again = s.db.query(INSERT, [], { idempotent: true });
    const once = caught(s.db.query(INSERT));
    s.clock.after(10, () => s.a.die());
    await s.clock.advance(300);
    expect((await once).code).toBe("AMBIGUOUS_WRITE");
    expect(s.db.stats().buffer.waiting).toBe(2);
    promote(s);
    expect((await s.clock.runUntil(Promise.all([read, again]))).map((one) => one.servedBy))
      .toEqual(["b", "b"]);
  });

  test("a transaction with attempts: 2 that lost its connection restarts on the new primary", async () => {
    const s = await followed();
    const runs: string[] = [];
    const transaction = s.db.transaction(async (tx) => {
      runs.push("run");
      const { servedBy } = await tx.query(INSERT);
      if (runs.length === 1) s.a.die();
      await tx.query(INSERT);
      return servedBy;
    }, { attempts: 2 });
    await s.clock.advance(1_000);
    promote(s);
    expect(await s.clock.runUntil(transaction)).toBe("b");
    expect(runs.length).toBe(2);
  });

  test("with windowMs: 0 a write fails after its retries, without buffering", async () => {
    const s = await followed({ buffer: { windowMs: 0 } });
    s.a.die();
    expect((await errorOf(s, s.db.query(INSERT))).code).toBe("UNAVAILABLE");
    expect(told(s, "buffer")).toEqual([]);
  });

  test("a write does not wait for a primary that an operator isolated", async () => {
    const s = await followed();
    s.db.isolate("a");
    expect((await errorOf(s, s.db.query(INSERT))).code).toBe("CIRCUIT_OPEN");
  });

  test("new writes are not sent to a primary that was found unresponsive", async () => {
    const s = await followed();
    s.a.condition = "silent";
    const first = caught(s.db.query(INSERT, [], { timeoutMs: 8_000 }));
    // Until it was asked in vain, which takes two seconds.
    await s.clock.advance(2_500);
    const before = s.a.statements.length;
    const calls = Array.from({ length: 5 }, () => s.db.query(INSERT));
    await s.clock.advance(1_000);
    expect(s.a.statements.length).toBe(before);
    promote(s);
    const served = await s.clock.runUntil(Promise.all(calls));
    expect(new Set(served.map((one) => one.servedBy))).toEqual(new Set(["b"]));
    await s.clock.runUntil(first);
  });
});

describe("a call that waits for a primary", () => {
  test("is rejected with executed: no if maxWrites calls are already waiting", async () => {
    const s = await followed({ buffer: { maxWrites: 2 } });
    s.a.die();
    const calls = [s.db.query(INSERT), s.db.query(INSERT)];
    await s.clock.advance(50);
    const error = await errorOf<NoPrimaryError>(s, s.db.query(INSERT));
    expect(error).toMatchObject({ code: "NO_PRIMARY", because: "full", executed: "no" });
    expect(error.retryAfterMs).toBe(29_000);
    promote(s);
    await s.clock.runUntil(Promise.all(calls));
    expect(s.db.stats().buffer).toMatchObject({ admitted: 2, refused: 1 });
  });

  test("is rejected beyond maxBytes, and the error hides its parameters", async () => {
    const s = await followed({ buffer: { maxBytes: 1_000 } });
    s.a.die();
    const insert = "insert into t values (?)";
    const call = s.db.query(insert, ["x".repeat(900)]);
    await s.clock.advance(50);
    const error = await errorOf<NoPrimaryError>(s, s.db.query(insert, ["secret".repeat(20)]));
    expect(error).toMatchObject({ code: "NO_PRIMARY", because: "full" });
    expect(error.message).not.toContain("secret");
    promote(s);
    await s.clock.runUntil(call);
  });

  test("waits no longer than its deadline", async () => {
    const s = await followed();
    s.a.die();
    const startedAt = s.clock.now();
    const error = await errorOf(s, s.db.query(INSERT, [], { timeoutMs: 1_234 }));
    expect(error).toMatchObject({ code: "DEADLINE", executed: "no" });
    expect(s.clock.now() - startedAt).toBe(1_234);
    expect(s.db.stats().buffer).toMatchObject({ waiting: 0, bytes: 0, expired: 1 });
  });

  test("leaves the queue when its signal fires", async () => {
    const s = await followed();
    s.a.die();
    const controller = new AbortController();
    const call = caught(s.db.query(INSERT, [], { signal: controller.signal }));
    await s.clock.advance(500);
    controller.abort("enough");
    expect(await s.clock.runUntil(call)).toMatchObject({ code: "ABORTED", cause: "enough" });
    expect(s.db.stats().buffer).toMatchObject({ waiting: 0, bytes: 0, expired: 0 });
  });

  test("waits at most windowMs, and buffering pauses after two windows", async () => {
    const s = await followed({ buffer: { windowMs: 10_000 } });
    s.a.die();
    const first = caught<NoPrimaryError>(s.db.query(INSERT));
    await s.clock.advance(9_990);
    const second = caught<NoPrimaryError>(s.db.query(INSERT));
    await s.clock.advance(100);
    expect(await first).toMatchObject({ code: "NO_PRIMARY", because: "window", executed: "no" });
    await s.clock.advance(10_000);
    expect(await second).toMatchObject({ code: "NO_PRIMARY", because: "window" });
    const { buffer } = s.db.stats();
    expect(told(s, "buffer")[1]).toBe(`ended false 0 0 2 ${buffer.lastPauseMs}`);
    expect(buffer).toMatchObject({ phase: "idle", expired: 2 });
    // As it would be without.
    expect((await errorOf(s, s.db.query(INSERT))).code).toMatch(/CIRCUIT_OPEN|UNAVAILABLE/);
    await s.clock.advance(60_000);
    const third = s.db.query(INSERT);
    await s.clock.advance(1_000);
    promote(s);
    expect((await s.clock.runUntil(third)).servedBy).toBe("b");
  });

  test("is released gradually, in FIFO order", async () => {
    const s = await followed();
    s.a.die();
    const insert = "insert into t values (?)";
    const order: unknown[] = [];
    const inFlight: number[] = [];
    const usual = s.b.answer;
    s.b.answer = (text, params) => {
      if (text.startsWith("insert")) {
        order.push(params[0]);
        inFlight.push(s.db.stats().endpoints.find(({ id }) => id === "b")?.inFlight ?? 0);
      }
      return usual(text, params);
    };
    const calls: Promise<unknown>[] = [];
    for (let n = 0; n < 30; n++) {
      calls.push(s.db.query(insert, [n]));
      await s.clock.advance(1);
    }
    promote(s);
    await s.clock.runUntil(Promise.all(calls));
    // Of those that came before it each has made room for one more.
    inFlight.forEach((now, before) => expect(now).toBeLessThanOrEqual(before + 1));
    expect(Math.max(...inFlight)).toBeGreaterThan(4);
    expect(order.slice(0, 3)).toEqual([0, 1, 2]);
    expect(new Set(order).size).toBe(30);
  });

  test.each([
    ["a failover", promote],
    ["a restart", (s: Stage) => s.a.revive()],
  ])("keeps the order of the calls that waited for the only connection, in %s", async (_, end) => {
    const s = await followed({ pool: { max: 1 } });
    const order: number[] = [];
    const calls: Promise<unknown>[] = [];
    s.a.latencyMs = 10;
    for (let n = 0; n < 100; n++) {
      calls.push(s.db.query(INSERT).then(() => order.push(n), () => {}));
      await s.clock.advance(1);
      if (n === 25) s.a.die();
    }
    await s.clock.advance(500);
    end(s);
    await s.clock.runUntil(Promise.all(calls));
    // The write that was running has an unknown outcome.
    expect(order).toHaveLength(99);
    expect(order).toEqual(order.toSorted((a, b) => a - b));
  });

  test("is not blocked by a slow call ahead of it", async () => {
    const s = await followed();
    s.a.die();
    const slow = s.db.query("insert into slow values (1)");
    await s.clock.advance(10);
    const call = s.db.query(INSERT);
    const usual = s.b.answer;
    s.b.answer = (text, params) => text.includes("slow") ? "silence" : usual(text, params);
    promote(s);
    expect((await s.clock.runUntil(call, 1_000)).servedBy).toBe("b");
    await s.clock.runUntil(caught(slow));
  });

  test("goes to the new primary even if that endpoint's circuit was open as a replica", async () => {
    const s = await followed({ circuit: { cooldownMs: 60_000, maxCooldownMs: 60_000 } });
    s.b.die();
    for (let n = 0; n < 3; n++) await s.clock.runUntil(s.db.discover());
    // A trial fails: from now on one answer would not do.
    await s.clock.advance(90_000);
    await s.clock.runUntil(s.db.query("select 1", [], { readPreference: "secondary" }));
    expect(s.db.stats().endpoints.find(({ id }) => id === "b")?.circuit).toBe("open");
    s.a.die();
    const call = s.db.query(INSERT);
    await s.clock.advance(500);
    s.b.revive();
    promote(s);
    expect((await s.clock.runUntil(call, 50)).servedBy).toBe("b");
  });

  test("rejects with CLOSED on close() and leaves no timer", async () => {
    const s = await followed({ closeTimeoutMs: 100 });
    s.a.die();
    const call = caught(s.db.query(INSERT));
    await s.clock.advance(500);
    await s.clock.runUntil(s.db.close());
    expect((await s.clock.runUntil(call)).code).toBe("CLOSED");
    await s.clock.advance(1_000);
    expect(s.clock.waiting).toBe(0);
  });
});

describe("a manual failover", () => {
  test("that fails releases the waiting calls to the current primary", async () => {
    const s = stage();
    await s.clock.runUntil(s.db.discover());
    s.b.condition = "silent";
    const failing = caught(s.db.failover("a", "b", { timeoutMs: 800 }));
    await s.clock.advance(50);
    const call = s.db.query(INSERT);
    await s.clock.advance(50);
    expect(s.db.stats().buffer.waiting).toBe(1);
    await s.clock.runUntil(failing);
    expect((await s.clock.runUntil(call, 500)).servedBy).toBe("a");
  });
});
