import { describe, expect, test } from "vitest";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { type Fault, replicate } from "../../support/stage/replication.ts";
import { sharedStage } from "../../support/stage/shared.ts";
import { measurements, questions, statsOf } from "../../support/stage/watch.ts";

const WRITE = "insert into t values (1)";
const LIMITED = { readPreference: { mode: "secondaryPreferred", maxLagMs: 2_000 } } as const;
const FAULTS: readonly Fault[] = ["stalled", "disconnected", "paused"];

/** A primary `a` and a replica `b` that scale to zero, with default options. */
function computes(allows: Parameters<typeof sharedStage>[0] = { background: true }) {
  const s = sharedStage(allows);
  const replication = replicate(s);
  for (const one of [s.a, s.b]) Object.assign(one, { scalesToZero: true });
  const answer = s.a.answer;
  s.a.answer = (text, params) => {
    if (text === WRITE) replication.write();
    return answer(text, params);
  };
  const open = (options: Partial<HoldfastOptions> = {}): Holdfast =>
    s.isolate({
      endpoints: [
        { id: "a", role: "primary", connector: s.a },
        { id: "b", role: "replica", connector: s.b },
      ],
      readPreference: "secondaryPreferred",
      ...options,
    });
  /** Calls with a client, or with a new one that then ends. */
  async function call(by: Holdfast | (() => Holdfast), text = "select 1"): Promise<string> {
    const db = typeof by === "function" ? by() : by;
    const session = db.session({ waitUntil: () => {} });
    const { servedBy } = await s.clock.runUntil(session.query(text));
    await s.clock.runUntil(session.close());
    if (db !== by) await s.clock.runUntil(db.close());
    return servedBy;
  }
  /** A read each second, after a write if `writes`. Returns who served the reads. */
  async function traffic(db: Parameters<typeof call>[0], seconds: number, writes = true) {
    const served = new Set<string>();
    for (let n = 0; n < seconds; n++) {
      if (writes) await call(db, WRITE);
      served.add(await call(db));
      await s.clock.advance(1_000);
    }
    return [...served].toSorted();
  }
  const checks = { a: questions(s, s.a), b: measurements(s, s.b) };
  /** The health checks of each server during `work`. */
  async function checksDuring(work: () => Promise<unknown>): Promise<{ a: number; b: number }> {
    for (const times of Object.values(checks)) times.length = 0;
    await work();
    return { a: checks.a.length, b: checks.b.length };
  }
  return { ...s, ...replication, open, call, traffic, checksDuring };
}

