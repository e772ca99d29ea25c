/** What an operator learns from clients that share a store: statistics, alerts and warnings. */

import { describe, expect, test } from "vitest";
import { checkHealth } from "../../../src/check-health.ts";
import { type Alert, DEFAULT_ALERTS, type Holdfast, type HoldfastOptions } from "../../../mod.ts";
import { sharedStage } from "../../support/stage/shared.ts";

function fleet() {
  const lines: string[] = [], alerts: Alert[] = [];
  const stage = sharedStage({ background: true, warn: (line) => lines.push(line) });
  const { clock } = stage;
  const deliver = (alert: Alert): void => void alerts.push(alert);
  const client = (options: object = {}): Holdfast =>
    stage.isolate(
      { observer: undefined, alerts: { deliver }, ...options } as unknown as HoldfastOptions,
    );
  return {
    ...stage,
    lines,
    deliver,
    client,
    sent: (rule = "replicaDown") =>
      alerts.filter((one) => one.rule === rule).map(({ phase, endpoint = "" }) =>
        `${phase} ${endpoint}`.trim()
      ),
    /** Each client reads once a second. */
    async use(seconds: number, ...clients: Holdfast[]) {
      for (let i = 0; i < seconds; i++) {
        for (const db of clients) db.query("select 1").catch(() => {});
        await clock.advance(1_000);
      }
    },
    async shown(db = client()) {
      await clock.runUntil(checkHealth(db, "statistics", () => {}));
      return db.stats();
    },
  };
}

describe("a new client's statistics", () => {
  test("have the fleet's outage, isolation and alert", async () => {
    const f = fleet(), db = f.client();
    await f.use(2, db);
    await f.clock.runUntil(db.command({ type: "isolate", endpoint: "c" }));
    f.a.condition = "silent";
    await f.use(60, db);
    expect(await f.shown()).toMatchObject({
      endpoints: [{ health: "down" }, { health: "alive" }, { circuit: "isolated" }],
      total: { available: 1 },
      alerts: { firing: ["fewEndpoints", "lowScore", "noPrimary"] },
      alertMessages: {
        fewEndpoints: "fewer than half of the endpoints are available (a is down; c is isolated)",
        lowScore: "the average health score is under 70 (a is down; c is isolated)",
        noPrimary: "no primary takes calls: nothing can be written (a is down)",
      },
      sharing: { state: "fresh", changes: [{ change: "down" }, { change: "isolated" }] },
    });
  });

  test.each(["refusing", "silent"] as const)(
    "have a %s server that the store does not know of",
    async (fault) => {
      const f = fleet();
      f.b.condition = fault;
      expect((await f.shown()).endpoints.map(({ health }) => health)).toEqual([
        "alive",
        "down",
        "alive",
      ]);
    },
  );

  test("have no lag for a dead replica, as a warm client's, until it is back", async () => {
    const f = fleet(), db = f.client();
    const lagsOf = async (client?: Holdfast) =>
      (await f.shown(client)).endpoints.slice(1).map(({ lagMs }) => lagMs);
    await f.use(5, db);
    f.b.die();
    await f.use(20, db);
    expect([await lagsOf(db), await lagsOf()]).toEqual([[undefined, 0], [undefined, 0]]);
    f.b.revive();
    await f.use(60, db);
    expect(await lagsOf(db)).toEqual([0, 0]);
  });

  test("keep the lag from the store where no timer measures it", async () => {
    const stage = sharedStage({ persistentIO: false }), { store, clock } = stage;
    store.hear("other", { id: "b", lag: { lagMs: 7_000, agoMs: 0 } });
    const db = stage.isolate();
    await clock.runUntil(checkHealth(db, "statistics", () => {}));
    expect(db.stats().endpoints[1]?.lagMs).toBe(7_000);
  });

  test("come without the store if it hangs", async () => {
    const f = fleet();
    f.store.mood = "hangs";
    expect(await f.shown()).toMatchObject({ total: { available: 3 }, sharing: { state: "cold" } });
  });
});

