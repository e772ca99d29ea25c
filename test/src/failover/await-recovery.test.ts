import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { RetryStrategy } from "../../../src/call/rules/retry-strategy.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { all, requests, requestStage } from "../../support/stage/request.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import {
  caught,
  errorOf,
  failure,
  next,
  server,
  soloStage,
  stage,
  told,
} from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";
type Solo = ReturnType<typeof soloStage>;

/** The only database, which has answered before. */
async function served(options: Parameters<typeof soloStage>[0] = {}): Promise<Solo> {
  const s = soloStage(options);
  await s.clock.runUntil(s.db.query("select 1"));
  return s;
}

/** Calls every so often, and what each came to. */
async function callEvery(s: Solo, everyMs: number, forMs: number): Promise<Promise<string>[]> {
  const calls: Promise<string>[] = [];
  for (let passed = 0; passed < forMs; passed += everyMs) {
    const text = calls.length % 2 === 0 ? "select 1" : INSERT;
    calls.push(s.db.query(text).then(() => "ok", (error) => error.code));
    await s.clock.advance(everyMs);
  }
  return calls;
}

describe("while no eligible endpoint is up", () => {
  test.each([200, 2_000, 15_000])(
    "no call fails if the endpoint recovers after %d ms",
    async (outMs) => {
      for (const intervalMs of [0, 10_000]) {
        const s = await served({ probe: { intervalMs } });
        s.a.die();
        const calls = await callEvery(s, 50, outMs);
        s.a.revive();
        const revivedAt = s.clock.now();
        expect(new Set(await s.clock.runUntil(Promise.all(calls)))).toEqual(new Set(["ok"]));
        expect(s.clock.now() - revivedAt).toBeLessThan(200 + outMs / 20);
        expect(s.db.stats().endpoints[0]?.circuit).toBe("closed");
      }
    },
  );

  test("a replica-only read waits until a replica recovers", async () => {
    const s = stage({ readPreference: "secondary" });
    await s.clock.runUntil(s.db.discover());
    s.b.die();
    s.c.die();
    const calls = Array.from({ length: 20 }, () => s.db.query("select 1"));
    await s.clock.advance(1_000);
    s.c.revive();
    const answers = await s.clock.runUntil(Promise.all(calls));
    expect(new Set(answers.map((one) => one.servedBy))).toEqual(new Set(["c"]));
  });

  test("a read whose attempts all went to dead replicas goes to the primary at once", async () => {
    const retry = RetryStrategy.exponential({ maxAttempts: 2 });
    const s = stage({ readPreference: "secondaryPreferred", execution: { retry } });
    await s.clock.runUntil(s.db.discover());
    s.b.die();
    s.c.die();
    const startedAt = s.clock.now();
    expect(await s.clock.runUntil(s.db.query("select 1"))).toMatchObject({
      servedBy: "a",
      attempts: 3,
    });
    expect(s.clock.now() - startedAt).toBeLessThan(200);
  });

  test("a call that runs out of time fails with CIRCUIT_OPEN and the kind unavailable", async () => {
    const s = await served();
    s.a.die();
    const others = await callEvery(s, 10, 100);
    const error = await errorOf(s, s.db.query("select 1", [], { timeoutMs: 700 }));
    expect(error).toMatchObject({ code: "CIRCUIT_OPEN", executed: "no", kind: "unavailable" });
    expect(new Set(await s.clock.runUntil(Promise.all(others)))).not.toContain("ok");
  });

  test("a write goes to another endpoint that becomes the primary meanwhile", async () => {
    const s = stage({ probe: { intervalMs: 500 } });
    await s.clock.runUntil(s.db.discover());
    s.a.die();
    const diedAt = s.clock.now();
    const written = s.db.query(INSERT);
    await s.clock.advance(2_000);
    s.b.generation = 2;
    s.b.role = "primary";
    expect((await s.clock.runUntil(written)).servedBy).toBe("b");
    expect(s.clock.now() - diedAt).toBeLessThan(4_000);
  });

  test("a write fails with executed: no shortly before its deadline", async () => {
    const s = await served();
    s.a.die();
    const startedAt = s.clock.now();
    const error = await errorOf(s, s.db.query(INSERT, [], { timeoutMs: 10_000 }));
    expect(error).toMatchObject({ executed: "no", kind: "unavailable" });
    expect(s.clock.now() - startedAt).toBeLessThanOrEqual(9_500);
    expect(s.clock.now() - startedAt).toBeGreaterThan(9_000);
  });

  test("a waiting call rejects on abort and on close()", async () => {
    const s = await served({ closeTimeoutMs: 100 });
    s.a.die();
    const controller = new AbortController();
    const aborted = caught(s.db.query("select 1", [], { signal: controller.signal }));
    const cut = caught(s.db.query("select 1"));
    await s.clock.advance(1_000);
    controller.abort("enough");
    expect(await s.clock.runUntil(aborted)).toMatchObject({ code: "ABORTED", cause: "enough" });
    await s.clock.runUntil(s.db.close());
    expect((await s.clock.runUntil(cut)).code).toBe("CLOSED");
    await s.clock.advance(1_000);
    expect(s.clock.waiting).toBe(0);
  });

  test("a statement that crashes the server runs at most maxAttempts times", async () => {
    const s = await served();
    let runs = 0;
    s.a.answer = () => {
      runs++;
      s.a.die();
      s.clock.after(500, () => s.a.revive());
      return failure();
    };
    await errorOf(s, s.db.query("select crash()", [], { intent: "read" }));
    expect(runs).toBeLessThanOrEqual(3);
  });

  test("a write that may have run fails at once with AMBIGUOUS_WRITE", async () => {
    const s = await served();
    next(s.a, failure());
    s.clock.after(1, () => s.a.die());
    expect((await errorOf(s, s.db.query(INSERT))).code).toBe("AMBIGUOUS_WRITE");
    expect(s.clock.now()).toBeLessThan(100);
  });
});

