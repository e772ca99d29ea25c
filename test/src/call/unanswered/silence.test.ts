import { describe, expect, test } from "vitest";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { ScriptedConnector } from "../../../../adapters/connectors/scripted/mod.ts";
import type { ConnectOptions } from "../../../../src/ports/connector.ts";
import { RequestPlatform } from "../../../support/request-platform.ts";
import { expectIdle, firstOf, READ, sent } from "../../../support/stage/hedge.ts";
import {
  errorOf,
  next,
  server,
  type Stage,
  stage,
  type StageOptions,
  told,
} from "../../../support/stage/mod.ts";
import { placed } from "../../../support/stage/positions.ts";
import { all, requests, requestStage } from "../../../support/stage/request.ts";

const OPTIONS = { readPreference: "secondaryPreferred", balance: firstOf } as const;
const fresh = (options: StageOptions = {}): Stage => stage({ ...OPTIONS, ...options });
const health = ({ db }: Pick<Stage, "db">): string[] =>
  db.stats().endpoints.map((one) => one.health);

/** `b` is the only replica in use. */
function lone(): Stage {
  const s = fresh();
  s.db.isolate("c");
  return s;
}

/** As a pooler whose server is frozen. */
function silentAfterLogin(end: ScriptedConnector): void {
  const connect = end.connect.bind(end);
  end.connect = async (options) => Object.assign(await connect(options), { deaf: true });
}

/** Its first connect starts the database. Until that is up, a connect hangs; over HTTP the statement does. */
function wakesIn(end: ScriptedConnector, wakeMs: number, transport: "tcp" | "http"): void {
  const [connect, serve] = [end.connect.bind(end), end.serve.bind(end)];
  let awake: Promise<void> | undefined;
  const wake = (): Promise<void> => awake ??= end.wait(wakeMs);
  if (transport === "tcp") {
    end.condition = "silent";
    const afterWake = (options?: ConnectOptions) =>
      wake().then(() => {
        end.revive();
        return connect(options);
      });
    end.connect = (options) =>
      end.condition === "up"
        ? connect(options)
        : Promise.race([connect(options), afterWake(options)]);
    return;
  }
  Object.assign(end, { transport: "http", hasFixedRole: true });
  end.serve = (answered) => {
    let cancel: (() => void) | undefined;
    void wake().then(() => cancel ??= serve(answered));
    return () => (cancel ??= () => {})();
  };
}

async function servedWithin(s: Stage, ms: number, text = READ): Promise<string> {
  return (await s.clock.runUntil(s.db.query(text), ms)).servedBy;
}

describe.each([
  ["at its login", (end: ScriptedConnector) => void (end.condition = "silent"), 260],
  ["after its login", silentAfterLogin, 360],
])("a replica that is silent %s", (_, silence, ms) => {
  test("loses a first read to its peer, is suspect, and does not hold up close()", async () => {
    const s = fresh();
    silence(s.b);
    expect(await servedWithin(s, ms)).toBe("c");
    expect(health(s)).toEqual(["alive", "suspect", "alive"]);
    expectIdle(s);
    expect(s.db.stats().endpoints[1]?.pool).toMatchObject({ size: 0, connecting: 0 });
    expect(s.db.stats().endpoints[1]?.pool.refused).toBeUndefined();
    await s.clock.runUntil(s.db.close(), 10);
  });

  test("loses it to the primary if it has no peer", async () => {
    const s = lone();
    silence(s.b);
    expect(await servedWithin(s, 700)).toBe("a");
  });

  test("is passed together with a second silent one", async () => {
    const s = fresh();
    s.db.addEndpoint({ id: "d", role: "replica", connector: server(s.clock, "replica") });
    [s.b, s.c].forEach(silence);
    expect(await servedWithin(s, 2 * ms)).toBe("d");
    expect(health(s)).toEqual(["alive", "suspect", "suspect", "alive"]);
  });

  test("loses all reads of a burst, and its circuit stays closed", async () => {
    const s = fresh();
    silence(s.b);
    await s.clock.runUntil(
      Promise.all(Array.from({ length: 30 }, () => s.db.query(READ))),
      ms + 100,
    );
    expect(told(s, "circuit")).toEqual([]);
  });

  test.each<[string, (db: Holdfast) => Promise<unknown>]>([
    ["transaction", (db) => db.transaction((tx) => tx.query(READ), { readOnly: true })],
    ["batch", (db) => db.batch([{ text: READ }], { readOnly: true })],
  ])("loses a read-only %s", async (_, call) => {
    const s = fresh();
    silence(s.b);
    await s.clock.runUntil(call(s.db), ms);
    expect(s.c.statements).toEqual(["begin read only", READ, "commit"]);
    expectIdle(s);
  });

  test.each([[101n, "c"], [100n, "a"]])(
    "loses a read with a bookmark: a peer at %s leaves it to %s",
    async (position, servedBy) => {
      const s = placed(OPTIONS);
      const session = s.db.session();
      await s.clock.runUntil(session.query("insert into t values (1)"));
      await s.clock.runUntil(session.bookmark());
      s.stream.seen.set(s.c, position);
      silence(s.b);
      expect(await s.clock.runUntil(session.query(READ), 800)).toMatchObject({
        servedBy,
        rows: [{ at: 101 }],
      });
    },
  );

  test("loses the read of a warm isolate's next request", async () => {
    using place = new RequestPlatform();
    const s = requestStage(place, OPTIONS);
    const read = () => all(place, requests(place, s.db, 1, (session) => session.query(READ)));
    await read();
    silence(s.b);
    const [result] = await read();
    expect(result?.servedBy).toBe("c");
    expect(result?.elapsedMs).toBeLessThan(ms);
  });
});

