/** A wait for a connect slot is no evidence against a server, and what has waited in vain was not sent. On virtual time. */

import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { planetscale } from "../../../../adapters/connectors/planetscale/mod.ts";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { ConnectDeadline } from "../../../../adapters/shared/postgres/connecting/connect-deadline.ts";
import { limitConnects } from "../../../../adapters/shared/runtimes/connect-slots.ts";
import { PLATFORM_CLOCK } from "../../../../adapters/shared/web/wait.ts";
import { createHoldfastOn } from "../../../../src/entries/create-holdfast.ts";
import type { ConnectSlots } from "../../../../src/ports/connect-slots.ts";
import type { Connector } from "../../../../src/ports/connector.ts";
import { virtualRuntime } from "../../../support/virtual.ts";

const INSERT = "insert into t values (1)";
const SLOW = "select slow";
const SLOW_MS = 20_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());
const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);
const newSlots = () => limitConnects(PLATFORM_CLOCK, () => () => true);

/** Answers in the formats of all three APIs: `SLOW` after 20 s, anything else after 10 ms. */
class Api {
  readonly bodies: string[] = [];
  isSilent = false;
  webSockets = 0;

  readonly fetch = (
    _: string,
    { body = "", signal }: { body?: unknown; signal?: AbortSignal },
  ): Promise<Response> =>
    new Promise((resolve, reject) => {
      const text = String(body);
      this.bodies.push(text);
      signal?.addEventListener("abort", () => reject(signal.reason as Error));
      const fields = text.includes("returning at") ? [{ name: "at", dataTypeID: 1114 }] : [];
      const answer = { rows: [], fields, rowsAffected: 0, result: {}, primary: true };
      const delayMs = text.includes(SLOW) ? SLOW_MS : 10;
      if (!this.isSilent) setTimeout(() => resolve(Response.json(answer)), delayMs);
    });

  count(text: string): number {
    return this.bodies.filter((body) => body.includes(text)).length;
  }
}

/** The role query of a database is not imitated. */
function asPrimary(inner: Connector): Connector {
  const connect: Connector["connect"] = async (options) =>
    Object.assign(await inner.connect(options), {
      inspect: () => Promise.resolve({ role: "primary" }),
      rehearse: undefined,
      measure: undefined,
    });
  return { ...inner, connect };
}

const CONNECTORS = {
  neon: (api: Api) =>
    asPrimary(neon({
      url: "postgres://app:pw@db.invalid/app",
      sqlUrl: "https://db.invalid/sql",
      webSocketUrl: "wss://db.invalid/v2",
      fetch: api.fetch as never,
      // It never opens.
      webSocket: class extends EventTarget {
        readonly number = ++api.webSockets;
        close(): void {}
      } as never,
    })),
  planetscale: (api: Api) =>
    asPrimary(planetscale({ url: "mysql://app:pw@db.invalid/app", fetch: api.fetch as never })),
  remote: (api: Api) =>
    remote({ url: "https://db.invalid", token: "token", fetch: api.fetch as never }),
};

/** A client in a Durable Object that has had an answer. */
async function stage(name: keyof typeof CONNECTORS) {
  const api = new Api();
  const clock = { ...PLATFORM_CLOCK, background: PLATFORM_CLOCK.after };
  const db = createHoldfastOn({
    ...virtualRuntime(),
    clock,
    background: false,
    connectSlots: newSlots(),
  }, {
    endpoints: [{ id: "a", role: "primary", connector: CONNECTORS[name](api) }],
    pool: { max: 50 },
    closeTimeoutMs: 1_000,
    alerts: false,
  });
  const probes: boolean[] = [];
  db.on("probe", ({ ok }) => void probes.push(ok));
  await Promise.all([db.query("select 1"), pass(100)]);
  const startSlow = async (count: number): Promise<void> => {
    for (let n = 0; n < count; n++) db.query(SLOW, [], { timeoutMs: 60_000 }).catch(() => {});
    await pass(1);
  };
  return { api, db, probes, startSlow, endpoint: () => db.stats().endpoints[0]! };
}

async function outcomeAfter(ms: number, call: Promise<unknown>): Promise<unknown> {
  const outcome = call.then(() => "ok", (error: unknown) => error);
  await pass(ms);
  return await outcome;
}

