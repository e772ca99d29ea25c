import { describe, expect, test } from "vitest";
import { afterAwake } from "../../../src/time/awake.ts";
import { VirtualClock } from "../../support/virtual.ts";
import { caught, next, server, soloStage, stage, told } from "../../support/stage/mod.ts";

/** As Node does it: the timers that are due, then what the sockets brought, and again. */
const TURN_MS = 1;

describe("an event loop that was blocked for seconds", () => {
  test("does not fail calls whose connects it delayed", async () => {
    const s = stage();
    for (const endpoint of [s.a, s.b, s.c]) {
      // Name, line, TLS and login.
      endpoint.pass = () => new Promise((resolve) => s.clock.after(4 * TURN_MS, resolve));
    }
    const calls = Array.from({ length: 8 }, () => s.db.query("select 1"));
    await s.clock.advance(1);
    s.clock.block(7_000);
    const answers = await s.clock.runUntil(Promise.all(calls));
    expect(answers.map(({ attempts }) => attempts)).toEqual(Array(8).fill(1));
    expect([...told(s, "health"), ...told(s, "circuit")]).toEqual([]);
    await s.clock.runUntil(s.db.close());
  });

  test("does not time out a call whose response arrived during the block", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.query("select 1"));
    s.a.latencyMs = 1_500;
    const call = s.db.query("select 1", [], { timeoutMs: 1_000 });
    await s.clock.advance(1);
    s.clock.block(5_000);
    // The deadline's timer is due before the answer is read, as in a real loop.
    expect((await s.clock.runUntil(call)).attempts).toBe(1);
    await s.clock.runUntil(s.db.close());
  });

  test("delays the timeout of a call without a response by at most 100 ms more", async () => {
    const s = soloStage();
    await s.clock.runUntil(s.db.query("select 1"));
    next(s.a, "silence");
    const startedAt = s.clock.now();
    const call = caught(s.db.query("select 1", [], { timeoutMs: 1_000 }));
    await s.clock.advance(1);
    s.clock.block(5_000);
    expect(await s.clock.runUntil(call)).toMatchObject({ code: "DEADLINE" });
    expect(s.clock.now() - startedAt).toBeLessThanOrEqual(5_101);
    await s.clock.runUntil(s.db.close());
  });

  test("does not slow the detection of a later endpoint failure", async () => {
    const s = stage({ probe: { intervalMs: 1_000, timeoutMs: 1_000 } });
    for (const endpoint of [s.b, s.c]) {
      endpoint.pass = () => new Promise((resolve) => s.clock.after(4 * TURN_MS, resolve));
    }
    const calls = Array.from({ length: 4 }, () => s.db.query("select 1"));
    await s.clock.advance(1);
    s.clock.block(7_000);
    await s.clock.runUntil(Promise.all(calls));
    await s.clock.advance(2_000);
    const diedAt = s.clock.now();
    for (const endpoint of [s.b, s.c]) {
      endpoint.condition = "silent";
      endpoint.pass = () => new Promise(() => {});
    }
    while (s.db.stats().endpoints[1]?.health === "alive") await s.clock.step();
    // Its connects took 4 ms: a second is more than enough.
    expect(s.clock.now() - diedAt).toBeLessThan(4_000);
    await s.clock.runUntil(s.db.close());
  });

  test("is not counted as endpoint latency", async () => {
    const s = soloStage({ circuit: { slowCallMs: 500, slowCallRatio: 0.1, minimumCalls: 5 } });
    for (let n = 0; n < 20; n++) {
      const call = s.db.query("select 1");
      s.a.latencyMs = 5;
      await s.clock.advance(1);
      s.clock.block(2_000);
      await s.clock.runUntil(call);
    }
    expect(told(s, "circuit")).toEqual([]);
    expect(s.db.stats().endpoints[0]?.latencyMs).toBeLessThan(500);
    await s.clock.runUntil(s.db.close());
  });

  test("does not turn a brief condition into an alert", async () => {
    const s = stage({ alerts: { intervalMs: 5_000 } });
    await s.clock.runUntil(s.db.query("select 1"));
    for (const id of ["b", "c"]) s.db.isolate(id);
    await s.clock.advance(5_500);
    s.clock.block(20_000);
    await s.clock.advance(1);
    for (const id of ["b", "c"]) s.db.release(id);
    await s.clock.advance(10_000);
    expect(told(s, "alert")).toEqual([]);
    await s.clock.runUntil(s.db.close());
  });
});

describe("afterAwake()", () => {
  test("fires on time if the event loop is never blocked", async () => {
    const clock = new VirtualClock();
    let firedAt = 0;
    afterAwake(clock, 1_100, () => firedAt = clock.now());
    await clock.advance(2_000);
    expect(firedAt).toBe(1_100);
    expect(clock.waiting).toBe(0);
  });

  test("does not count the time during which the event loop was blocked", async () => {
    const clock = new VirtualClock();
    let isOver = false;
    afterAwake(clock, 1_000, () => isOver = true);
    for (let n = 0; n < 3; n++) {
      clock.block(1_500);
      await clock.step();
      expect(isOver).toBe(false);
    }
    await clock.advance(500);
    expect(isOver).toBe(true);
  });

  test("can be cancelled at any time", async () => {
    for (const afterMs of [0, 300, 900]) {
      const clock = new VirtualClock();
      const timer = afterAwake(clock, 1_000, () => {
        throw new Error("It was called off");
      });
      await clock.advance(afterMs);
      timer.cancel();
      expect(clock.waiting).toBe(0);
    }
  });
});

test("with request-scoped timers, a blocked isolate does not time out a call", async () => {
  const s = stage({}, { persistentIO: false, background: false });
  for (const endpoint of [s.a, s.b, s.c]) Object.assign(endpoint, server(s.clock, endpoint.role));
  const session = s.db.session({ ctx: { waitUntil: () => {} } });
  const call = session.query("select 1", [], { timeoutMs: 1_000 });
  await s.clock.advance(0.5);
  s.clock.block(5_000);
  expect((await s.clock.runUntil(call)).attempts).toBe(1);
  await s.clock.runUntil(s.db.close());
});