describe.each(
  [
    ["a process", { background: true }, { store: undefined }],
    ["a process with a store", { background: true }, {}],
    ["an isolate without timers", { background: false, persistentIO: false }, { store: undefined }],
  ] as const,
)("%s", (_, allows, options) => {
  function warm(more: Partial<HoldfastOptions> = {}) {
    const s = computes(allows);
    const db = s.open({ ...options, ...more } as Partial<HoldfastOptions>);
    const traffic = (seconds: number, writes?: boolean) => s.traffic(db, seconds, writes);
    return { ...s, db, traffic };
  }

  test.each(FAULTS)("leaves a replica that is %s, until it replicates again", async (fault) => {
    const s = warm();
    expect(await s.traffic(15)).toEqual(["b"]);
    s.stop(s.b, fault);
    await s.traffic(20);
    expect(await s.traffic(130)).toEqual(["a"]);
    expect(statsOf(s, "b").replicationStopped).toBe(true);
    s.faults.clear();
    await s.traffic(12);
    expect(await s.traffic(30)).toEqual(["b"]);
  });

  test("sends nothing while idle, and still avoids a stopped replica afterwards", async () => {
    const s = warm();
    s.stop(s.b, "stalled");
    await s.traffic(30);
    await s.clock.advance(12_000);
    expect(await s.checksDuring(() => s.clock.advance(3_600_000))).toEqual({ a: 0, b: 0 });
    expect(await s.traffic(30, false)).toEqual(["a"]);
  });

  test("checks a replica once in an interval, and leaves a primary without calls asleep", async () => {
    const s = warm();
    const { a, b } = await s.checksDuring(() => s.traffic(65, false));
    expect(a).toBe(0);
    expect(b).toBeGreaterThanOrEqual(5);
    expect(b).toBeLessThanOrEqual(7);
    expect(statsOf(s, "b").lagMs).toBeUndefined();
  });

  test("asks the primary once after its last call", async () => {
    const s = warm();
    await s.traffic(15);
    expect((await s.checksDuring(() => s.traffic(90, false))).a).toBe(1);
  });

  test("does not take the disconnection from a sleeping primary for a stop", async () => {
    const s = warm();
    s.stop(s.b, "disconnected");
    expect(await s.traffic(120, false)).toEqual(["b"]);
    expect(statsOf(s, "b")).toMatchObject({ lagMs: undefined, score: 100 });
  });

  test("leaves a replica asleep that no read wants, also one that has stopped", async () => {
    const s = warm({ readPreference: "primaryPreferred" });
    s.stop(s.b, "paused");
    for (let n = 0; n < 30; n++) {
      await s.traffic(1);
      await s.clock.runUntil(s.db.query("select 1", [], { readPreference: "secondary" }));
    }
    expect(statsOf(s, "b").replicationStopped).toBe(true);
    await s.traffic(12);
    expect(await s.checksDuring(() => s.traffic(120))).toEqual({ a: 0, b: 0 });
  });

  test.each([["secondaryPreferred", "b"], ["primaryPreferred", "a"]] as const)(
    "returns the reads of %s to a server that was frozen",
    async (readPreference, id) => {
      const s = warm({ readPreference });
      await s.traffic(3, false);
      s[id].condition = "silent";
      await s.traffic(15, false);
      s[id].revive();
      await s.traffic(30, false);
      expect(await s.traffic(5, false)).toEqual([id]);
    },
  );

  test("keeps reads with maxLagMs on a healthy replica while the primary has no calls", async () => {
    const s = warm({ readPreference: { mode: "secondaryPreferred", maxLagMs: 5_000 } });
    expect(await s.traffic(70, false)).toEqual(["b"]);
  });

  test("makes no check after a single call", async () => {
    const s = warm();
    const once = () => s.call(s.db).then(() => s.clock.advance(600_000));
    expect(await s.checksDuring(once)).toEqual({ a: 0, b: 0 });
  });

  test("makes no check if probe.intervalMs is 0", async () => {
    const s = warm({ probe: { intervalMs: 0 } });
    expect((await s.checksDuring(() => s.traffic(60))).b).toBe(0);
  });

  test.each(FAULTS)("obeys maxLagMs if another writes, and the replica is %s", async (fault) => {
    const s = warm(LIMITED);
    expect(await s.traffic(70, false)).toEqual(["b"]);
    s.stop(s.b, fault);
    s.write();
    await s.traffic(13, false);
    expect(await s.traffic(20, false)).toEqual(["a"]);
    expect(statsOf(s, "b").lagMs).toBeGreaterThan(20_000);
  });
});

test("a figure that is no longer renewed becomes unknown", async () => {
  const s = computes();
  const db = s.open();
  await s.traffic(db, 15);
  expect(statsOf({ db }, "b").lagMs).toBe(0);
  await s.clock.advance(60_000);
  expect(statsOf({ db }, "b").lagMs).toBeUndefined();
});

test("with the mode secondary, maxLagMs refuses the rows of a stalled replica", async () => {
  const s = computes();
  const db = s.open({ readPreference: { mode: "secondary", maxLagMs: 2_000 } });
  await s.traffic(db, 5, false);
  s.stop(s.b, "stalled");
  s.write();
  await expect(s.traffic(db, 15, false)).rejects.toMatchObject({ code: "NO_ENDPOINT" });
});

describe("clients that make one call", () => {
  test.each(FAULTS)("obey maxLagMs at a replica that is %s", async (fault) => {
    const s = computes();
    expect(await s.call(s.open(LIMITED))).toBe("b");
    s.stop(s.b, fault);
    s.write();
    await s.clock.advance(27_000);
    expect(await s.call(s.open(LIMITED))).toBe("a");
  });

  test.each([1, 30])(
    "read with maxLagMs from a healthy replica, if roles are unknown and the primary takes %d ms",
    async (latencyMs) => {
      const s = computes();
      [s.a.latencyMs, s.b.latencyMs] = [latencyMs, 10];
      // With an identifier, the primary's report is held until the other server has answered.
      for (const one of [s.a, s.b]) {
        const report = one.report.bind(one);
        one.report = () => ({ ...report(), system: "1" });
      }
      const endpoints = [{ id: "a", connector: s.a }, { id: "b", connector: s.b }];
      expect(await s.call(s.open({ ...LIMITED, endpoints }))).toBe("b");
    },
  );

  test("cost a store without a coordinator no write for their calls", async () => {
    const s = computes();
    await s.traffic(s.open, 3);
    const { version } = s.store.cluster;
    expect(await s.checksDuring(() => s.traffic(s.open, 35))).toEqual({ a: 0, b: 0 });
    expect(s.store.cluster.version).toBe(version);
  });

  test("avoid a stop that the store has recorded, and find its end without the primary", async () => {
    const s = computes();
    const [db, onReplica] = [s.open(), { readPreference: "secondary" } as const];
    s.stop(s.b, "stalled");
    await s.traffic(db, 30);
    await s.clock.runUntil(db.close());
    await s.clock.advance(600_000);
    expect(await s.traffic(s.open, 40, false)).toEqual(["a"]);
    const reads = () => s.traffic(() => s.open(onReplica), 40, false);
    expect(await s.checksDuring(reads)).toMatchObject({ a: 0 });
    expect(await s.traffic(s.open, 1, false)).toEqual(["a"]);
    s.faults.clear();
    await s.clock.advance(120_000);
    expect(await s.checksDuring(reads)).toMatchObject({ a: 0 });
    expect(await s.traffic(s.open(), 35, false)).toEqual(["b"]);
  });
});

