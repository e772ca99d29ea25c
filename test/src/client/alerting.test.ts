import { ALL } from "../../../src/entries/all-capabilities.ts";
import { describe, expect, test } from "vitest";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { AlertRule } from "../../../src/observability/rules/alerts.ts";
import type { Alert, AlertSink } from "../../../src/ports/observer.ts";
import { checkAlerts } from "../../../src/client/alerts/alerting.ts";
import { isolate } from "../../../src/health/record-attempt.ts";
import { closeClient, createClientState } from "../../../src/client/endpoints.ts";
import { resolveOptions } from "../../../src/options/resolve.ts";
import { type VirtualClock, virtualRuntime } from "../../support/virtual.ts";
import { server, stage, told } from "../../support/stage/mod.ts";
import type { ClientState } from "../../../src/client/client-state.ts";

/** Fires at the first look while fewer than three endpoints are available. */
const PROMPT: AlertRule = {
  name: "someOut",
  says: "an endpoint is out",
  of: "availableEndpoints",
  when: "below",
  threshold: 3,
  forMs: 0,
  clearForMs: 0,
};

/** A stage with `PROMPT`, its sinks, and the first call made. */
async function watched(deliver: AlertSink | readonly AlertSink[] = []) {
  const s = stage({ alerts: { rules: [PROMPT], deliver } });
  await s.clock.runUntil(s.db.query("select 1"));
  return s;
}

/** Lets the alert fire and be over, so often. */
async function flip(s: { db: Holdfast; clock: VirtualClock }, times: number): Promise<void> {
  for (let i = 0; i < times; i++) {
    s.db.isolate("b");
    await s.clock.advance(5_000);
    s.db.release("b");
    await s.clock.advance(5_000);
  }
}

describe("alerts", () => {
  test("the default rules fire after a delay when endpoints are isolated, and resolve on release", async () => {
    const s = stage();
    await s.clock.runUntil(s.db.query("select 1"));
    s.db.isolate("b");
    s.db.isolate("c");
    await s.clock.advance(14_000);
    expect(told(s, "alert")).toEqual([]);
    await s.clock.advance(5_000);
    const isolated = s.db.stats().endpoints.find(({ id }) => id === "b")?.because[0];
    const named = `Endpoint "b": ${isolated}. Endpoint "c": ${isolated}`;
    expect(told(s, "alert")).toEqual([
      `fewEndpoints firing ${1 / 3} 0.5 fewer than half of the endpoints are available. ${named}`,
      `lowScore firing ${100 / 3} 70 the average health score is under 70. ${named}`,
    ]);
    expect(s.db.stats().alerts.firing).toEqual(["fewEndpoints", "lowScore"]);
    s.events.length = 0;
    s.db.release("b");
    s.db.release("c");
    await s.clock.advance(20_000);
    expect(told(s, "alert")).toEqual([
      "fewEndpoints resolved 1 0.5 fewer than half of the endpoints are available",
      "lowScore resolved 100 70 the average health score is under 70",
    ]);
    expect(s.db.stats().alerts.firing).toEqual([]);
  });

  test("slowResponses fires on high latency and resolves on low latency", async () => {
    // Scripted probes are as slow as the answers: patience keeps the endpoints in.
    const probe = { intervalMs: 0, timeoutMs: 10_000, doubtAfterMs: 10_000 };
    const s = stage({ readPreference: "nearest", probe });
    const query = () => s.clock.runUntil(s.db.query("select 1"));
    await query();
    for (const connector of [s.a, s.b, s.c]) connector.latencyMs = 2_000;
    while (told(s, "alert").length === 0) await query();
    expect(told(s, "alert")[0]).toMatch(/^slowResponses firing [12]\d\d\d\S* 1000 /);
    for (const connector of [s.a, s.b, s.c]) connector.latencyMs = 1;
    for (let i = 0; i < 200; i++) {
      await query();
      await s.clock.advance(200);
    }
    expect(told(s, "alert")[1]).toMatch(/^slowResponses resolved \d+\S* 1000 /);
  });

  test("no alert fires without traffic", async () => {
    const s = stage();
    await s.clock.runUntil(s.db.discover());
    await s.clock.advance(60_000);
    expect(told(s, "alert")).toEqual([]);
  });

  test("no alert timer runs before the first call or after close()", async () => {
    const s = stage({ alerts: { rules: [PROMPT] } });
    expect(s.clock.waiting).toBe(0);
    await s.clock.runUntil(s.db.query("select 1"));
    await s.clock.runUntil(s.db.close());
    expect(s.clock.waiting).toBe(0);
  });

  test.each([["false", false], ["no rules", { rules: [] }]] as const)(
    "no alert fires when alerts are disabled (%s)",
    async (_, alerts) => {
      const s = stage({ alerts });
      await s.clock.runUntil(s.db.query("select 1"));
      s.db.isolate("b");
      s.db.isolate("c");
      await s.clock.advance(60_000);
      expect(told(s, "alert")).toEqual([]);
    },
  );
});

