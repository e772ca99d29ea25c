/** What a fresh process or isolate knows, and how soon; words that grow old. */

import { describe, expect, it } from "vitest";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import type { EndpointReport, Report } from "../../../src/model/shared-state.ts";
import type { LeasingStore } from "../../../src/ports/store.ts";
import type { VirtualClock } from "../../support/virtual.ts";
import { server } from "../../support/stage/mod.ts";
import { read, sharedStage } from "../../support/stage/shared.ts";

/** A store some way off. */
function away(clock: VirtualClock, store: LeasingStore, ms: number): LeasingStore {
  const later = async <T>(make: () => Promise<T>): Promise<T> => {
    await new Promise<void>((resolve) => clock.after(ms / 2, resolve));
    const answer = await make();
    await new Promise<void>((resolve) => clock.after(ms / 2, resolve));
    return answer;
  };
  return {
    name: store.name,
    consistency: "strong",
    sync: (report, terms) => later(() => store.sync(report, terms)),
    claim: (request, terms) => later(() => store.claim(request, terms)),
    command: (command, terms) => later(() => store.command(command, terms)),
    lease: (request) => later(() => store.lease(request)),
    unlease: (request) => later(() => store.unlease(request)),
  };
}

function told(reporter: string, ...endpoints: EndpointReport[]): Report {
  return { v: 1, reporter, seq: 1, sinceMs: 0, endpoints };
}

async function bDown(store: LeasingStore): Promise<void> {
  const well: EndpointReport[] = ["a", "c"].map((id) => ({ id, saw: "up", agoMs: 0 }));
  await store.lease({ name: "prober", holder: "somebody", ttlMs: 120_000 });
  for (const one of ["x", "y"]) {
    await store.sync(told(one, { id: "b", saw: "down", agoMs: 0 }, ...well));
  }
}

describe("with a far store, a first call", () => {
  function far() {
    const stage = sharedStage({});
    const memory = memoryStore({ clock: stage.clock });
    return { stage, memory, db: stage.isolate({ store: away(stage.clock, memory, 90) }) };
  }

  it("logs in meanwhile, once, and sends nothing before the store has answered", async () => {
    const { stage: { a, b, c, clock }, db } = far();
    const reading = db.query("select 1");
    await clock.advance(80);
    expect([b.open + c.open, ...b.statements, ...c.statements]).toEqual([1]);
    await clock.runUntil(reading);
    expect(a.connects + b.connects + c.connects).toBe(1);
  });

  it("logs in to every replica meanwhile if it needs their lag", async () => {
    const { stage: { b, c, clock }, db } = far();
    const readPreference = { mode: "secondary", maxLagMs: 5_000 } as const;
    const reading = db.query("select 1", [], { readPreference });
    await clock.advance(80);
    expect([b.open, c.open]).toEqual([1, 1]);
    await clock.runUntil(reading);
  });

  it("leaves that login if the store knows that its server is down", async () => {
    const { stage, memory } = far();
    stage.b.condition = "silent";
    await bDown(memory);
    for (let n = 0; n < 10; n++) {
      const db = stage.isolate({ store: away(stage.clock, memory, 90) });
      const since = stage.clock.now();
      expect(await stage.clock.runUntil(db.query("select 1"))).toMatchObject({
        servedBy: "c",
        attempts: 1,
      });
      expect(stage.clock.now() - since).toBeLessThan(100);
    }
    expect(stage.b.connects).toBeGreaterThan(0);
  });
});

describe("a fresh process", () => {
  it.each([undefined, { min: 2, max: 4 }])(
    "never connects to an endpoint that the store reports as down, with the pool %o",
    async (pool) => {
      const stage = sharedStage({ background: true });
      const memory = memoryStore({ clock: stage.clock });
      stage.b.condition = "refusing";
      await bDown(memory);
      const store = away(stage.clock, memory, 20);
      const all = Array.from({ length: 10 }, () => stage.isolate({ store, ...(pool && { pool }) }));
      for (const db of all) await read(stage, db);
      expect(stage.b.connects).toBe(0);
      await Promise.all(all.map((db) => stage.clock.runUntil(db.close())));
    },
  );

  it("never connects to an endpoint that is known to be down and is added later", async () => {
    const stage = sharedStage({ background: true });
    const store = memoryStore({ clock: stage.clock });
    stage.b.condition = "refusing";
    await bDown(store);
    const db = stage.isolate({
      store,
      endpoints: [
        { id: "a", role: "primary", connector: stage.a },
        { id: "c", role: "replica", connector: stage.c },
      ],
    });
    await read(stage, db);
    db.addEndpoint({ id: "b", role: "replica", connector: stage.b });
    for (let i = 0; i < 5; i++) await read(stage, db);
    expect(stage.b.connects).toBe(0);
    await stage.clock.runUntil(db.close());
  });
});

