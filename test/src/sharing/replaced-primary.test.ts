/** A replaced primary runs again: a reboot of the true one, and a store that answers late, must not give it calls. */

import { describe, expect, test } from "vitest";
import { cellStore } from "../../../adapters/stores/cell/mod.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { decodeCluster, encodeCluster } from "../../../src/sharing/rules/codec.ts";
import { INSERT, writesOn } from "../topology/platform.ts";
import { fleet } from "./fleet.ts";

const READ = "select 'rows'";

/** `b` has replaced `a`, which runs again and is barred. */
async function withBarredPrimary(count?: number, options?: Partial<HoldfastOptions>) {
  const f = fleet(count);
  const { p, a, b, create, traffic } = f;
  const warm = create(options);
  await traffic(3, warm);
  a.crash();
  b.promote();
  b.lead();
  await traffic(10, warm);
  a.resume();
  await p.clock.runUntil(warm.discover());
  await traffic(12, warm);
  expect(f.record().slice(0, 2)).toEqual(["replaced", "promoted"]);
  a.node.statements.length = 0;
  const read = (db = create()) =>
    p.clock.runUntil(db.query(READ).then(({ servedBy }) => servedBy, ({ code }) => code));
  const callsOnBarred = () => a.node.statements.filter((text) => [READ, INSERT].includes(text));
  return { ...f, warm, read, callsOnBarred };
}

test("the barred one has the score 0 and no slow start, and no alert for that score", async () => {
  const { p, warm, traffic } = await withBarredPrimary();
  await traffic(60, warm);
  const { endpoints: [barred], alerts } = warm.stats();
  expect(barred).toMatchObject({ score: 0, because: ["is outdated, and gets no calls: −100"] });
  expect(p.of("ramp").filter(({ endpoint }) => endpoint === "a")).toEqual([]);
  expect(alerts.firing).not.toContain("lowScore");
});

