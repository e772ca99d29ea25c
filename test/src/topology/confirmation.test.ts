/** A write needs a primary that was confirmed against its rivals. `a` is declared as the primary, `b` as its replica. */

import { describe, expect, test } from "vitest";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { errorOf } from "../../support/stage/mod.ts";
import { all, requests, requestStage } from "../../support/stage/request.ts";
import { StagedStore } from "../../support/stage/shared.ts";
import { INSERT, Platform, promote, writesOn } from "./platform.ts";

function pair() {
  const p = new Platform();
  const [a, b] = [p.node("primary"), p.node("replica")];
  const create = (options: Partial<HoldfastOptions> = {}, second: Connector = b) =>
    p.create([
      { id: "a", role: "primary", connector: a },
      { id: "b", role: "replica", connector: second },
    ], { probe: { intervalMs: 0 }, ...options });
  const failOver = (): void => {
    promote(b);
    a.facts.transactions = 9_000; // stray writes
  };
  return { p, a, b, create, failOver };
}

const WRITES: Record<string, (db: Holdfast) => Promise<unknown>> = {
  statement: (db) => db.query(INSERT),
  transaction: (db) => db.transaction((tx) => tx.query(INSERT)),
  batch: (db) => db.batch([{ text: INSERT }]),
  async "reserved connection"(db) {
    await using reserved = await db.reserve();
    await reserved.query(INSERT);
  },
};

describe.each(Object.entries(WRITES))("a %s goes to the new primary", (_, write) => {
  test.each(["a new", "an idle"])("in %s client", async (kind) => {
    const { p, a, b, create, failOver } = pair();
    const db = create();
    if (kind === "an idle") await p.clock.runUntil(db.query("delete from t"));
    failOver();
    await p.clock.advance(5_001);
    await p.clock.runUntil(write(db));
    expect([a, b].map(writesOn)).toEqual([0, 1]);
  });
});

test("a connection that was reserved before the failover moves with its first write", async () => {
  const { p, a, create, failOver } = pair();
  const reserved = await p.clock.runUntil(create().reserve());
  failOver();
  await p.clock.advance(6_000);
  expect((await p.clock.runUntil(reserved.query(INSERT))).servedBy).toBe("b");
  expect(writesOn(a)).toBe(0);
});

test("the requests of a warm isolate ask a rival once, and follow it", async () => {
  using place = new RequestPlatform();
  const s = requestStage(place);
  const write = () =>
    all(place, requests(place, s.db, 3, async (one) => (await one.query(INSERT)).servedBy));
  expect([await write(), await write()].flat().join("")).toBe("aaaaaa");
  expect(s.c.connects).toBe(1);
  Object.assign(s.b, { role: "primary", generation: 2 });
  await s.clock.advance(6_000);
  expect(await write()).toEqual(["b", "b", "b"]);
});

test.each([true, false])("a distant rival is waited for (shows progress: %s)", async (shows) => {
  const { p, b, create, failOver } = pair();
  failOver();
  const connect: Connector["connect"] = async ({ onProgress, timeoutMs }) => {
    for (let step = 0; step < 6; step++) {
      if (shows) onProgress?.();
      await b.wait(300);
    }
    return await b.connect({ timeoutMs });
  };
  expect((await p.write(create({}, { ...p.address(b), connect }))).by).toBe("b");
});

test.each(["distant", "silent"])(
  "only the first of steady writes waits for a %s rival",
  async (is) => {
    const { p, b, create } = pair();
    Object.assign(b, is === "silent" ? { condition: is } : { latencyMs: 200 });
    const db = create();
    expect((await p.write(db)).ms).toBeLessThan(470);
    for (let i = 0; i < 40; i++) {
      await p.clock.advance(1_000);
      expect((await p.write(db)).ms).toBeLessThan(5);
    }
  },
);

describe("after a pause, with a replica 400 ms away", () => {
  function distant(followers: number) {
    const s = pair();
    s.a.facts.followers = followers;
    s.b.latencyMs = 400;
    return s;
  }

  test("no write waits for it while it streams from the primary", async () => {
    const { p, create } = distant(1);
    const db = create();
    for (let i = 0; i < 3; i++) {
      expect((await p.write(db)).ms).toBeLessThan(70);
      await p.clock.advance(6_000);
    }
  });

  test("nor does the search for a primary that is not declared", async () => {
    const { p, a, b } = distant(1);
    const db = p.create([{ id: "a", connector: a }, { id: "b", connector: b }]);
    expect((await p.write(db)).ms).toBeLessThan(70);
  });

  test.each([
    ["nothing streams from the primary", { followers: 0 }],
    ["the primary has just recovered from a crash", { position: 5_200, replayedPosition: 5_000 }],
  ])("a write waits for it if %s", async (_, facts) => {
    const { p, a, create } = distant(1);
    Object.assign(a.facts, facts);
    expect((await p.write(create())).ms).toBeGreaterThanOrEqual(400);
  });

  test("a write waits for it if only a standby that is not listed still streams", async () => {
    const { p, a, create } = distant(2);
    const db = create();
    await p.write(db);
    await p.clock.advance(6_000);
    a.facts.followers = 1;
    expect((await p.write(db)).ms).toBeGreaterThanOrEqual(400);
  });
});

