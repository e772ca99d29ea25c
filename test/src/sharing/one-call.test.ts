/** Clients that make one call and close: what one saw, the next one knows. */

import { describe, expect, it } from "vitest";
import { workersKv } from "../../../adapters/stores/workers-kv/mod.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { read, type SharedStage, sharedStage } from "../../support/stage/shared.ts";

/** Chooses `b` whenever it is offered. */
const FIRST: Partial<HoldfastOptions> = { balance: (candidates) => candidates[0]! };

function stateOf({ store }: SharedStage) {
  const b = store.cluster.endpoints.find(({ id }) => id === "b");
  return b?.suspicion === undefined ? b?.circuit.phase : "suspect";
}

describe.each([
  { place: "a process that closes", allows: { background: true } },
  { place: "a request that closes its session", allows: { persistentIO: false } },
])("$place", ({ allows }) => {
  /** One invocation, until nothing keeps it running. */
  async function invoke(stage: SharedStage, options = FIRST, text = "select 1") {
    const { clock } = stage;
    const db = stage.isolate(options);
    const kept: Promise<unknown>[] = [];
    const caller = "background" in allows
      ? db
      : db.session({ ctx: { waitUntil: (work) => void kept.push(work) } });
    const from = clock.now();
    const { servedBy } = await clock.runUntil(caller.query(text));
    const ms = clock.now() - from;
    await clock.runUntil(caller.close());
    const closeMs = clock.now() - from - ms;
    while (kept.length > 0) await clock.runUntil(Promise.all(kept.splice(0)));
    return { servedBy, ms, closeMs };
  }

  it("costs one request to the store while all is well, and another for a server's first answer", async () => {
    const stage = sharedStage(allows);
    for (let i = 0; i < 5; i++) await invoke(stage);
    expect(stage.store.reports).toHaveLength(5 + 1);
    expect([stage.a.connects, stage.b.connects, stage.c.connects]).toEqual([0, 5, 0]);
  });

  it.each([1, 150])(
    "tells the next one of a frozen replica, with a store %i ms away",
    async (slowMs) => {
      const stage = sharedStage(allows);
      stage.store.mood = { slowMs };
      await invoke(stage);
      stage.b.condition = "silent";
      expect((await invoke(stage)).ms).toBeGreaterThanOrEqual(250);
      expect(stateOf(stage)).toBe("suspect");
      const next = await invoke(stage);
      expect(next.servedBy).toBe("c");
      expect(next.ms).toBeLessThan(slowMs + 60);
      expect(next.closeMs).toBeLessThan(2_500);
    },
  );

  it.each(["refusing", "hangingUp"] as const)(
    "reports a replica that is %s, although its call ends before the first sync",
    async (condition) => {
      const stage = sharedStage(allows);
      stage.store.mood = { slowMs: 300 };
      await invoke(stage);
      stage.b.condition = condition;
      await invoke(stage);
      expect(stateOf(stage)).toBe("suspect");
    },
  );

  it("confirms a suspicion, and gives a recovered replica its traffic back", async () => {
    const stage = sharedStage(allows);
    const untilState = async (state: string): Promise<void> => {
      for (let i = 0; i < 60 && stateOf(stage) !== state; i++) {
        await invoke(stage);
        await stage.clock.advance(1_000);
      }
      expect(stateOf(stage)).toBe(state);
    };
    stage.b.condition = "silent";
    await untilState("open");
    stage.b.condition = "up";
    await untilState("closed");
    await stage.clock.advance(10_000);
    expect((await invoke(stage)).servedBy).toBe("b");
  });

  it.each(["primary", "replica"] as const)(
    "reads nothing from an old primary that is declared as a %s, until it follows",
    async (role) => {
      const stage = sharedStage(allows);
      const endpoints = [
        { id: "a", role, connector: stage.a },
        { id: "b", role: role === "primary" ? "replica" : "primary", connector: stage.b },
      ] as const;
      const options = { endpoints, readPreference: "secondaryPreferred" } as const;
      Object.assign(stage.b, { role: "primary", generation: 2 });
      expect((await invoke(stage, options, "delete from t")).servedBy).toBe("b");
      for (let i = 0; i < 3; i++) expect((await invoke(stage, options)).servedBy).toBe("b");
      await expect(invoke(stage, { endpoints })).rejects.toMatchObject({ executed: "no" });
      expect(stage.a.statements).toEqual([]);
      Object.assign(stage.a, { role: "replica", generation: 2 });
      await invoke(stage, options);
      expect((await invoke(stage, options)).servedBy).toBe("a");
    },
  );

  it("decides at once between two stored primaries, of which one is suspect", async () => {
    const stage = sharedStage(allows);
    Object.assign(stage.b, { role: "primary", generation: 2, latencyMs: 10 });
    stage.a.latencyMs = 10;
    stage.store.hear("other", { id: "a", role: { role: "primary", generation: 1, agoMs: 0 } }, {
      id: "b",
      role: { role: "primary", generation: 2, agoMs: 6_000 },
      silent: true,
    });
    const { servedBy, ms } = await invoke(stage, {}, "delete from t");
    expect(servedBy).toBe("b");
    expect(ms).toBeLessThan(200);
  });

  it("corrects for the next reader a list that begins with the replica", async () => {
    const stage = sharedStage(allows);
    const endpoints = [{ id: "b", role: "primary", connector: stage.b }, {
      id: "a",
      role: "replica",
      connector: stage.a,
    }] as const;
    stage.b.latencyMs = 30;
    await invoke(stage, { endpoints });
    expect((await invoke(stage, { endpoints })).servedBy).toBe("b");
  });

  it("refutes for good an observer that alone cannot reach a replica", async () => {
    const stage = sharedStage(allows);
    stage.store.hear("cut-off", { id: "b", silent: true });
    expect((await invoke(stage)).servedBy).toBe("c");
    for (let i = 0; i < 30; i++) {
      await stage.clock.advance(1_000);
      stage.store.hear("cut-off", { id: "b", silent: true, silentForMs: stage.clock.now() });
      expect((await invoke(stage)).servedBy).toBe("b");
    }
  });
});