describe("while the true primary is off", () => {
  test.each([2, 3])("calls wait for its reboot, with %i servers", async (count) => {
    const { p, b, warm, create, callsOnBarred } = await withBarredPrimary(count);
    b.stop();
    p.clock.after(25_000, () => b.resume());
    const calls = [warm, create()].flatMap((
      db,
    ) => [db.query(READ), db.query(INSERT, [], { idempotent: true })]);
    const results = await p.clock.runUntil(Promise.all(calls));
    expect(results.map(({ servedBy }) => servedBy)).toEqual(["b", "b", "b", "b"]);
    expect(callsOnBarred()).toEqual([]);
  });

  test.each(["manual", "automatic"] as const)(
    "the barred one gets no call in an hour, with %s failover",
    async (failover) => {
      const { p, b, warm, traffic, writeOnce, callsOnBarred } = await withBarredPrimary(2, {
        recovery: { failover },
      });
      b.stop();
      await traffic(60, warm);
      await p.clock.advance(3_600_000);
      await traffic(60, warm);
      await writeOnce();
      expect(callsOnBarred()).toEqual([]);
      b.resume();
      await traffic(60, warm);
      expect((await p.write(warm)).by).toBe("b");
    },
  );

  test("every error names the command that chooses the barred one", async () => {
    const { p, b, warm, create } = await withBarredPrimary();
    b.stop();
    for (const db of [create(), warm, warm, warm, create(), create({ buffer: {} })]) {
      await expect(p.clock.runUntil(db.query(READ))).rejects.toThrow(
        "`npx holdfast failover a --from b`",
      );
    }
  });

  test("errors and statistics name a current replica before the barred one", async () => {
    const { p, b, warm, create, traffic } = await withBarredPrimary(3);
    b.stop();
    await traffic(3, warm);
    for (const db of [warm, create()]) {
      await expect(p.clock.runUntil(db.query(READ))).rejects.toThrow(
        /Bring b back.*failover c --from b.*last resort.*failover a --from b/,
      );
      expect(db.stats().replacedPrimary).toEqual({ id: "a", by: "b", replica: "c" });
    }
  });

  test.each(["new", "warm"])(
    "that command works in a %s client, and holds when the other server returns",
    async (kind) => {
      const { p, b, warm, create, traffic, writeOnce, record } = await withBarredPrimary();
      b.stop();
      await traffic(3, warm);
      const operator = kind === "new" ? create() : warm;
      await p.clock.runUntil(operator.failover("b", "a"));
      expect((await writeOnce(500)).by).toBe("a");
      expect((await p.write(warm, 3_000)).by).toBe("a");
      b.resume();
      await traffic(40, warm);
      expect([(await writeOnce()).by, (await p.write(warm)).by]).toEqual(["a", "a"]);
      expect(record()).toEqual(["commanded", "replaced"]);
    },
  );

  test("a client that no longer lists it uses the barred one", async () => {
    const { p, b, warm, endpoints, writeOnce } = await withBarredPrimary();
    await p.clock.runUntil(warm.close());
    b.stop();
    expect((await writeOnce(3_000, { endpoints: endpoints().slice(0, 1) })).by).toBe("a");
  });

  test("a failback does not choose the barred one", async () => {
    const { p, b, warm, traffic } = await withBarredPrimary();
    b.stop();
    await traffic(3, warm);
    await expect(p.clock.runUntil(warm.failback())).rejects.toMatchObject({ code: "FAILOVER" });
  });

  test("a server that an operator has replaced stays barred too, although its timeline is newer", async () => {
    const { p, a, b, warm, traffic } = await withBarredPrimary();
    await p.clock.runUntil(warm.failover("b", "a"));
    await traffic(2, warm);
    const before = writesOn(b.node);
    a.stop();
    await traffic(60, warm);
    expect(writesOn(b.node)).toBe(before);
  });

  test("two reboots do not add up", async () => {
    const { p, b, warm, create, read, writeOnce, callsOnBarred } = await withBarredPrimary();
    await p.clock.runUntil(warm.close());
    const idle = create({ probe: { intervalMs: 0 } });
    for (let i = 0; i < 2; i++) {
      b.stop();
      await writeOnce(2_000);
      await read(idle);
      b.resume();
      await p.clock.advance(5_000);
      expect((await writeOnce()).by).toBe("b");
      await p.clock.advance(900_000);
    }
    expect(callsOnBarred()).toEqual([]);
  });

  test("a replica that the platform promotes takes over, though the barred one has more transactions", async () => {
    const { p, a, b, servers, warm, writeOnce } = await withBarredPrimary(3);
    await p.clock.runUntil(warm.close());
    a.write(5_000);
    b.crash();
    servers[2]!.promote();
    expect((await writeOnce()).by).toBe("c");
  });

  test("the barred one takes over if the platform has promoted it anew", async () => {
    const { p, a, b, warm, writeOnce } = await withBarredPrimary();
    b.stop();
    a.node.generation = 3;
    expect([(await p.write(warm)).by, (await writeOnce()).by]).toEqual(["a", "a"]);
  });
});

describe("a stored record of a replaced primary that stands in for its successor", () => {
  /** As e701310a wrote it, with `a`'s count of transactions before it got calls. */
  async function withStandIn() {
    const f = await withBarredPrimary();
    await f.p.clock.runUntil(f.warm.close());
    f.b.stop();
    await f.p.clock.advance(600_000);
    const at = Math.floor(f.p.clock.now());
    const decided = (reason: string, generation: number) => ({
      decision: { reason, system: "1", generation, at, number: at },
    });
    const [a, b] = f.store.cluster.endpoints;
    const baseline = { transactions: f.a.node.report().transactions, rows: "1x2y3z" };
    const endpoints = [{ ...a, ...decided("alone", 1), baseline }, {
      ...b,
      ...decided("abandoned", 2),
    }];
    f.store.cluster = decodeCluster(encodeCluster({ ...f.store.cluster, endpoints } as never))!;
    await f.p.clock.advance(1_000);
    return f;
  }

  test("holds while the successor is away", async () => {
    const { writeOnce } = await withStandIn();
    expect((await writeOnce()).by).toBe("a");
  });

  test("gives the role back if the stand-in has only served reads", async () => {
    const { p, b, read, writeOnce, record } = await withStandIn();
    expect(await read()).toBe("a");
    b.resume();
    await p.clock.advance(6_000);
    expect((await writeOnce()).by).toBe("b");
    expect(record()).toEqual(["replaced", "promoted"]);
  });

  test("leaves the choice to an operator if the stand-in has taken a write", async () => {
    const { p, b, writeOnce } = await withStandIn();
    expect((await writeOnce()).by).toBe("a");
    b.resume();
    await p.clock.advance(40_000);
    expect((await writeOnce()).by).toBe("UNAVAILABLE");
  });
});