describe.each([{ background: true }, { background: false }, { persistentIO: false }])(
  "a return that the store records, with %o,",
  (runtime) => {
    /** A client that only serves statistics has found the server down. */
    async function outage(id: "a" | "b") {
      const stage = sharedStage(runtime), db = stage.isolate();
      async function shown() {
        await stage.clock.advance(1_000);
        await stage.clock.runUntil(checkHealth(db, "statistics", () => {}));
        const { endpoints, sharing } = db.stats();
        return { ...endpoints.find((one) => one.id === id), change: sharing?.changes?.[0]?.change };
      }
      await shown();
      stage[id].die();
      for (let i = 0; i < 60; i++) await shown();
      expect(await shown()).toMatchObject({ health: "down", change: "down" });
      return { ...stage, shown };
    }

    test.each(["a", "b"] as const)("is shown at once for %s", async (id) => {
      const stage = await outage(id);
      stage[id].revive();
      let shown = await stage.shown();
      for (let i = 0; i < 60 && shown.change !== "back"; i++) {
        await stage.clock.runUntil(checkHealth(stage.isolate(), "statistics", () => {}));
        shown = await stage.shown();
      }
      expect(shown).toMatchObject({ change: "back", health: "alive", circuit: "closed" });
    });

    test("is shown at once for an old primary, which stays barred", async () => {
      const stage = await outage("a");
      stage.a.generation = 1;
      Object.assign(stage.b, { role: "primary", generation: 2 });
      for (let i = 0; i < 30; i++) await stage.shown();
      stage.a.revive();
      for (let i = 0; i < 12; i++) {
        await stage.clock.runUntil(checkHealth(stage.isolate(), "statistics", () => {}));
        await stage.clock.advance(2_000);
      }
      expect(await stage.shown()).toMatchObject({
        change: "back",
        health: "alive",
        role: "outdated",
      });
    });

    test("is not believed by a client that does not reach the server", async () => {
      const { store, shown } = await outage("a");
      for (let i = 0; i < 20; i++) {
        for (const other of ["x", "y", "z"]) store.hear(other, { id: "a", saw: "up", agoMs: 0 });
        expect((await shown()).health).toBe("down");
      }
      expect(store.cluster.changes?.map(({ change }) => change)).toContain("back");
    });
  },
);

describe("alerts", () => {
  test("have a message with the server, also for a rule of the user, until the cause ends", async () => {
    const rule = {
      name: "own",
      says: "Call Ann",
      of: "replicaDown",
      when: "above",
      threshold: 0,
      clearForMs: 60_000,
    };
    const f = fleet(), db = f.client({ store: undefined, alerts: { rules: [rule] } });
    expect(db.stats()).not.toHaveProperty("alertMessages");
    f.b.die();
    await f.use(30, db);
    expect(db.stats().alertMessages).toEqual({ own: "Call Ann (b)" });
    f.b.revive();
    await f.use(20, db);
    expect(db.stats().alertMessages).toEqual({
      own: "Call Ann (this process no longer finds that)",
    });
  });

  test.each(["a store", "no store", "a failing store"])(
    "name each replica that dies, with %s",
    async (store) => {
      const f = fleet(), db = f.client(store === "no store" ? { store: undefined } : {});
      await f.use(2, db);
      if (store === "a failing store") f.store.mood = "refuses";
      for (const step of [() => f.b.die(), () => f.c.die(), () => f.b.revive()]) {
        step();
        await f.use(60, db);
      }
      expect(f.sent()).toEqual(["firing b", "firing c", "resolved b"]);
      expect(f.lines.filter((line) => line.includes("endpoint"))).toEqual([
        expect.stringContaining('"b" is down'),
        expect.stringContaining('"c" is down'),
        'holdfast: endpoint "b" is back',
      ]);
    },
  );

  test("are left to the client that has a sink, which waits for its rule's forMs", async () => {
    const f = fleet();
    const rules = DEFAULT_ALERTS.map((rule) => ({ ...rule, forMs: 40_000 }));
    const clients = [f.client({ alerts: {} }), f.client({ alerts: { rules, deliver: f.deliver } })];
    f.b.die();
    await f.use(35, ...clients);
    expect(f.sent()).toEqual([]);
    await f.use(20, ...clients);
    expect(f.sent()).toEqual(["firing b"]);
  });

  test("get their all-clear from another client after the sender has ended", async () => {
    const f = fleet(), first = f.client();
    f.b.die();
    await f.use(20, first);
    await f.clock.runUntil(first.close());
    f.b.revive();
    await f.use(40, f.client());
    expect(f.sent()).toEqual(["firing b", "resolved b"]);
  });

  test("are not sent for a restart of three seconds, or for an isolated replica", async () => {
    const f = fleet(), db = f.client();
    await f.use(2, db);
    await f.clock.runUntil(db.command({ type: "isolate", endpoint: "c" }));
    f.b.die();
    f.c.die();
    await f.use(3, db);
    f.b.revive();
    await f.use(40, db);
    expect(f.sent()).toEqual([]);
  });

  test("do not fire again from a client that has not followed a promotion yet", async () => {
    const f = fleet(), db = f.client();
    await f.use(2, db);
    f.a.die();
    await f.use(20, db);
    f.b.condition = "silent";
    f.store.hear("other", { id: "b", saw: "up", agoMs: 0, role: { role: "primary", agoMs: 0 } });
    await f.use(2, db);
    expect(db.stats().primary).toBe("a");
    expect(f.sent("noPrimary")).toEqual(["firing", "resolved"]);
  });

  test("about one process come from each process", async () => {
    const f = fleet();
    const rule = { name: "own", says: "x", of: "totalConnections", when: "above", threshold: 0 };
    const options = { alerts: { rules: [rule], deliver: f.deliver } };
    await f.use(20, f.client(options), f.client(options));
    expect(f.sent("own")).toEqual(["firing", "firing"]);
  });
});

