import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import {
  type CoordinatorObject,
  durableObject,
  type DurableObjectStore,
  onCloudflare,
  type SnapshotCopy,
} from "../../../../adapters/integrations/cloudflare/mod.ts";
import { scripted, type ScriptedConnector } from "../../../../adapters/connectors/scripted/mod.ts";
import {
  createHoldfast,
  type HoldfastEvent,
  type HoldfastOptions,
  type Snapshot,
} from "../../../../mod.ts";
import { replicate } from "../../../support/stage/replication.ts";
import { down, entryOf, reporter, up } from "../../contract/store-stage.ts";
import { FakeBase, FakeStorage, stateOf } from "./fake-object.ts";

interface Scene {
  readonly storage: FakeStorage;
  readonly store: DurableObjectStore;
  readonly p: ScriptedConnector;
  readonly r: ScriptedConnector;
  readonly events: HoldfastEvent[];
  /** Another life of the object, on the same storage. */
  readonly restart: () => void;
  readonly wake: () => Promise<void>;
}

function scene(more: Partial<HoldfastOptions> = {}, copy?: SnapshotCopy): Scene {
  const storage = new FakeStorage();
  const p = scripted({ role: "primary", generation: 1, latencyMs: 1 });
  const r = scripted({ role: "replica", latencyMs: 1 });
  const q = scripted({ role: "replica", latencyMs: 1 });
  const events: HoldfastEvent[] = [];
  const holdfast = onCloudflare<object>(() => ({
    endpoints: [{ id: "p", connector: p }, { id: "q", connector: q }, { id: "r", connector: r }],
    observer: (event) => events.push(event),
    alerts: false,
    store,
    ...more,
  }));
  const Coordinator = holdfast.coordinator(FakeBase);
  let object: CoordinatorObject;
  const restart = (): void => {
    object = new Coordinator(stateOf(storage), {});
    storage.ring = (scheduledTime) => object.alarm({ scheduledTime });
  };
  restart();
  const bootstrap = copy === undefined ? {} : { bootstrap: { copy } };
  const store = durableObject({ getByName: () => object }, bootstrap);
  return {
    storage,
    store,
    p,
    r,
    events,
    restart,
    wake: () => holdfast.scheduled(undefined, {}, undefined),
  };
}

const MINUTE = 60_000;

