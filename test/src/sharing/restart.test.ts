/** A client that starts while its only server restarts: when it waits, and what its error says. */

import { describe, expect, test, vi } from "vitest";
import { connectFailure } from "../../../adapters/connectors/scripted/condition.ts";
import { type KvNamespace, workersKv } from "../../../adapters/stores/workers-kv/mod.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { reportPositions } from "../../support/stage/positions.ts";
import { sharedStage } from "../../support/stage/shared.ts";

type Call = (db: Pick<Holdfast, "query" | "transaction">) => Promise<unknown>;
const CALLS = {
  read: (db) => db.query("select 1"),
  "replica's read": (db) => db.query("select 1", [], { readPreference: "secondaryPreferred" }),
  write: (db) => db.query("insert into t values (1)"),
  transaction: (db) => db.transaction((tx) => tx.query("insert into t values (1)")),
} satisfies Record<string, Call>;

const NO_STORE: object = { store: undefined };

const refusal = (code: string, message: string) =>
  connectFailure(code, { origin: "server", message, report: { severity: "FATAL" } });

describe.each([
  { place: "a process", allows: { background: true } },
  { place: "an isolate", allows: { persistentIO: false } },
])("in $place", ({ allows }) => {
  function oneServer() {
    const stage = sharedStage(allows);
    const { clock, a } = stage;
    /** One call of a new client, until nothing keeps that client running. */
    async function once(call: Call, options: Partial<HoldfastOptions> = {}) {
      const endpoints = [{ id: "a", connector: a }];
      const db = stage.isolate({ endpoints, readPreference: "primary", ...options });
      const kept: Promise<unknown>[] = [];
      const caller = "background" in allows
        ? db
        : db.session({ ctx: { waitUntil: (work) => void kept.push(work) } });
      const from = clock.now();
      const error = await clock.runUntil(call(caller).then(() => undefined, (one: Error) => one));
      const ms = clock.now() - from;
      await clock.runUntil(caller.close());
      while (kept.length > 0) await clock.runUntil(Promise.all(kept.splice(0)));
      return { error, ms };
    }
    function restart(): void {
      a.die();
      clock.after(12_000, () => a.revive());
    }
    return { ...stage, once, restart };
  }

  describe.each(Object.entries(CALLS))("a new client's %s", (_, call) => {
    test.each([1, 450])(
      "waits for a server that one call has reached, %i ms from the store",
      async (slowMs) => {
        const { store, once, restart } = oneServer();
        store.mood = { slowMs };
        await once(call);
        restart();
        expect((await once(call)).error).toBeUndefined();
      },
    );

    test("waits with KV alone, which is written once", async () => {
      const { once, restart } = oneServer();
      let text: string | null = null;
      const put = vi.fn<KvNamespace["put"]>(async (_key, value) => void (text = value));
      const options = () => ({ store: workersKv({ get: async () => text, put }) });
      await once(call, options());
      expect(put).toHaveBeenCalledTimes(1);
      restart();
      expect((await once(call, options())).error).toBeUndefined();
    });

    test.each([
      ["57P03", "the database system is shutting down"],
      ["08P01", "pooler is shutting down"],
      ["08P01", "server login has been failing, cached error: the database system is starting up"],
    ])("waits without a store after %s, %s", async (code, message) => {
      const { a, clock, once, restart } = oneServer();
      Object.assign(a, { condition: "refusingLogins", loginRefusal: refusal(code, message) });
      clock.after(20, restart);
      expect((await once(call, NO_STORE)).error).toBeUndefined();
    });

    test("fails at once where nobody had an answer, and names an option that waits", async () => {
      const { once, restart } = oneServer();
      restart();
      for (let i = 0; i < 4; i++) {
        const { error, ms } = await once(call);
        expect(error?.message).toContain("set buffer: {}");
        expect(ms).toBeLessThan(2_000);
      }
      expect((await once(call, { buffer: { windowMs: 20_000 } })).error).toBeUndefined();
    });

    test("fails at once with a wrong password, also when its circuit is open", async () => {
      const { a, once } = oneServer();
      await once(call);
      const loginRefusal = refusal("28P01", "password authentication failed");
      Object.assign(a, { condition: "refusingLogins", loginRefusal });
      const { error, ms } = await once(async (db) => {
        for (let i = 0; i < 8; i++) await call(db).catch(String);
        await call(db);
      });
      expect(error).toMatchObject({ kind: "misconfigured" });
      expect(error?.message).not.toContain("buffer");
      expect(ms).toBeLessThan(1_000);
    });

    test("says that it has waited in vain, and after two windows since when the server is down", async () => {
      const { a, clock, once } = oneServer();
      await once(call);
      a.die();
      for (let i = 0; i < 2; i++) {
        const { error } = await once(call);
        expect(error).toMatchObject({ executed: "no", retryLater: true });
        expect(error?.message).toMatch(/The call waited 2\d{4} ms for a server in vain/);
        expect(error?.message).not.toContain("trial");
      }
      await clock.advance(5_000);
      const { error, ms } = await once(call);
      expect(error).toMatchObject({ executed: "no", retryLater: true });
      expect(error?.message).toMatch(/did not wait, because "a" went down \d+ s ago/);
      expect(ms).toBeLessThan(500);
      a.revive();
      expect((await once(call)).error).toBeUndefined();
    });

    test("waits for a database that wakes up, although an earlier wake was recorded as an outage", async () => {
      const { a, clock, store, once } = oneServer();
      Object.assign(a, { scalesToZero: true });
      await once(call);
      a.cut();
      a.condition = "silent";
      await once(call);
      await once(call);
      expect(store.cluster.changes?.map(({ change }) => change)).toEqual(["down"]);
      await clock.advance(1_800_000);
      clock.after(15_000, () => a.revive());
      expect((await once(call)).error).toBeUndefined();
    });

    test("waits for a server that is full when it returns from a long outage", async () => {
      const { a, clock, once } = oneServer();
      await once(call);
      a.die();
      for (let i = 0; i < 4; i++) await once(call);
      await clock.advance(60_000);
      a.revive();
      a.otherConnections = a.maxConnections;
      clock.after(5_000, () => a.otherConnections = 0);
      expect((await once(call)).error).toBeUndefined();
    });

    test("waits for a store whose first answer comes after its timeout", async () => {
      const { store, once, restart } = oneServer();
      await once(call);
      store.mood = { slowMs: 700 };
      restart();
      expect((await once(call)).error).toBeUndefined();
    });

    test.each([["hangs", 3_500], ["refuses", 1_000]] as const)(
      "asks a store that %s only once more",
      async (mood, mostMs) => {
        const { store, once, restart } = oneServer();
        store.mood = mood;
        restart();
        const { error, ms } = await once(call);
        expect(error?.message).toContain("check the address");
        expect(ms).toBeLessThan(mostMs);
      },
    );

    test("does not wait if waiting is turned off", async () => {
      const { once, restart } = oneServer();
      await once(call);
      restart();
      expect((await once(call, { buffer: { windowMs: 0 } })).ms).toBeLessThan(2_000);
    });
  });
});