describe("AlertSink", () => {
  test("receives each alert change in order, with its age", async () => {
    const heard: Alert[] = [];
    const s = await watched((alert) => void heard.push(alert));
    s.db.isolate("b");
    await s.clock.advance(5_000);
    expect(heard).toEqual([{
      rule: "someOut",
      phase: "firing",
      value: 2,
      threshold: 3,
      says: "an endpoint is out",
      agoMs: 0,
    }]);
    expect(s.db.stats().alerts).toEqual({
      firing: ["someOut"],
      delivered: 1,
      failed: 0,
      dropped: 0,
    });
  });

  test.each<[string, AlertSink]>([
    ["throws", () => {
      throw new Error("no");
    }],
    ["rejects", () => Promise.reject(new Error("no"))],
    ["throws a non-Error value", () => {
      throw undefined; // oxlint-disable-line typescript/only-throw-error
    }],
    ["returns a thenable that throws", () =>
      ({
        // oxlint-disable-next-line unicorn/no-thenable
        then() {
          throw new Error("no");
        },
      }) as never],
  ])("does not affect other sinks or queries when it %s", async (_, bad) => {
    const heard: string[] = [];
    const s = await watched([bad, ({ phase }) => void heard.push(phase)]);
    await flip(s, 2);
    expect(heard).toEqual(["firing", "resolved", "firing", "resolved"]);
    expect(s.db.stats().alerts).toMatchObject({ delivered: 4, failed: 4, dropped: 0 });
    await s.clock.runUntil(s.db.query("select 1"));
  });

  test("is aborted after its timeout, then receives the queued alert with its age", async () => {
    const heard: string[] = [];
    let signal: AbortSignal | undefined;
    const s = await watched((alert, given) => {
      heard.push(`${alert.phase} ${alert.agoMs > 0}`);
      signal ??= given;
      return heard.length === 1 ? new Promise(() => {}) : undefined;
    });
    await flip(s, 1);
    expect(heard).toEqual(["firing false"]);
    expect(signal?.aborted).toBe(false);
    await s.clock.advance(180_000);
    expect(signal?.aborted).toBe(true);
    expect(heard).toEqual(["firing false", "resolved true"]);
    expect(s.db.stats().alerts).toMatchObject({ delivered: 1, failed: 1 });
  });

  test("does not block another sink when it hangs", async () => {
    const heard: string[] = [];
    const hang = (): Promise<void> => new Promise(() => {});
    const s = await watched([hang, ({ phase }) => void heard.push(phase)]);
    await flip(s, 1);
    expect(heard).toEqual(["firing", "resolved"]);
  });

  test("has at most a hundred alerts waiting: the oldest are dropped, and counted", async () => {
    const rules = Array.from({ length: 60 }, (_, i) => ({ ...PROMPT, name: `rule ${i}` }));
    const heard: string[] = [];
    let release = (): void => {};
    const deliver: AlertSink = ({ rule, phase }) => {
      heard.push(`${rule} ${phase}`);
      return heard.length > 1 ? undefined : new Promise((resolve) => release = resolve);
    };
    const s = stage({ alerts: { rules, deliver } });
    await s.clock.runUntil(s.db.query("select 1"));
    await flip(s, 1);
    expect(s.db.stats().alerts).toMatchObject({ delivered: 0, dropped: 19 });
    release();
    await s.clock.advance(0);
    expect(s.db.stats().alerts).toMatchObject({ delivered: 101, dropped: 19 });
    expect([heard[0], heard[1], heard.at(-1)])
      .toEqual(["rule 0 firing", "rule 20 firing", "rule 59 resolved"]);
  });

  test("may finish its delivery during close()", async () => {
    let done = false;
    const s = await watched(async () => {
      await new Promise<void>((resolve) => s.clock.after(3_000, resolve));
      done = true;
    });
    s.db.isolate("b");
    await s.clock.advance(5_000);
    expect(done).toBe(false);
    await s.clock.runUntil(s.db.close());
    expect(done).toBe(true);
    expect(s.clock.waiting).toBe(0);
  });

  test("is aborted by close() when it hangs", async () => {
    let signal: AbortSignal | undefined;
    const s = await watched((_, given) => {
      signal = given;
      return new Promise(() => {});
    });
    await flip(s, 1);
    await s.clock.runUntil(s.db.close(), 5_000);
    expect(signal?.aborted).toBe(true);
    expect(s.db.stats().alerts).toMatchObject({ delivered: 0, failed: 1, dropped: 1 });
    expect(s.clock.waiting).toBe(0);
  });
});

