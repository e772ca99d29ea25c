/** The platform decides who is the primary: holdfast follows, and says which writes may be gone. */

import { describe, expect, test } from "vitest";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { StagedStore } from "../../support/stage/shared.ts";
import { INSERT, Platform, promote, rolesOf, writesOn } from "./platform.ts";

/** `b` lacks 30 transactions of `a`. */
async function pair(options: (p: Platform) => Partial<HoldfastOptions> = () => ({})) {
  const p = new Platform();
  const a = p.node("primary", { transactions: 530, position: 0x5300 });
  const b = p.node("replica");
  const endpoints = [{ id: "a", connector: a }, { id: "b", connector: b }];
  const given = options(p);
  return { p, a, b, db: await p.open(endpoints, given), open: () => p.open(endpoints, given) };
}

/** One address, which leads to a primary of timeline 3. */
async function single(options: Partial<HoldfastOptions> = {}) {
  const p = new Platform();
  const blue = Object.assign(p.node("primary"), { generation: 3 });
  const address = p.address(blue);
  const db = await p.open([{ id: "main", connector: address }], options);
  await p.write(db);
  return { p, blue, address, db, green: p.node("primary") };
}

describe("a promoted replica that lacks writes", () => {
  test("becomes the primary at once, with an event and an alert", async () => {
    const { p, a, b, db } = await pair();
    a.die();
    b.facts.forkedAt = 0x5000;
    promote(b);
    const { by, ms } = await p.write(db);
    expect(by).toBe("b");
    expect(ms).toBeLessThan(1_000);
    expect(rolesOf(db)).toEqual(["outdated", "primary"]);
    expect(p.of("history")).toMatchObject([
      { endpoint: "b", from: "a", change: "lostWrites", lostTransactions: 30 },
    ]);
    await p.clock.advance(6_000);
    expect(p.of("alert").find(({ rule }) => rule === "historyChanged")?.says).toMatch(
      /from 0\/5000 on timeline 2; "a" was last seen at 0\/5300 on timeline 1.*30 or more/,
    );
  });

  test("is reported without the old primary's position if that predates the fork", async () => {
    const { p, a, b, db } = await pair();
    a.die();
    b.facts.forkedAt = 0x5400;
    promote(b);
    await p.write(db);
    expect(p.of("history")[0]?.because).toContain('0/5400 on timeline 2; "a" was on timeline 1.');
  });

  test.each([[3_000, 1], [0, 0]])(
    "reports lostMs only if the last write came after its last commit (by %d ms)",
    async (afterMs, events) => {
      const { p, a, b, db } = await pair();
      Object.assign(b.facts, { transactions: 530, replicatedAt: p.clock.now() });
      await p.clock.advance(afterMs);
      await p.write(db);
      // Its silence is the last thing that the decision waits for.
      a.condition = "silent";
      promote(b);
      await p.clock.runUntil(db.discover());
      expect((await p.write(db)).by).toBe("b");
      expect(p.of("history").map(({ lostMs }) => lostMs)).toEqual(
        Array.from({ length: events }, () => expect.closeTo(afterMs, -2)),
      );
    },
  );

  test("becomes the primary if the platform made the old primary read-only", async () => {
    const { p, a, b, db } = await pair();
    a.facts.refusesWrites = true;
    await p.clock.advance(100);
    promote(b);
    expect((await p.write(db, 1_000)).by).toBe("b");
  });

  test("becomes the primary for a process that never reached it as a replica", async () => {
    const p = new Platform();
    const [a, b] = [p.node("primary", { transactions: 530 }), p.node("replica")];
    b.die();
    const db = await p.open([{ id: "a", connector: a }, { id: "b", connector: b }]);
    a.die();
    promote(b);
    b.revive();
    expect((await p.write(db, 1_000)).by).toBe("b");
  });

  test("gets no writes with onHistoryChange: refuse", async () => {
    const { p, a, b, db } = await pair(() => ({ recovery: { onHistoryChange: "refuse" } }));
    a.die();
    promote(b);
    for (let i = 0; i < 3; i++) await p.write(db);
    expect(writesOn(b)).toBe(0);
    expect(rolesOf(db)).toEqual(["primary", "outdated"]);
  });

  test("gets writes only after a minute if automatic failover is on", async () => {
    const { p, a, b, db } = await pair(() => ({ recovery: { failover: "automatic" } }));
    a.die();
    promote(b);
    await p.write(db);
    expect(writesOn(b)).toBe(0);
    await p.clock.advance(45_000);
    expect((await p.write(db)).by).toBe("b");
  });
});

describe("an old primary that comes back", () => {
  async function returned(options?: Parameters<typeof pair>[0]) {
    const s = await pair(options);
    s.a.die();
    promote(s.b);
    await s.p.write(s.db);
    s.b.facts.transactions = 900;
    await s.p.clock.advance(12_000);
    s.a.revive();
    s.b.die();
    return s;
  }

  test("gets no writes while its successor restarts", async () => {
    const { p, a, b, db } = await returned();
    p.clock.after(8_000, () => b.revive());
    expect((await p.write(db)).by).toBe("b");
    expect(writesOn(a)).toBe(0);
  });

  test("gets no writes however long its successor is down", async () => {
    const { p, a, b, db } = await returned();
    await p.write(db, 1_000);
    await p.clock.advance(3_600_000);
    await p.write(db);
    expect(writesOn(a)).toBe(0);
    b.revive();
    await p.clock.advance(60_000);
    expect((await p.write(db)).by).toBe("b");
  });

  test("becomes the primary by a command, also for a process that starts later", async () => {
    const { p, db, open } = await returned(({ clock }) => ({ store: new StagedStore(clock) }));
    await p.write(db, 1_000);
    await p.clock.runUntil(db.failover("b", "a"));
    expect((await p.write(db, 1_000)).by).toBe("a");
    expect(p.of("history").at(-1)).toMatchObject({ change: "olderTimeline", from: "b" });
    await p.clock.advance(40_000);
    expect((await p.write(await open(), 1_000)).by).toBe("a");
  });
});