test("a read with a bookmark waits for a primary that is listed as a replica", async () => {
  const stage = sharedStage({ background: true });
  const { clock, a, b } = stage;
  reportPositions(stage);
  [a.role, b.role] = ["replica", "primary"];
  const open = () =>
    stage.isolate({
      endpoints: [{ id: "a", role: "primary", connector: a }, {
        id: "b",
        role: "replica",
        connector: b,
      }],
      readPreference: "secondaryPreferred",
      ...NO_STORE,
    });
  const writer = open().session();
  await clock.runUntil(CALLS.write(writer));
  const bookmark = await clock.runUntil(writer.bookmark());
  b.die();
  clock.after(10_000, () => b.revive());
  const reads = Array.from({ length: 12 }, () => open().session({ bookmark }).query("select 1"));
  const results = await clock.runUntil(Promise.all(reads));
  expect(new Set(results.map(({ servedBy }) => servedBy))).toEqual(new Set(["b"]));
});

test("a replica's long outage is not named as the reason why a write has failed", async () => {
  const s = sharedStage({ background: true }), { clock, a, b } = s;
  const db = s.isolate();
  await clock.runUntil(CALLS.write(db));
  b.die();
  await clock.advance(600_000);
  const loginRefusal = refusal("28P01", "password authentication failed");
  Object.assign(a, { condition: "refusingLogins", loginRefusal }).cut();
  const error = await clock.runUntil(CALLS.write(db).catch(String));
  expect(error).toContain("password authentication failed");
  expect(error).not.toContain("went down");
});