it("single-call isolates open a dead replica's shared circuit within 17 s", async () => {
  const stage = sharedStage();
  stage.b.condition = "refusing";
  const outAfterMs = async (): Promise<number> => {
    for (let i = 0; i < 300; i++) {
      await read(stage, stage.isolate({ balance: "p2c" }));
      await stage.clock.advance(100);
      const b = stage.store.cluster.endpoints.find((one) => one.id === "b");
      if (b?.circuit.phase === "open") return stage.clock.now();
    }
    return Infinity;
  };
  expect(await outAfterMs()).toBeLessThan(17_000);
});

describe("replication lag reported by other processes", () => {
  it("expires when it is no longer reported", async () => {
    const stage = sharedStage();
    const lag = { lagMs: 60_000, agoMs: 0 };
    stage.store.hear("x", { id: "b", role: { role: "replica", agoMs: 0 }, lag });
    // With health checks, the isolate would measure the lag itself.
    const db = stage.isolate({ probe: { intervalMs: 0 } });
    await read(stage, db);
    const lagOf = (): number | undefined =>
      db.stats().endpoints.find((one) => one.id === "b")?.lagMs;
    expect(lagOf()).toBe(60_000);
    for (let i = 0; i < 10; i++) {
      await stage.clock.advance(11_000);
      await read(stage, db);
    }
    expect(lagOf()).toBeUndefined();
  });
});

it("a process runs its own health checks for an endpoint unknown to the elected prober", async () => {
  const stage = sharedStage({ background: true });
  const store = memoryStore({ clock: stage.clock });
  const elected = stage.isolate({ store });
  await read(stage, elected);
  await stage.clock.advance(12_000);
  const d = server(stage.clock, "replica");
  const other = stage.isolate({ store });
  await read(stage, other);
  await stage.clock.advance(30_000);
  other.addEndpoint({ id: "d", connector: d });
  await stage.clock.advance(60_000);
  expect(other.stats().sharing?.prober).toBe("another");
  expect(other.stats().endpoints.find((one) => one.id === "d")?.role).toBe("replica");
  await Promise.all([elected, other].map((db) => stage.clock.runUntil(db.close())));
});

it("health checks of a dead endpoint do not scale with the number of processes", async () => {
  const connects = async (processes: number): Promise<number> => {
    const stage = sharedStage({ background: true });
    const store = memoryStore({ clock: stage.clock });
    const all = Array.from({ length: processes }, () => stage.isolate({ store }));
    for (const db of all) await read(stage, db);
    stage.b.condition = "refusing";
    stage.b.die();
    await stage.clock.advance(60_000);
    const before = stage.b.connects;
    await stage.clock.advance(60_000);
    await Promise.all(all.map((db) => stage.clock.runUntil(db.close())));
    return stage.b.connects - before;
  };
  expect(await connects(20)).toBeLessThan(3 * (await connects(2)) + 10);
});

it("trials do not wake a suspended database while there are no calls", async () => {
  const stage = sharedStage({ background: true });
  const store = memoryStore({ clock: stage.clock });
  const sleeper = server(stage.clock, "replica");
  Object.defineProperty(sleeper, "scalesToZero", { value: true });
  sleeper.condition = "refusing";
  const db = stage.isolate({
    store,
    endpoints: [
      { id: "a", role: "primary", connector: stage.a },
      { id: "b", role: "replica", connector: sleeper },
      { id: "c", role: "replica", connector: stage.c },
    ],
  });
  await bDown(store);
  await read(stage, db);
  await stage.clock.advance(120_000);
  const { connects } = sleeper;
  await stage.clock.advance(3_600_000);
  expect(sleeper.connects).toBe(connects);
  await stage.clock.runUntil(db.close());
});