describe.each([7_000, 20_000])("a database that takes %d ms to wake up", (wakesMs) => {
  test.each(["select 1", INSERT])(
    "serves the client's first or hundredth call: %s",
    async (text) => {
      for (const role of [undefined, "primary"] as const) {
        for (const before of [0, 99]) {
          const runtime = virtualRuntime(7);
          const { clock } = runtime;
          const connector = server(clock, "primary");
          const declared = role === undefined ? {} : { role };
          const db = createHoldfastOn(runtime, {
            endpoints: [{ id: "a", connector, ...declared }],
          });
          for (let n = 0; n < before; n++) await clock.runUntil(db.query("select 1"));
          connector.condition = "silent";
          connector.cut();
          const call = db.query(text);
          await clock.advance(wakesMs);
          connector.revive();
          expect((await clock.runUntil(call, 5_000)).servedBy).toBe("a");
          await clock.runUntil(db.close());
        }
      }
    },
  );
});

describe("a call does not wait", () => {
  /** The longest of ten failures. */
  async function slowestFailure(s: Solo): Promise<number> {
    let slowestMs = 0;
    for (let n = 0; n < 10; n++) {
      const from = s.clock.now();
      expect((await errorOf(s, s.db.query("select 1"))).code).toMatch(/CIRCUIT_OPEN|UNAVAILABLE/);
      slowestMs = Math.max(slowestMs, s.clock.now() - from);
    }
    return slowestMs;
  }

  test("for an address that has always refused connections", async () => {
    const s = soloStage();
    s.a.die();
    expect(await slowestFailure(s)).toBeLessThan(1_000);
  });

  test("for an address whose connects have always timed out", async () => {
    const s = soloStage();
    const loginRefusal = failure({ phase: "connecting", code: "CONNECT_TIMEOUT" });
    Object.assign(s.a, { condition: "refusingLogins", loginRefusal });
    expect(await slowestFailure(s)).toBeLessThan(1_000);
  });

  test.each([
    { circuit: { maxWaiting: 0 } },
    { buffer: { windowMs: 0 } },
    { execution: { retry: RetryStrategy.none() } },
  ])("if the options ask to fail fast: %j", async (options) => {
    const s = await served(options);
    s.a.die();
    expect(await slowestFailure(s)).toBeLessThan(1_000);
  });

  test("for an endpoint that an operator isolated", async () => {
    const s = await served();
    s.db.isolate("a");
    expect(await slowestFailure(s)).toBeLessThan(10);
  });

  test("for an endpoint that has been down for 30 seconds", async () => {
    const s = await served();
    s.a.die();
    await s.clock.runUntil(Promise.all(await callEvery(s, 500, 31_000)));
    expect(await slowestFailure(s)).toBeLessThan(1_000);
  });

  test("if circuit.maxWaiting calls are already waiting", async () => {
    const s = await served({ circuit: { maxWaiting: 5 } });
    s.a.die();
    const calls = await callEvery(s, 10, 1_000);
    s.a.revive();
    const ends = await s.clock.runUntil(Promise.all(calls));
    expect(ends.filter((end) => end === "ok")).toHaveLength(5);
  });
});

test("waiting calls and timers stay bounded during an hour-long outage", async () => {
  const s = stage({ readPreference: "nearest", declared: { c: { role: "replica" } } });
  await s.clock.runUntil(s.db.discover());
  for (const one of [s.a, s.b, s.c]) one.die();
  let most = 0;
  let running = 0;
  const ended = (): void => void running--;
  for (let passed = 0; passed < 3_600_000; passed += 500) {
    running++;
    s.db.query(passed % 1_000 === 0 ? "select 1" : INSERT).then(ended, ended);
    await s.clock.advance(500);
    most = Math.max(most, running);
  }
  expect(most).toBeLessThanOrEqual(61);
  expect(running).toBeLessThanOrEqual(2);
  expect(s.clock.waiting).toBeLessThan(20);
});

describe("with request-scoped I/O", () => {
  let place: RequestPlatform;
  beforeEach(() => place = new RequestPlatform());
  afterEach(() => place[Symbol.dispose]());

  test("requests wait without sharing promises, and cancelled requests free their slots", async () => {
    const s = requestStage(place, { readPreference: "primary", probe: { intervalMs: 0 } });
    await all(place, requests(place, s.db, 1, (session) => session.query(INSERT)));
    s.a.die();
    const dead = requests(place, s.db, 100, (session) => {
      return session.query("select 1", [], { timeoutMs: 2_000 });
    });
    await place.clock.advance(1_000);
    for (const one of dead) one.cut();
    await place.clock.advance(8_000);
    const waiting = requests(place, s.db, 50, (session) => session.query("select 1"));
    await place.clock.advance(1_000);
    s.a.revive();
    expect(await all(place, waiting)).toHaveLength(50);
    expect(place.crossings).toEqual([]);
  });
});

test("a restart with waiting calls ends with a circuit event from half-open to closed", async () => {
  const s = await served();
  s.a.die();
  const calls = await callEvery(s, 50, 500);
  s.a.revive();
  await s.clock.runUntil(Promise.all(calls));
  expect(told(s, "circuit").at(-1)).toBe("a halfOpen closed trials succeeded");
});