test("at a managed service that never sleeps, reads leave a replica whose lag grows with the time", async () => {
  const s = computes();
  for (const one of [s.a, s.b]) Object.assign(one, { scalesToZero: false, hasFixedRole: true });
  const since = s.clock.now();
  s.b.report = () => ({ role: "replica" });
  s.b.vitals = () => ({ lagMs: s.clock.now() - since });
  const db = s.open({ observer: undefined, store: undefined } as never);
  await s.traffic(db, 20);
  expect(await s.traffic(db, 30)).toEqual(["a"]);
});

describe.each([["without a store", false], ["with a store that has no coordinator", true]])(
  "a Worker's isolate %s, at servers that never sleep,",
  (_, hasStore) => {
    function worker(options: Partial<HoldfastOptions> = {}) {
      const s = computes({ background: false, persistentIO: false });
      for (const one of [s.a, s.b]) Object.assign(one, { scalesToZero: false });
      const db = s.open({ ...options, ...!hasStore && { store: undefined } } as never);
      return { ...s, db };
    }

    test.each(FAULTS)("leaves a replica that is %s, until it replicates again", async (fault) => {
      const s = worker();
      expect(await s.traffic(s.db, 15)).toEqual(["b"]);
      s.stop(s.b, fault);
      await s.traffic(s.db, 20);
      expect(await s.traffic(s.db, 130)).toEqual(["a"]);
      expect(await s.call(s.open), "a new isolate").toBe(hasStore ? "a" : "b");
      s.faults.clear();
      await s.traffic(s.db, 12);
      expect(await s.traffic(s.db, 30)).toEqual(["b"]);
    });

    test.each(["secondaryPreferred", "primaryPreferred"] as const)(
      "checks a replica once in an interval with %s, and not while idle",
      async (readPreference) => {
        const s = worker({ readPreference });
        const { b } = await s.checksDuring(() => s.traffic(s.db, 65));
        expect(b).toBeOneOf([5, 6]);
        expect(await s.checksDuring(() => s.clock.advance(3_600_000))).toEqual({ a: 0, b: 0 });
      },
    );

    test("makes no check in its first seconds", async () => {
      const s = worker();
      expect((await s.checksDuring(() => s.traffic(s.db, 8))).b).toBe(0);
    });

    test.each(
      [
        ["its reads need the primary", { readPreference: "primary" }],
        ["probe.intervalMs is 0", { probe: { intervalMs: 0 } }],
      ] as const,
    )("makes no check if %s", async (__, options) => {
      const s = worker(options);
      expect((await s.checksDuring(() => s.traffic(s.db, 60))).b).toBe(0);
    });
  },
);

test("a Worker's isolate leaves the checks to its coordinator", async () => {
  const s = computes({ background: false, persistentIO: false });
  for (const one of [s.a, s.b]) Object.assign(one, { scalesToZero: false });
  s.store.probes = true;
  const db = s.open();
  const { b } = await s.checksDuring(async () => {
    for (let n = 0; n < 6; n++) {
      const found = { role: { role: "replica", agoMs: 0 }, lag: { lagMs: 0, agoMs: 0 } } as const;
      s.store.hear("coordinator", { id: "b", ...found });
      await s.traffic(db, 10);
    }
  });
  expect(b).toBe(0);
});

test("an open transaction of another process takes no reads from a replica, in an application that only reads", async () => {
  const s = computes();
  const times = () => ({ reportedAt: s.clock.now(), endedTransactions: 700 });
  const since = s.clock.now();
  s.a.report = () => ({ role: "primary", position: 16_384, ...times() });
  s.b.report = () => ({
    role: "replica",
    receiving: true,
    receivedPosition: 16_384,
    replayedPosition: 16_340,
    replicatedAt: since,
    ...times(),
  });
  s.b.vitals = () => ({ lagMs: s.clock.now() - since });
  const db = s.open();
  expect(await s.traffic(db, 60, false)).toEqual(["b"]);
  expect(statsOf({ db }, "b").lagMs).toBe(0);
});