test("a warm process's reads leave a frozen replica, also those in its queue", async () => {
  const s = fresh({ pool: { max: 2 } });
  const burst = () => Promise.all(Array.from({ length: 30 }, () => s.db.query(READ)));
  await s.clock.runUntil(burst());
  s.b.condition = "silent";
  for (const { servedBy } of await s.clock.runUntil(burst(), 400)) expect(servedBy).toBe("c");
  expectIdle(s);
});

test("a read with an unknown function moves to the primary while it is unsent", async () => {
  const s = lone();
  s.b.condition = "silent";
  expect(await servedWithin(s, 800, "select mine()")).toBe("a");
  expect(told(s, "hedge")).toEqual([]);
});

test("a read with a short timeout leaves a frozen replica after half of it", async () => {
  const s = lone();
  await s.clock.runUntil(s.db.query(READ));
  s.b.condition = "silent";
  const reading = s.db.query(READ, [], { timeoutMs: 400 });
  expect((await s.clock.runUntil(reading, 220)).servedBy).toBe("a");
});

test("a read with hedge: false moves, and has no second copy", async () => {
  const s = fresh();
  s.b.condition = "silent";
  await s.clock.runUntil(s.db.query(READ, [], { hedge: false }), 800);
  expect(told(s, "hedge")).toEqual([]);
});