it("a suspect replica still serves a read that nothing else can", async () => {
  const stage = sharedStage();
  stage.store.hear("other", { id: "b", silent: true }, { id: "c", silent: true });
  const db = stage.isolate(FIRST);
  stage.c.condition = "silent";
  expect(await read(stage, db)).toBe("b");
  expect(db.stats().endpoints.map(({ health }) => health)).toEqual(["alive", "alive", "suspect"]);
});

it("a client that was idle for hours obeys an isolation with its next call", async () => {
  const stage = sharedStage({ background: true });
  const db = stage.isolate(FIRST);
  await read(stage, db);
  await stage.clock.advance(7_300_000);
  expect(stage.store.reports.length).toBeLessThan(70);
  await stage.store.command({ type: "isolate", endpoint: "b" });
  expect(await read(stage, db)).toBe("c");
});

it("a write that KV refuses counts as a failure, and names the quota", async () => {
  const stage = sharedStage();
  const put = () => Promise.reject(new Error("KV put() limit exceeded for the day."));
  const db = stage.isolate({ store: workersKv({ get: () => Promise.resolve(null), put }) });
  await read(stage, db);
  await stage.clock.advance(200);
  expect(db.stats().sharing).toMatchObject({ failures: 1, state: "fresh" });
  expect(stage.events.filter(({ type }) => type === "store")).toMatchObject([
    { because: expect.stringContaining("daily quota is used up") },
  ]);
});

it("a request of Vercel lasts until its failure is reported, without a session or close()", async () => {
  const kept: Promise<unknown>[] = [];
  const invocation = () => ({
    waitUntil: (work: Promise<unknown>) => void kept.push(work),
    leftMs: undefined,
  });
  const stage = sharedStage({ background: true, invocation });
  stage.store.mood = { slowMs: 50 };
  stage.b.condition = "refusing";
  await read(stage, stage.isolate(FIRST));
  await stage.clock.runUntil(Promise.all(kept));
  expect(stateOf(stage)).toBe("suspect");
});