describe.each(["neon", "planetscale", "remote"] as const)(
  "%s: a write behind five slow statements",
  (name) => {
    test("has not run when its timeout ends the wait", async () => {
      const { api, db, startSlow, endpoint } = await stage(name);
      await startSlow(5);
      expect(await outcomeAfter(SLOW_MS + 100, db.query(INSERT, [], { timeoutMs: 4_000 })))
        .toMatchObject({
          code: "DEADLINE",
          executed: "no",
          message: expect.stringContaining("all that Cloudflare allows"),
        });
      expect(api.count(INSERT)).toBe(0);
      expect(endpoint()).toMatchObject({ circuit: "closed", health: "alive" });
    });

    test.each(["its signal", "close()"])("has not run when %s ends the wait", async (how) => {
      const { api, db, startSlow } = await stage(name), abort = new AbortController();
      await startSlow(5);
      setTimeout(() => how === "close()" ? void db.close() : abort.abort(), 100);
      expect(await outcomeAfter(SLOW_MS + 100, db.query(INSERT, [], { signal: abort.signal })))
        .toMatchObject({ executed: "no" });
      expect(api.count(INSERT)).toBe(0);
    });

    test("runs in its turn, and its wait is not the server's latency", async () => {
      const { db, startSlow, endpoint } = await stage(name);
      await startSlow(5);
      const before = endpoint().answers?.totalMs ?? 0;
      expect(await outcomeAfter(SLOW_MS + 100, db.query(INSERT))).toBe("ok");
      expect((endpoint().answers?.totalMs ?? 0) - before).toBeCloseTo(5 * SLOW_MS + 10, -2);
    });

    test("is ambiguous once it has got a slot", async () => {
      const { api, db, startSlow } = await stage(name);
      await startSlow(5);
      api.isSilent = true;
      expect(await outcomeAfter(30_100, db.query(INSERT))).toMatchObject({
        code: "AMBIGUOUS_WRITE",
      });
      expect(api.count(INSERT)).toBe(1);
    });
  },
);

test.each(
  [
    ["neon", "the lookup of its time zone", `${INSERT} returning at`],
    [
      "planetscale",
      "the end of its lock",
      "insert into t values (get_lock('job', 0), release_lock('job'))",
    ],
  ] as const,
)("%s: a write that has run stays ambiguous while %s waits for a slot", async (name, _, text) => {
  const { api, db, startSlow } = await stage(name);
  await startSlow(4);
  const outcome = db.query(text, [], { timeoutMs: 500 }).catch((error: unknown) => error);
  await startSlow(1);
  await pass(2_000);
  expect(api.count(text)).toBe(1);
  expect(await outcome).toMatchObject({ executed: "unknown" });
});

describe("Neon's WebSocket", () => {
  test("waits beyond the connect timeout, and its wait fails no other call", async () => {
    const { api, db, startSlow, endpoint } = await stage("neon");
    await startSlow(5);
    const waiting = [1, 2, 3, 4].map(() =>
      db.transaction((tx) => tx.query(INSERT), { timeoutMs: 18_000 })
    );
    const outcomes = Promise.all(waiting.map((one) => one.catch((error: unknown) => error)));
    await vi.dynamicImportSettled();
    await pass(19_000);
    expect(await outcomes).toMatchObject(Array(4).fill({ code: "DEADLINE", executed: "no" }));
    expect(api.webSockets).toBe(0);
    expect(endpoint()).toMatchObject({
      circuit: "closed",
      health: "alive",
      window: { failures: 0 },
    });
  });

  test("has not sent a script while it logs in", async () => {
    const { db } = await stage("neon");
    expect(await outcomeAfter(2_000, db.query(`${INSERT}; ${INSERT}`, [], { timeoutMs: 1_000 })))
      .toMatchObject({ code: "DEADLINE", executed: "no" });
  });
});

describe("a health check", () => {
  test("does not fail while slow statements keep every slot taken", async () => {
    const { probes, startSlow, endpoint } = await stage("remote");
    await startSlow(15);
    await pass(3 * SLOW_MS - 1_000);
    expect(probes).not.toContain(false);
    expect(endpoint()).toMatchObject({ circuit: "closed", health: "alive" });
  });

  test("finds a silent server at the first free slot, before the statements that wait", async () => {
    const { api, db, probes, startSlow } = await stage("remote");
    api.isSilent = true;
    db.query(INSERT, [], { timeoutMs: 10_000 }).catch(() => {});
    await startSlow(20);
    await pass(12_000);
    expect(probes).toContain(false);
  });
});

describe("a TCP connect with a timeout of 1 s", () => {
  /** Takes a slot and never gets an answer. Resolves to its failure's code, and when that came. */
  async function connect(slots: ConnectSlots): Promise<readonly [string | undefined, number]> {
    const deadline = new ConnectDeadline({ timeoutMs: 1_000, slots }), began = performance.now();
    const slot = deadline.takeSlot("socket")!;
    expect(slot.queued).toBeDefined();
    const failure = await deadline.awaitSlot(slot).then(() =>
      deadline.race(new Promise<never>(() => {}))
    )
      .catch((thrown: { code?: string }) => thrown);
    return [failure.code, performance.now() - began];
  }

  function queue(count: number) {
    const slots = newSlots()()("a", { size: 1 });
    return { slots, earlier: Array.from({ length: count }, () => slots.take("socket")) };
  }

  test("has all of it after its wait", async () => {
    const { slots, earlier } = queue(5), failure = connect(slots);
    setTimeout(() => earlier[0]!.release(), 900);
    await pass(3_000);
    expect(await failure).toEqual(["CONNECT_TIMEOUT", 1_900]);
  });

  test("is not the server's failure if the connects before it were answered", async () => {
    const { slots, earlier } = queue(10), failure = connect(slots);
    setTimeout(() => earlier.slice(0, 5).forEach((one) => one.release()), 900);
    await pass(3_000);
    expect(await failure).toEqual(["REQUEST_LIMIT", 1_000]);
  });

  test("times out if an earlier connect to its server has had no answer all that time", async () => {
    const failure = connect(queue(5).slots);
    await pass(3_000);
    expect(await failure).toEqual(["CONNECT_TIMEOUT", 1_000]);
  });
});
