/** The store's record of who the primary is: who may write it, and what a new client makes of it. */

import { describe, expect, test } from "vitest";
import { decodeCluster, encodeCluster } from "../../../src/sharing/rules/codec.ts";
import { toCluster } from "../../../src/sharing/rules/read-state.ts";
import { emptyCluster } from "../../../src/sharing/rules/step.ts";
import { rolesOf, writesOn } from "../topology/platform.ts";
import { afterFailover, fleet } from "./fleet.ts";

describe("after a failover", () => {
  test("a new client does not wait for the silent old primary", async () => {
    const { writeOnce, record } = await afterFailover();
    expect(record()).toEqual(["replaced", "promoted"]);
    const { by, ms } = await writeOnce();
    expect(by).toBe("b");
    expect(ms).toBeLessThan(100);
  });

  test.each([0, 3 * 86_400_000])(
    "nothing that the old primary does on its return counts, %i ms later",
    async (idleMs) => {
      const { p, a, warm, create } = await afterFailover(3);
      await p.clock.runUntil(warm.close());
      await p.clock.advance(idleMs);
      a.resume();
      a.write(5_000);
      const db = create();
      expect((await p.clock.runUntil(db.query("select 1"))).servedBy).toBe("b");
      expect((await p.write(db)).by).toBe("b");
      expect(rolesOf(db)[0]).toBe("outdated");
    },
  );

  test.each(["freeze", "crash"] as const)(
    "clients that make one call record it: %s",
    async (fault) => {
      const { p, a, b, writeOnce } = fleet();
      await writeOnce();
      a[fault]();
      await p.clock.advance(6_000);
      b.promote();
      for (let i = 0; i < 3; i++) expect((await writeOnce()).by).toBe("b");
      a.resume();
      a.write(300);
      await p.clock.advance(60_000);
      expect((await writeOnce()).by).toBe("b");
    },
  );

  test("an operator can choose the old primary by name, but not by a failback", async () => {
    const { p, a, warm, create, traffic, writeOnce } = await afterFailover();
    a.resume();
    await traffic(40, warm);
    await expect(p.clock.runUntil(warm.failback())).rejects.toMatchObject({ code: "FAILOVER" });
    const operator = create();
    await p.clock.runUntil(operator.discover().then(() => operator.failover("b", "a")));
    expect((await writeOnce()).by).toBe("a");
    await traffic(12, warm);
    expect([(await p.write(warm)).by, (await writeOnce()).by]).toEqual(["a", "a"]);
  });

  test("clients with short timeouts never use an old primary that is left alone", async () => {
    const { p, a, b, warm, writeOnce } = await afterFailover();
    await p.clock.runUntil(warm.close());
    b.crash();
    a.resume();
    const served = [];
    for (let minute = 0; minute < 12; minute++) {
      served.push((await writeOnce(2_000)).by);
      await p.clock.advance(58_000);
    }
    expect(served).not.toContain("a");
  });

  test("an earlier release keeps the record when it writes the state", async () => {
    const { store, record } = await afterFailover();
    // It knows only the fields of an endpoint, and takes each record for one.
    const rewritten = JSON.stringify(toCluster(JSON.parse(encodeCluster(store.cluster))));
    const decisions = () => store.cluster.endpoints.map(({ decision }) => decision);
    const before = decisions();
    store.cluster = decodeCluster(rewritten) ?? emptyCluster("unreadable");
    expect(record()).toEqual(["replaced", "promoted"]);
    expect(decisions()).toEqual(before);
  });
});

describe("an old or lost record", () => {
  test("does not hide a later promotion", async () => {
    const { p, a, b, writeOnce, record } = fleet();
    await writeOnce();
    expect(record()).toEqual(["found", undefined]);
    await p.clock.advance(6_000);
    a.stop();
    b.promote();
    b.write(1);
    await p.clock.advance(6_000);
    a.resume();
    expect((await writeOnce()).by).toBe("b");
    expect(record()).toEqual(["replaced", "promoted"]);
  });

  test.each(["lost", "set back"])(
    "is restored by a warm client if the store is %s",
    async (how) => {
      const { failOverAndReturn, store, create, traffic, writeOnce } = fleet();
      const warm = create();
      await traffic(3, warm);
      const backup = how === "lost" ? emptyCluster("anew") : store.cluster;
      await failOverAndReturn(warm);
      await traffic(40, warm);
      store.cluster = backup;
      await traffic(how === "lost" ? 12 : 80, warm);
      expect((await writeOnce()).by).toBe("b");
    },
  );

  test("is not replaced by a client that has slept through the failover", async () => {
    const { p, failOverAndReturn, create, traffic, record } = fleet();
    const [warm, sleeper] = [create(), create({ probe: { intervalMs: 0 } })];
    await traffic(1, warm, sleeper);
    await traffic(900, warm);
    await failOverAndReturn(warm);
    await traffic(15, warm);
    expect((await p.write(sleeper)).by).toBe("b");
    expect(record()).toEqual(["replaced", "promoted"]);
  });

  test("does not keep clients from a cluster that they now declare as the primary", async () => {
    const { p, a, store } = fleet();
    const nodes = { a: a.node, other: Object.assign(p.node("primary"), { system: "2" }) };
    for (const ids of [["a"], ["other", "a"], ["a", "other"], ["other", "a"]] as const) {
      const db = p.create(
        ids.map((id, i) => ({ id, connector: nodes[id], role: i ? "replica" : "primary" })),
        { store },
      );
      await p.clock.runUntil(db.discover());
      expect((await p.write(db)).by).toBe(ids[0]);
      await p.clock.runUntil(db.close());
      await p.clock.advance(60_000);
    }
  });
});