describe("a read without a retry left", () => {
  const NO_BUDGET = { retryBudget: { ratio: 0, minRetriesPerSecond: 0 } };
  /** The default budget has 180 retries for these. */
  const burstOf = (s: Stage, options = {}) =>
    Array.from({ length: 400 }, () => s.db.query(READ, [], options));

  /** Each server has answered, and has an open connection. */
  async function warm(options: StageOptions = {}): Promise<Stage> {
    const s = fresh(options);
    await s.clock.runUntil(s.db.discover());
    await s.clock.runUntil(s.db.query(READ));
    return s;
  }

  test.each([30_000, 1_000])("leaves a frozen replica in a timeout of %d ms", async (timeoutMs) => {
    const s = await warm(NO_BUDGET);
    s.b.condition = "silent";
    expect((await s.clock.runUntil(s.db.query(READ, [], { timeoutMs }), 2_500)).servedBy).toBe("c");
  });

  test("leaves a second frozen replica after its last attempt", async () => {
    const s = await warm({
      execution: { retry: { type: "fixed", intervalMs: 0, maxAttempts: 2 } },
    });
    for (const one of [s.b, s.c]) one.condition = "silent";
    expect(await servedWithin(s, 2_500)).toBe("a");
  });

  test.each([[false, 2_500], [true, 7_000]])(
    "is served after a burst over HTTP has emptied the default budget; scales to zero: %s",
    async (scalesToZero, limitMs) => {
      const s = fresh();
      for (const one of [s.a, s.b, s.c]) {
        Object.assign(one, { transport: "http", hasFixedRole: true, scalesToZero });
      }
      await s.clock.runUntil(s.db.discover());
      await s.clock.advance(400_000);
      silentAfterLogin(s.b);
      const burst = Promise.all(burstOf(s));
      for (const { servedBy } of await s.clock.runUntil(burst, limitMs)) expect(servedBy).toBe("c");
    },
  );

  test.each([[{}, false], [{ hedge: false }, false], [{}, true]] as const)(
    "moves while it is unsent, in a new client's burst: %j; scales to zero: %s",
    async (options, scalesToZero) => {
      const s = lone();
      Object.assign(s.b, { condition: "silent", scalesToZero });
      const burst = Promise.all(burstOf(s, options));
      await s.clock.runUntil(burst, scalesToZero ? 6_000 : 1_000);
      expect(sent(s)).toEqual([400, 0, 0]);
    },
  );

  test("does not move beyond a budget that the user has set", async () => {
    const s = fresh({ retryBudget: { ratio: 0.1, minRetriesPerSecond: 0 } });
    s.b.condition = "silent";
    await s.clock.runUntil(Promise.allSettled(burstOf(s, { hedge: false })));
    expect(told(s, "retry")).toHaveLength(40);
  });

  test("moves from the queue of a server that is taken out meanwhile", async () => {
    const s = fresh({ buffer: { windowMs: 0 }, pool: { max: 1 } });
    s.b.latencyMs = 10;
    const burst = Promise.all(burstOf(s));
    await s.clock.advance(15);
    s.db.isolate("b");
    await s.clock.runUntil(burst);
    expect(sent(s)).toEqual([0, 1, 399]);
  });

  test("gets no copy while it waits for a login", async () => {
    const s = fresh();
    s.b.condition = "silent";
    const burst = Promise.all(burstOf(s));
    const { retryBudget } = s.db.stats();
    await s.clock.runUntil(burst);
    expect(told(s, "hedge").filter((event) => event.includes("sent"))).toHaveLength(retryBudget);
  });

  test("stays on a server that answers its health checks", async () => {
    const s = await warm(NO_BUDGET);
    next(s.b, "silence");
    const reading = s.db.query(READ, [], { timeoutMs: 8_000 });
    expect(await errorOf(s, reading)).toMatchObject({ code: "DEADLINE", attempts: 1 });
  });

  test("stays on a silent server if calls may not wait", async () => {
    const s = await warm({ ...NO_BUDGET, buffer: { windowMs: 0 } });
    s.b.latencyMs = 8_000;
    expect(await servedWithin(s, 8_100)).toBe("b");
  });
});

describe("no silence:", () => {
  test.each([true, false])("a replica at 300 ms a step; steps reported: %s", async (reports) => {
    const s = lone();
    const connect = s.b.connect.bind(s.b);
    s.b.latencyMs = 300;
    s.b.connect = async (options) => {
      for (let step = 0; step < 6; step++) {
        if (reports) options?.onProgress?.();
        await s.b.pass();
      }
      return await connect();
    };
    for (let n = 0; n < 3; n++) expect(await servedWithin(s, 3_000)).toBe("b");
    expect([...told(s, "hedge"), ...told(s, "health")]).toEqual([]);
  });

  test("a replica that wakes up", async () => {
    const s = lone();
    Object.assign(s.b, { scalesToZero: true, latencyMs: 3_000 });
    expect(await servedWithin(s, 7_000)).toBe("b");
  });

  test("a slow statement, and the wait for its connection", async () => {
    const s = fresh({ pool: { max: 1 } });
    next(s.b, "silence");
    const slow = s.db.query(READ, [], { timeoutMs: 900 }).catch(() => {});
    expect(await servedWithin(s, 1_000)).toBe("b");
    await slow;
    expect(sent(s)).toEqual([0, 2, 0]);
    expect(told(s, "health")).toEqual([]);
  });
});

describe("an isolation after the call began", () => {
  test.each([
    ["for a login", (end: ScriptedConnector) => void (end.condition = "silent"), 60],
    ["for an answer", silentAfterLogin, 110],
  ])("redirects a read that waits %s, and is no evidence", async (_, silence, ms) => {
    const s = lone();
    silence(s.b);
    const read = s.db.query(READ);
    await s.clock.advance(110);
    s.db.isolate("b");
    expect((await s.clock.runUntil(read, ms)).servedBy).toBe("a");
    expect(told(s, "health")).toEqual([]);
  });

  test("leaves a slow statement alone", async () => {
    const s = fresh();
    next(s.b, "silence");
    const slow = s.db.query(READ, [], { timeoutMs: 900 }).catch(() => {});
    await s.clock.advance(110);
    s.db.isolate("b");
    await s.clock.runUntil(slow);
    expect(sent(s)).toEqual([0, 1, 0]);
  });
});