describe("warnings", () => {
  test("tell of a store that fails for a client of one call", async () => {
    const f = fleet(), db = f.client();
    f.store.mood = "refuses";
    await f.clock.runUntil(db.query("select 1").then(() => db.close()));
    expect(f.lines).toEqual([expect.stringContaining("the staged store fails")]);
  });

  test("tell once of a store that stays away, and of its return", async () => {
    const f = fleet(), db = f.client();
    f.store.mood = "refuses";
    await f.use(60, db);
    f.store.mood = "well";
    await f.use(60, db);
    expect(f.lines.slice(1)).toEqual(["holdfast: the staged store is back"]);
  });

  test("are not repeated by clients that learn of the outage from the store", async () => {
    const f = fleet();
    f.b.die();
    await f.use(5, f.client());
    f.store.mood = { slowMs: 400 };
    for (let i = 0; i < 5; i++) await f.use(3, f.client());
    expect(f.lines).toHaveLength(1);
  });

  test("are absent while all is well, with a logger, and if they are turned off", async () => {
    const f = fleet(), healthy = f.client(), logging = f.client({ store: undefined });
    await f.use(30, healthy);
    await f.clock.runUntil(healthy.close());
    logging.on("*", () => {});
    f.b.die();
    f.store.mood = "refuses";
    await f.use(20, logging, f.client({ observer: () => {} }), f.client({ warnings: false }));
    expect(f.lines).toEqual([]);
  });
});

describe("a figure of a health check", () => {
  const figuresOf = (db: Holdfast) => db.stats().endpoints[1]?.lagMs;

  test("is unknown once no check has renewed it", async () => {
    const stage = sharedStage({ persistentIO: false }), { clock } = stage;
    const db = stage.isolate();
    for (let i = 0; i < 2; i++) await clock.runUntil(checkHealth(db, "statistics", () => {}));
    expect(figuresOf(db)).toBe(0);
    await clock.advance(31_000);
    expect(figuresOf(db)).toBeUndefined();
  });

  test.each([10_000, 60_000])(
    "stays known without calls, with checks every %i ms",
    async (intervalMs) => {
      const f = fleet(), db = f.client({ store: undefined, probe: { intervalMs } });
      await f.use(2, db);
      for (let second = 0; second < 600; second++) {
        await f.clock.advance(1_000);
        expect(figuresOf(db), `after ${second} s`).toBe(0);
      }
    },
  );
});

test.each([
  ["another process still uses it", 2, ["firing"]],
  ["no other process does", 1, ["firing", "resolved"]],
])(
  "the removal of a lagging replica ends its alert unless others need it: %s",
  async (_, count, sent) => {
    const f = fleet();
    const rules = [{
      name: "lag",
      says: "lag",
      of: "highestLagMs",
      when: "above",
      threshold: 5_000,
    }];
    const clients = Array.from(
      { length: count },
      () => f.client({ alerts: { deliver: f.deliver, rules } }),
    );
    const [one] = clients as [Holdfast];
    f.b.lagMs = 20_000;
    await f.use(60, ...clients);
    await f.clock.runUntil(one.removeEndpoint("b"));
    await f.use(200, ...clients);
    expect(f.sent("lag")).toEqual(sent);
    expect(one.stats().alerts.firing).toEqual(count > 1 ? ["lag"] : []);
    expect(one.stats().sharing?.removedHere).toEqual(count > 1 ? ["b"] : undefined);
  },
);