describe("a replica that is promoted beside the primary", () => {
  test("stays a copy, whatever is written there", async () => {
    const { a, b, create, traffic, writeOnce, record } = fleet();
    const warm = create();
    await traffic(3, warm);
    b.promote();
    b.write(5_000);
    await traffic(5, warm);
    expect(record()).toEqual(["found", "copy"]);
    a.crash();
    a.resume();
    await traffic(5, warm);
    expect((await writeOnce()).by).toBe("a");
    expect(writesOn(b.node)).toBe(0);
  });

  test.each([0, 3, 20])(
    "is not made the primary by a client that has been cut off for %i s",
    async (seconds) => {
      const { p, a, b, endpoints, create, traffic, writeOnce, record } = fleet();
      const dead = p.node("primary");
      dead.die();
      const warm = create();
      await traffic(25, warm);
      const cutOff = create({
        endpoints: endpoints().map((one) =>
          one.connector === a.node ? { ...one, connector: dead } : one
        ),
      });
      await traffic(seconds, warm, cutOff);
      b.promote();
      for (let i = 0; i < 30; i++) {
        await traffic(0.5, cutOff, warm);
        expect(record()[0]).toBe("found");
      }
      const stray = writesOn(b.node);
      await traffic(120, warm, cutOff);
      expect([(await writeOnce()).by, (await p.write(warm)).by]).toEqual(["a", "a"]);
      expect(writesOn(b.node)).toBe(seconds < 20 ? stray : 0);
    },
  );
});

test("of two primaries in dispute, neither is called outdated", async () => {
  const { p, a, b, create } = fleet();
  b.promote();
  a.write(300);
  b.write(5);
  for (const db of [create(), create()]) {
    expect((await p.write(db)).by).toBe("UNAVAILABLE");
    expect(rolesOf(db)).toEqual(["primary", "unknown"]);
    await p.clock.runUntil(db.close());
  }
});

test.each([["1", 1], [crypto.randomUUID(), 0]])(
  "a healthy primary is proposed at most once: case %#",
  async (system, proposals) => {
    const { p, store, traffic } = fleet();
    const connector = Object.assign(p.node("primary"), { system });
    await traffic(60, await p.open([{ id: "a", connector }], { store }));
    expect(store.reports.filter(({ proposal }) => proposal)).toHaveLength(proposals);
  },
);

describe("a copy that the servers' reports would choose", () => {
  async function withBusyCopy() {
    const f = fleet();
    const warm = f.create();
    f.a.write(1);
    await f.traffic(3, warm);
    f.b.promote();
    await f.traffic(4, warm);
    f.b.write(500);
    await f.p.clock.advance(6_000);
    return { ...f, warm };
  }

  test("gets no write from a client whose store answers after its cold wait", async () => {
    const { p, store, writeOnce } = await withBusyCopy();
    store.mood = { slowMs: 400 };
    expect((await writeOnce()).by).toBe("a");
    expect(p.of("history")).toEqual([]);
    // Even for a moment, its timeline would count for bookmarks.
    expect(p.of("role").filter(({ to }) => to === "primary")).toEqual([]);
  });

  test("stays a copy if a new client has recorded it in a store that was lost", async () => {
    const { p, store, warm, create, traffic, writeOnce, record } = await withBusyCopy();
    store.cluster = emptyCluster("anew");
    const other = create();
    await p.clock.runUntil(other.discover());
    await p.clock.advance(200);
    expect(record()[0]).toBe("replaced");
    await traffic(40, warm);
    expect([await p.write(warm), await writeOnce(), await p.write(other)].map(({ by }) => by))
      .toEqual(["a", "a", "a"]);
  });
});

test("with one primary, a write waits for a slow store no longer than its cold wait", async () => {
  const { store, writeOnce } = fleet();
  await writeOnce();
  store.mood = { slowMs: 400 };
  expect((await writeOnce()).ms).toBeLessThan(150);
});

test("the first new client that finds another cluster than the recorded one reports it", async () => {
  const { p, store } = fleet();
  const connector = p.node("primary");
  for (const system of ["1", "1", "2", "2"]) {
    connector.system = system;
    await p.clock.runUntil((await p.open([{ id: "a", connector }], { store })).close());
    await p.clock.advance(1_000);
  }
  expect(p.of("history")).toMatchObject([{ change: "otherSystem" }]);
});