describe("the coordinator", () => {
  beforeEach(() => {
    vi.useFakeTimers({
      toFake: ["Date", "performance", "setTimeout", "clearTimeout"],
      now: 1_800_000_000_000,
    });
  });
  afterEach(() => void vi.useRealTimers());
  const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

  test("sets its alarm when an isolate reports, and stops setting it once reports end", async () => {
    const { storage, store } = scene();
    expect(storage.alarmAt).toBeUndefined();
    await reporter(store).tell(up("p"), up("q"), up("r"));
    expect(storage.alarmAt).toBeGreaterThan(Date.now());
    await pass(2 * MINUTE);
    expect(storage.alarmAt).toBeUndefined();
    const { sets } = storage;
    await pass(60 * MINUTE);
    expect(storage.sets).toBe(sets);
  });

  test("a cron trigger sets no alarm while the cluster is idle and healthy", async () => {
    const { storage, store, wake } = scene();
    await reporter(store).tell(up("p"), up("q"), up("r"));
    await pass(2 * MINUTE);
    const { sets } = storage;
    await wake();
    expect([storage.sets, storage.alarmAt]).toEqual([sets, undefined]);
  });

  test("checks an endpoint at once when one isolate reports it down, then opens its circuit", async () => {
    const { store, r, events } = scene();
    const [one, other] = [reporter(store), reporter(store)];
    for (const each of [one, other]) await each.tell(up("p"), up("q"), up("r"));
    await pass(3_000);
    r.die();
    await one.tell(up("p"), up("q"), down("r"));
    const accusedAt = Date.now();
    await pass(100);
    const looks = events.filter((event) => event.type === "probe" && event.endpoint === "r");
    expect(looks.at(-1)).toMatchObject({ ok: false });
    await pass(1_000 - (Date.now() - accusedAt));
    await one.tell(up("p"), up("q"), down("r"));
    expect((await store.snapshot()).endpoints.find(({ id }) => id === "r")?.phase).toBe("open");
  });

  test("checks an endpoint that one isolate finds unresponsive, and keeps its circuit closed", async () => {
    const { store, events } = scene();
    const { tell } = reporter(store);
    await tell(up("p"), up("q"), up("r"));
    await pass(3_000);
    const looks = () => events.filter(({ type }) => type === "probe").length;
    const before = looks();
    const told = await tell({ ...up("p"), silent: true }, up("q"), up("r"));
    expect(entryOf(told, "p").accused).toBeUndefined();
    await pass(100);
    expect(looks()).toBe(before + 1);
    await pass(1_000);
    expect(looks()).toBe(before + 1);
    expect(entryOf(await store.snapshot(), "p")).toMatchObject({ phase: "closed" });
  });

  test("continues health checks without traffic until an ejected endpoint recovers", async () => {
    const { storage, store, r } = scene();
    const [one, other] = [reporter(store), reporter(store)];
    for (const each of [one, other]) await each.tell(up("p"), up("q"), up("r"));
    r.condition = "refusing";
    for (const each of [one, other]) await each.tell(up("p"), up("q"), down("r"));
    expect(entryOf(await store.snapshot(), "r").phase).toBe("open");
    await pass(5 * MINUTE);
    expect(entryOf(await store.snapshot(), "r").phase).not.toBe("closed");
    r.condition = "up";
    await pass(2 * MINUTE);
    expect(entryOf(await store.snapshot(), "r").phase).toBe("closed");
    expect(storage.alarmAt).toBeUndefined();
  });

  test("after a restart, the cron trigger restores an alarm that was lost during an incident", async () => {
    const { storage, store, r, restart, wake } = scene();
    const [one, other] = [reporter(store), reporter(store)];
    for (const each of [one, other]) await each.tell(up("p"), up("q"), up("r"));
    r.condition = "refusing";
    for (const each of [one, other]) await each.tell(up("p"), up("q"), down("r"));
    storage.alarmAt = undefined;
    restart();
    await wake();
    expect(storage.alarmAt).toBeDefined();
    r.condition = "up";
    await pass(2 * MINUTE);
    expect(entryOf(await store.snapshot(), "r").phase).toBe("closed");
  });

  test("runs no health checks on an idle database that scales to zero", async () => {
    const sleepy = scripted({ role: "replica", latencyMs: 1, scalesToZero: true });
    const p = scripted({ role: "primary", latencyMs: 1 });
    const endpoints = [{ id: "p", connector: p }, { id: "s", connector: sleepy }];
    const { store, events } = scene({ endpoints });
    const { tell } = reporter(store);
    for (let i = 0; i < 60; i++) {
      await tell(up("p"), up("s"));
      await pass(10_000);
    }
    const looks = events.flatMap((event) => event.type === "probe" ? [event.endpoint] : []);
    expect(looks).toContain("p");
    expect(looks).not.toContain("s");
  });

  describe("of a primary and a replica that scale to zero, with isolates that make one call", () => {
    function computes() {
      const [a, b] = (["primary", "replica"] as const).map((role) =>
        scripted({ role, scalesToZero: true })
      ) as [ScriptedConnector, ScriptedConnector];
      const replication = replicate({ a, b, c: scripted(), clock: Date });
      const endpoints = [
        { id: "a", role: "primary", connector: a },
        { id: "b", role: "replica", connector: b },
      ] as const;
      const { store, events, restart } = scene({ endpoints });
      async function call(text: string): Promise<string> {
        const db = createHoldfast({ endpoints, store, readPreference: "secondaryPreferred" });
        const served = db.query(text).then(({ servedBy }) => db.close().then(() => servedBy));
        await pass(500);
        return await served;
      }
      /** Who served the last read, and whom the coordinator has checked. It is evicted every ten seconds. */
      async function traffic(seconds: number, writes: boolean) {
        events.length = 0;
        let servedBy;
        for (let n = 0; n < seconds; n++) {
          if (writes) await call("insert into t values (1)").then(replication.write);
          else await pass(500);
          servedBy = await call("select 1");
          if (n % 10 === 9) restart();
        }
        return { servedBy, checked: checked() };
      }
      const checked = () =>
        [...new Set(events.flatMap((one) => one.type === "probe" ? [one.endpoint] : []))]
          .toSorted();
      return { ...replication, b, events, traffic, checked };
    }

    test("finds a stop and its end, and sends nothing once the calls have ended", async () => {
      const s = computes();
      s.stop(s.b, "stalled");
      expect(await s.traffic(35, true)).toEqual({ servedBy: "a", checked: ["a", "b"] });
      await pass(15_000);
      s.events.length = 0;
      await pass(60 * MINUTE);
      expect(s.checked()).toEqual([]);
      expect(await s.traffic(1, false)).toMatchObject({ servedBy: "a" });
      s.faults.clear();
      expect(await s.traffic(25, false)).toMatchObject({ servedBy: "b" });
    });

    test("leaves the primary asleep while only the replica has calls", async () => {
      expect(await computes().traffic(60, false)).toEqual({ servedBy: "b", checked: ["b"] });
    });
  });

  test("does not rewrite the stored state for reports that change nothing", async () => {
    const { storage, store } = scene({ probe: { intervalMs: 0 } });
    const { tell } = reporter(store);
    await tell(up("p"), up("r"));
    const kept = storage.kept("cluster");
    expect(kept).toContain('"version":1');
    for (let i = 0; i < 10; i++) await tell(up("p"), up("r"));
    expect(storage.kept("cluster")).toBe(kept);
    expect(storage.sets).toBe(0);
  });

  test("resets an unreadable stored state, keeps a copy and emits a store event", async () => {
    const { storage, store, events } = scene({ probe: { intervalMs: 0 } });
    storage.keep("{ half a st");
    const { tell } = reporter(store);
    expect((await tell(up("p"))).endpoints).toHaveLength(1);
    expect(storage.kept("unreadable")).toBe("{ half a st");
    expect(events.filter(({ type }) => type === "store")).toMatchObject([
      { store: "durable-object", phase: "lost" },
    ]);
  });

  test("rejects with STORE for a state stored by a newer version, and leaves it unchanged", async () => {
    const { storage, store } = scene();
    const newer = JSON.stringify({ v: 2, origin: "o", version: 9 });
    storage.keep(newer);
    await expect(store.snapshot()).rejects.toMatchObject({
      code: "STORE",
      message: expect.stringContaining("newer version"),
    });
    await pass(5 * MINUTE);
    expect(storage.kept("cluster")).toBe(newer);
  });

  test("invalid options make a request reject with the option's name", async () => {
    const { store } = scene({ rampMs: -1 });
    await expect(store.snapshot()).rejects.toMatchObject({
      message: expect.stringContaining("rampMs"),
    });
  });

  test("a failover command promotes the replica, and an invalid command rejects with USAGE", async () => {
    const { store, r } = scene();
    await expect(store.command({ type: "failback" })).rejects.toMatchObject({ code: "USAGE" });
    const asked = store.command({ type: "failover", from: "p", to: "nobody" })
      .catch((error: unknown) => error);
    await pass(5_000);
    expect(await asked).toMatchObject({
      code: "USAGE",
      message: expect.stringContaining("nobody"),
    });
    expect((await store.snapshot()).assignment).toBeUndefined();
    const told = store.command({ type: "failover", from: "p", to: "r" });
    await pass(5_000);
    expect((await told).assignment).toMatchObject({ number: 1, from: "p", to: "r" });
    expect(r.role).toBe("primary");
  });

  test("updates the snapshot copy at most once a second", async () => {
    const copies: Snapshot[] = [];
    const copy: SnapshotCopy = {
      read: () => Promise.resolve(copies.at(-1)),
      write: (snapshot) => Promise.resolve(void copies.push(snapshot)),
    };
    const { store } = scene({ probe: { intervalMs: 0 } }, copy);
    await reporter(store).tell(up("p"), up("r"));
    for (let i = 0; i < 5; i++) {
      for (const type of ["isolate", "release"] as const) {
        await store.command({ type, endpoint: "r" });
      }
    }
    const { version } = await store.snapshot();
    expect(copies.length).toBeLessThanOrEqual(1);
    await pass(2_000);
    expect(copies.length).toBeLessThanOrEqual(3);
    expect(copies.at(-1)?.version).toBe(version);
  });

  describe("with a copy in KV", () => {
    type Mood = "well" | "refusing" | "silent";

    async function copyScene(more: Partial<HoldfastOptions> = { probe: { intervalMs: 0 } }) {
      const kv = { mood: "well" as Mood, putsAt: [] as number[], copies: [] as Snapshot[] };
      const made = scene(more, {
        read: async () => undefined,
        async write(snapshot) {
          kv.putsAt.push(Date.now());
          if (kv.mood === "silent") await new Promise(() => {});
          if (kv.mood !== "well") throw new Error("KV PUT failed: 429 Too Many Requests");
          kv.copies.push(snapshot);
        },
      });
      await reporter(made.store).tell(up("p"), up("q"), up("r"));
      await pass(2 * MINUTE);
      const command = async (type: "isolate" | "release"): Promise<void> => {
        await made.store.command({ type, endpoint: "r" });
        await pass(0);
      };
      const isCopyIsolated = (): boolean => entryOf(kv.copies.at(-1)!, "r").phase === "isolated";
      return { ...made, kv, command, isCopyIsolated };
    }

    test.each([["stays awake", false], ["is evicted", true]])(
      "a refused write is repeated without a further request, if the object %s",
      async (_, isEvicted) => {
        const { kv, command, restart, isCopyIsolated } = await copyScene();
        kv.mood = "refusing";
        await command("isolate");
        kv.mood = "well";
        if (isEvicted) restart();
        await pass(MINUTE);
        expect(isCopyIsolated()).toBe(true);
      },
    );

    test("a write that waits for its second is made after a restart, and not before it is due", async () => {
      const { kv, command, restart, wake, isCopyIsolated } = await copyScene();
      await command("isolate");
      await command("release");
      restart();
      await wake();
      await pass(2_000);
      expect(isCopyIsolated()).toBe(false);
      const [first = 0, second = 0] = kv.putsAt.slice(-2);
      expect(second - first).toBeGreaterThanOrEqual(1_000);
    });

    test("a change during a write that never ends is copied", async () => {
      const { kv, store, command, isCopyIsolated } = await copyScene();
      kv.mood = "silent";
      await store.command({ type: "isolate", endpoint: "q" });
      await pass(1_000);
      kv.mood = "well";
      await command("isolate");
      await pass(MINUTE);
      expect(isCopyIsolated()).toBe(true);
    });

    test("a write that an eviction has cut off is repeated", async () => {
      const { kv, command, restart, isCopyIsolated } = await copyScene();
      kv.mood = "silent";
      await command("isolate");
      kv.mood = "well";
      restart();
      await pass(2_000);
      expect(isCopyIsolated()).toBe(true);
    });

    test("a state that was stored without a record of its copy is copied once", async () => {
      const { kv, storage, store, restart } = await copyScene();
      storage.sql.exec("delete from holdfast where name != 'cluster'");
      kv.putsAt.length = 0;
      for (let life = 0; life < 3; life++) {
        restart();
        await reporter(store).tell(up("p"), up("q"), up("r"));
        await pass(MINUTE);
      }
      expect(kv.putsAt).toHaveLength(1);
    });

    test("while KV refuses, the pauses grow across evictions, and the copy follows when it accepts", async () => {
      const { kv, command, restart, wake, isCopyIsolated } = await copyScene();
      kv.mood = "refusing";
      kv.putsAt.length = 0;
      await command("isolate");
      for (let life = 0; life < 120; life++) {
        restart();
        await wake();
        await pass(MINUTE / 2);
      }
      expect(kv.putsAt.length, "attempts in an hour").toBeLessThan(20);
      kv.mood = "well";
      await pass(5 * MINUTE);
      expect(isCopyIsolated()).toBe(true);
    });

    test("an object that hibernates between reports and cron triggers writes nothing without a change", async () => {
      const { kv, storage, store, restart, wake } = await copyScene({});
      const failover = store.command({ type: "failover", from: "p", to: "r" });
      await pass(20 * MINUTE);
      await failover;
      kv.putsAt.length = 0;
      const record = storage.kept("copy");
      for (let life = 0; life < 20; life++) {
        restart();
        await (life % 2 === 0 ? wake() : reporter(store).tell(up("q"), up("r")));
        await pass(2 * MINUTE);
      }
      expect(kv.putsAt).toEqual([]);
      expect(storage.kept("copy")).toBe(record);
    });
  });
});