describe.each([150, 450])("with a store %i ms away", (slowMs) => {
  test.each(
    [
      { fault: "runs", isDeclared: true, onHistoryChange: "follow" },
      { fault: "restarts", isDeclared: true, onHistoryChange: "follow" },
      { fault: "restarts", isDeclared: false, onHistoryChange: "follow" },
      { fault: "restarts", isDeclared: false, onHistoryChange: "refuse" },
    ] as const,
  )(
    "new clients avoid the barred server while the true primary $fault: case %#",
    async ({ fault, isDeclared, onHistoryChange }) => {
      const { p, b, store, create, endpoints, callsOnBarred } = await withBarredPrimary(3);
      store.mood = { slowMs };
      p.events.length = 0;
      if (fault === "restarts") b.stop();
      p.clock.after(3_000, () => b.resume());
      const open = () =>
        create({ endpoints: endpoints(isDeclared), recovery: { onHistoryChange } });
      const results = await p.clock.runUntil(Promise.all([
        open().query(READ),
        open().query(INSERT),
        open().transaction((tx) => tx.query(INSERT)),
      ]));
      expect(results.map(({ servedBy }) => servedBy)).toEqual(["b", "b", "b"]);
      expect(callsOnBarred()).toEqual([]);
      expect(p.of("history")).toEqual([]);
    },
  );

  test.each<[string, boolean, Partial<HoldfastOptions>]>([
    ["the other servers are replicas", false, {}],
    ["it goes to a replica", true, {
      readPreference: "secondaryPreferred",
      balance: (all) => all[0]!,
    }],
    ["coldWaitMs is set", true, { sharing: { coldWaitMs: 100 } }],
  ])("a read does not wait for it if %s", async (_, isOneDown, options) => {
    const { p, servers, store, create } = fleet(3);
    store.mood = { slowMs };
    if (isOneDown) servers[2]!.stop();
    await p.clock.runUntil(create(options).query(READ));
    expect(store.reports).toEqual([]);
  });
});

test("beside a dead replica, a call is sent when the store has failed", async () => {
  const { p, b, store, create } = fleet();
  store.mood = "hangs";
  b.stop();
  expect((await p.write(create(), 600)).by).toBe("a");
});

test("with a store nearby, a read of the primary asks no other server", async () => {
  const { p, b, store, create } = fleet();
  store.mood = { slowMs: 80 };
  await p.clock.runUntil(create({ probe: { intervalMs: 0 } }).query(READ));
  expect(b.node.connects).toBe(0);
});

test("a client with other ids uses the record that it has read, although its write is late", async () => {
  const { p, a, b, create, traffic, store, failOverAndReturn } = fleet();
  for (const [i, { node }] of [a, b].entries()) {
    Object.assign(node, { serverAddress: { hosts: [`host-${i}:5432`], database: "shop" } });
  }
  const warm = create();
  await traffic(3, warm);
  await failOverAndReturn(warm);
  b.stop();
  p.clock.after(3_000, () => b.resume());
  const value = { text: encodeCluster(store.cluster), mark: "1", now: p.clock.now() };
  const db = create({
    endpoints: [{ id: "b", role: "primary", connector: a.node }, {
      id: "a",
      role: "replica",
      connector: b.node,
    }],
    store: cellStore({
      name: "distant",
      read: async () => value,
      swap: () => new Promise(() => {}),
    }),
  });
  expect((await p.write(db)).by).toBe("a");
});