describe("the only address leads to another server", () => {
  test.each([
    ["an upgrade", { system: "2" }, {}, "otherSystem", 1],
    ["a restore to an older timeline", { generation: 2 }, {}, "olderTimeline", 2],
    ["a restore on the same timeline", { generation: 3 }, { transactions: 400 }, "lostWrites", 3],
    ["a point-in-time recovery", { generation: 4 }, { transactions: 400 }, "lostWrites", 4],
  ])("writes follow the address after %s", async (_, identity, facts, change, epoch) => {
    const { p, blue, green, address, db } = await single();
    Object.assign(green, identity);
    Object.assign(green.facts, facts);
    blue.die();
    address.to = [green];
    await p.clock.runUntil(db.discover());
    await p.clock.advance(12_000);
    expect((await p.write(db, 100)).by).toBe("main");
    expect(p.of("history")).toMatchObject([{ endpoint: "main", from: "main", change }]);
    expect(db.stats()).toMatchObject({ primary: "main", epoch });
    expect(p.of("returned").map(({ because }) => because).join()).not.toContain("Stop it");
  });

  test.each([[0x5300, ['"main" was last seen at 0/5300']], [0x5100, []]])(
    "a backup of the same timeline is compared with a bookmark at %i",
    async (position, texts) => {
      const p = new Platform();
      const main = p.node("primary", { position: 0x5000 });
      const { server = "" } = main.facts;
      const place = {
        role: "primary",
        system: "1",
        timeline: 1,
        server,
        position: BigInt(position),
      } as const;
      main.place = () => place;
      const db = await p.open([{ id: "main", connector: main }]);
      const session = db.session();
      await p.clock.runUntil(session.query(INSERT).then(() => session.bookmark()));
      Object.assign(main.facts, { server: "restored", position: 0x5100 });
      main.place = () => ({ ...place, server: "restored", position: 0x5100n });
      await p.clock.runUntil(session.checkWrites());
      await p.clock.advance(100);
      expect(p.of("history").map(({ because }) => because))
        .toEqual(texts.map((text) => expect.stringContaining(text)));
    },
  );

  test("writes resume once the address moves, while the old server stays up read-only", async () => {
    const { p, blue, green, address, db } = await single();
    await p.clock.runUntil(Promise.all([1, 2, 3].map(() => db.query("select 1"))));
    green.system = "2";
    blue.facts.refusesWrites = true;
    p.clock.after(3_000, () => address.to = [green]);
    expect((await p.write(db, 4_000)).by).toBe("main");
    blue.statements.length = 0;
    await p.clock.runUntil(Promise.all([1, 2, 3].map(() => db.query("select 1"))));
    expect(blue.statements).toEqual([]);
  });

  test("the shared generation is lowered to that of the new server", async () => {
    const p = new Platform();
    const store = new StagedStore(p.clock);
    const main = Object.assign(p.node("primary"), { generation: 3 });
    await p.write(await p.open([{ id: "main", connector: main }], { store }));
    await p.clock.advance(15_000);
    Object.assign(main, { system: "2", generation: 1 });
    await p.clock.advance(90_000);
    expect(store.cluster.endpoints[0]?.role).toMatchObject({ role: "primary", generation: 1 });
  });

  test("the new server stays foreign with onHistoryChange: refuse", async () => {
    const { p, blue, db } = await single({ recovery: { onHistoryChange: "refuse" } });
    blue.system = "2";
    await p.clock.advance(120_000);
    expect(rolesOf(db)).toEqual(["foreign"]);
  });
});

describe("an upgrade with a replica", () => {
  test.each(["before", "after"])(
    "a replica upgraded %s the primary is foreign until both are upgraded",
    async (when) => {
      const { p, a, b, db } = await pair();
      (when === "before" ? b : a).system = "2";
      await p.clock.advance(12_000);
      expect(rolesOf(db)).toEqual(["primary", "foreign"]);
      a.system = b.system = "2";
      await p.clock.advance(12_000);
      expect(rolesOf(db)).toEqual(["primary", "replica"]);
      expect(p.of("history")).toHaveLength(1);
    },
  );

  test("a replica promoted during the upgrade becomes the primary", async () => {
    const { p, a, b, db } = await pair();
    Object.assign(a, { system: "2", role: "replica" });
    Object.assign(b, { system: "2", role: "primary", generation: 1 });
    await p.clock.runUntil(db.discover());
    expect(rolesOf(db)).toEqual(["replica", "primary"]);
  });

  test("a client with only replicas accepts their new system identifier", async () => {
    const p = new Platform();
    const nodes = [p.node("replica"), p.node("replica")];
    const db = await p.open(nodes.map((connector, i) => ({ id: `r${i}`, connector })));
    for (const node of nodes) node.system = "2";
    await p.clock.advance(12_000);
    expect(rolesOf(db)).toEqual(["replica", "replica"]);
  });
});

test("a promoted server gets no writes while a replica still receives the old primary's WAL", async () => {
  const p = new Platform();
  const [a, b, c] = [p.node("primary"), p.node("replica"), p.node("replica", { receiving: true })];
  const db = await p.open([a, b, c].map((connector, i) => ({ id: "abc".charAt(i), connector })));
  b.facts.transactions = 400;
  promote(b);
  a.die();
  for (let i = 0; i < 3; i++) await p.write(db);
  expect(writesOn(b)).toBe(0);
});