describe("checkAlerts()", () => {
  /** A core where nothing goes on between requests. */
  function requestBound(deliver: AlertSink) {
    const runtime = { ...virtualRuntime(), background: false };
    const { clock } = runtime;
    const { settings, endpoints } = resolveOptions({
      endpoints: [{ id: "a", role: "primary", connector: server(clock, "primary") }],
      alerts: { rules: [{ ...PROMPT, threshold: 1 }], deliver },
    }, ALL);
    return { clock, client: createClientState(runtime, settings, endpoints, Object.values(ALL)) };
  }

  function hold(client: ClientState, how: "isolate" | "release"): void {
    const endpoint = client.endpoints.get("a");
    if (endpoint !== undefined) isolate(client, endpoint, how);
  }

  test("evaluates the rules when called, and resolves after delivery", async () => {
    const heard: string[] = [];
    const { clock, client } = requestBound(async ({ rule }) => {
      await new Promise<void>((resolve) => clock.after(100, resolve));
      heard.push(rule);
    });
    await checkAlerts(client);
    hold(client, "isolate");
    await clock.advance(60_000);
    expect(heard).toEqual([]);
    await clock.runUntil(checkAlerts(client));
    expect(heard).toEqual(["someOut"]);
  });

  test("can be called from a sink, and delivers new alerts after the current delivery", async () => {
    const heard: string[] = [];
    const { clock, client } = requestBound(async ({ phase }) => {
      heard.push(`${phase} …`);
      hold(client, "release");
      void checkAlerts(client);
      await new Promise<void>((resolve) => clock.after(10, resolve));
      heard.push(`… ${phase}`);
    });
    hold(client, "isolate");
    await clock.runUntil(checkAlerts(client));
    expect(heard).toEqual(["firing …", "… firing", "resolved …", "… resolved"]);
  });

  test("does nothing after close()", async () => {
    const heard: string[] = [];
    const { clock, client } = requestBound(({ rule }) => void heard.push(rule));
    hold(client, "isolate");
    await clock.runUntil(closeClient(client));
    await checkAlerts(client);
    expect(heard).toEqual([]);
  });

  test("is not scheduled in a runtime without background work", async () => {
    const runtime = { ...virtualRuntime(), background: false };
    const db = createHoldfastOn(runtime, {
      endpoints: [{ id: "a", role: "primary", connector: server(runtime.clock, "primary") }],
      pool: { idleTimeoutMs: 0, maxLifetimeMs: 0 },
    });
    await runtime.clock.runUntil(db.query("select 1"));
    await runtime.clock.advance(60_000);
    expect(runtime.clock.waiting).toBe(0);
    await runtime.clock.runUntil(db.close());
  });
});