describe("among databases that scale to zero", () => {
  /** Only `awake` has answered a call. */
  async function sleeping(awake?: "b" | "c"): Promise<Stage> {
    const s = fresh({ declared: { b: { tags: { id: "b" } }, c: { tags: { id: "c" } } } });
    for (const one of [s.a, s.b, s.c]) Object.assign(one, { scalesToZero: true });
    if (awake === undefined) return s;
    const readPreference = { mode: "secondary", tags: [{ id: awake }] } as const;
    await s.clock.runUntil(s.db.query(READ, [], { readPreference }));
    return s;
  }

  test("a read wakes only one", async () => {
    const s = await sleeping();
    s.b.latencyMs = 3_000;
    expect((await s.clock.runUntil(s.db.query(READ))).servedBy).toBe("b");
    expect([s.a.connects, s.c.connects]).toEqual([0, 0]);
  });

  test.each([
    ["at its login", (end: ScriptedConnector) => void (end.condition = "silent")],
    ["after its login", silentAfterLogin],
  ])("one that is silent %s does not use up a short timeout", async (_, silence) => {
    for (const timeoutMs of [500, 1_000, 1_500, 3_000, 5_000, 8_000]) {
      const s = await sleeping();
      silence(s.b);
      expect((await s.clock.runUntil(s.db.query(READ, [], { timeoutMs }))).servedBy).toBe("c");
      expect(s.a.connects).toBe(0);
    }
  });

  describe.each([
    ["at its login", (end: ScriptedConnector) => void (end.condition = "silent")],
    ["after its login", silentAfterLogin],
  ])("the only replica, silent %s, takes half of a read's time", (_, silence) => {
    test.each(
      [
        ["a plain read", READ, {}],
        ["a read that may not be copied", READ, { hedge: false }],
        ["a read with an unknown function", "select mine() from t", {}],
        ["a read with maxLagMs", READ, {
          readPreference: { mode: "secondaryPreferred", maxLagMs: 1_000 },
        }],
      ] as const,
    )("%s", async (_, text, options) => {
      for (const timeoutMs of [300, 1_000, 5_000, 8_000]) {
        const s = await sleeping();
        s.db.isolate("c");
        silence(s.b);
        const reading = s.db.query(text, [], { ...options, timeoutMs });
        expect((await s.clock.runUntil(reading, timeoutMs / 2 + 20)).servedBy).toBe("a");
      }
    });
  });

  test.each([{}, { hedge: false }] as const)(
    "a slow statement on one that answers may use all of its time: %j",
    async (options) => {
      const s = await sleeping();
      next(s.b, "silence");
      const reading = s.db.query(READ, [], { ...options, timeoutMs: 800 });
      expect(await errorOf(s, reading)).toMatchObject({ code: "DEADLINE", attempts: 1 });
      expect([s.a.connects, s.c.connects]).toEqual([0, 0]);
    },
  );

  describe.each(["tcp", "http"] as const)("that all take long to wake, over %s", (transport) => {
    test.each([5_500, 7_000, 14_000, 20_000, 28_000])(
      "a read is served after %d ms, as with one URL",
      async (wakeMs) => {
        const s = await sleeping();
        for (const one of [s.a, s.b, s.c]) wakesIn(one, wakeMs, transport);
        // Over TCP the first login times out, and the read goes round the servers.
        const limitMs = transport === "http" ? wakeMs + 100 : 30_000;
        expect((await s.clock.runUntil(s.db.query(READ), limitMs)).rows).toHaveLength(1);
      },
    );

    test.each([14_000, 20_000])("a read that may not be copied outlasts %d ms", async (wakeMs) => {
      const s = await sleeping();
      for (const one of [s.a, s.b, s.c]) wakesIn(one, wakeMs, transport);
      const { rows } = await s.clock.runUntil(s.db.query(READ, [], { hedge: false }));
      expect(rows).toHaveLength(1);
    });
  });

  test("the option hedge still sends its copy", async () => {
    const s = await sleeping();
    s.b.latencyMs = 3_000;
    const reading = s.db.query(READ, [], { hedge: { afterMs: 50 } });
    expect((await s.clock.runUntil(reading)).servedBy).toBe("c");
  });

  test("a peer that is awake gets the second copy", async () => {
    const s = await sleeping("c");
    s.b.latencyMs = 3_000;
    expect(await servedWithin(s, 300)).toBe("c");
  });

  test("a read leaves one that was awake and answers no health check", async () => {
    const s = await sleeping("b");
    s.b.condition = "silent";
    expect(await servedWithin(s, 700)).toBe("c");
  });
});