test("no write waits for a rival that is known to be down", async () => {
  const { p, b, create } = pair();
  b.condition = "silent";
  const db = create();
  await p.write(db);
  for (let i = 0; i < 5; i++) {
    await p.clock.advance(60_000);
    expect((await p.write(db)).ms).toBeLessThan(40);
  }
});

test("a silent rival does not use up a short timeout, and a signal ends the wait", async () => {
  const { p, b, create } = pair();
  b.condition = "silent";
  expect((await p.write(create(), 100)).by).toBe("a");
  const stop = new AbortController();
  p.clock.after(20, () => stop.abort());
  expect(await errorOf(p, create().query(INSERT, [], { signal: stop.signal })))
    .toMatchObject({ name: "AbortedError", executed: "no" });
});

test("no call overtakes a write that waits", async () => {
  const { p, a, b, create } = pair();
  b.latencyMs = 5;
  const db = create({ pool: { max: 1 } });
  const texts = Array.from(
    { length: 20 },
    (_, i) => `${i % 2 ? "select" : "delete from t --"} ${i}`,
  );
  const calls = [];
  for (const text of texts) {
    calls.push(db.query(text));
    await p.clock.advance(1);
  }
  await p.clock.runUntil(Promise.all(calls));
  expect(a.statements).toEqual(texts);
});

test.each(["hasFixedRole", "scalesToZero"])("an endpoint with %s is not asked", async (flag) => {
  const { p, b, create } = pair();
  await p.write(create({}, { ...p.address(b), [flag]: true }));
  expect(p.of("probe")).toEqual([]);
});

describe("with a store", () => {
  test("a rival that was never seen as a replica wins against stray writes", async () => {
    const { p, b, create, failOver } = pair();
    b.die();
    const db = create({ store: new StagedStore(p.clock) });
    await p.clock.runUntil(db.discover());
    await p.clock.advance(60_000);
    b.revive();
    failOver();
    expect((await p.write(db)).by).toBe("b");
  });

  test.each([[1_000, "a"], [6_000, "b"]])("a rival's role of %i ms ago: %s", async (agoMs, by) => {
    const { p, create, failOver } = pair();
    const store = new StagedStore(p.clock);
    store.hear("other", { id: "a", role: { role: "primary", generation: 1, agoMs: 0 } });
    store.hear("other", { id: "b", role: { role: "replica", agoMs } });
    failOver();
    expect((await p.write(create({ store }))).by).toBe(by);
  });

  test.each([[4_000, "b"], [60_000, "a"]])(
    "the primary of a newer timeline is away for %i ms: %s",
    async (awayMs, by) => {
      const { p, b, create, failOver } = pair();
      const store = new StagedStore(p.clock);
      store.hear("other", { id: "b", role: { role: "primary", generation: 2, agoMs: 60_000 } });
      failOver();
      b.die();
      p.clock.after(awayMs, () => b.revive());
      expect((await p.write(create({ store }))).by).toBe(by);
    },
  );
});

test("a rival is not silent for the time in which this thread was busy", async () => {
  const { p, b, create, failOver } = pair();
  failOver();
  const connect: Connector["connect"] = async ({ onProgress, timeoutMs }) => {
    onProgress?.();
    await b.wait(20);
    p.clock.block(800);
    await b.wait(200);
    return await b.connect({ timeoutMs });
  };
  expect((await p.write(create({}, { ...p.address(b), connect }))).by).toBe("b");
});

test("a rival is not silent while the primary is just as slow", async () => {
  const { p, a, b, create, failOver } = pair();
  failOver();
  a.latencyMs = 900;
  b.latencyMs = 600;
  expect((await p.write(create())).by).toBe("b");
});

test("discover() ends when the contest with a later claim is decided", async () => {
  const { p, a, b, create, failOver } = pair();
  failOver();
  a.latencyMs = 10;
  b.latencyMs = 30;
  const db = create();
  await p.clock.runUntil(db.discover());
  expect(db.stats().primary).toBe("b");
});
