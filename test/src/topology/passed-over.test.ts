/** A server that was passed over, and lacks writes, gets the role only for one of four causes. */

import { describe, expect, test } from "vitest";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import { StagedStore } from "../../support/stage/shared.ts";
import { fleet } from "../sharing/fleet.ts";
import { INSERT, Platform, writesOn } from "./platform.ts";

const HOUR_MS = 3_600_000;

describe.each([true, false])("a promoted copy, store: %s", (hasStore) => {
  /** `b` is promoted while `a` goes on running, and the client sees that. */
  async function withCopy(count?: number, options: Partial<HoldfastOptions> = {}) {
    const f = fleet(count);
    const create = () => hasStore ? f.create(options) : f.p.create(f.endpoints(), options);
    const warm = create();
    await f.p.clock.runUntil(warm.discover());
    await f.traffic(3, warm);
    f.b.promote();
    await f.p.clock.runUntil(warm.discover());
    await f.p.clock.advance(100);
    return { ...f, create, warm, clients: () => hasStore ? [warm, create()] : [warm] };
  }

  test.each(["manual", "automatic"] as const)(
    "gets no write in an hour without the primary, with %s failover",
    async (failover) => {
      const { p, a, b, warm, traffic, clients } = await withCopy(2, { recovery: { failover } });
      await traffic(12, warm);
      a.stop();
      await traffic(120, warm);
      await p.clock.advance(HOUR_MS);
      for (const db of clients()) await p.write(db);
      expect(writesOn(b.node)).toBe(0);
      a.resume();
      await p.clock.advance(60_000);
      for (const db of clients()) expect((await p.write(db)).by).toBe("a");
    },
  );

  test("gets no write after the client's one write, which no report has shown", async () => {
    const { p, a, b, warm } = await withCopy();
    await p.write(warm);
    a.crash();
    await p.write(warm);
    expect(writesOn(b.node)).toBe(0);
  });

  test("gets no write after another application's, although it has more transactions", async () => {
    const { p, a, b, warm } = await withCopy();
    a.write(1);
    b.write(300);
    await p.clock.advance(12_000);
    a.stop();
    await p.write(warm);
    expect(writesOn(b.node)).toBe(0);
  });

  test("gets no write from a client whose last report of the primary is old", async () => {
    const { p, a, b, warm } = await withCopy(2, { probe: { intervalMs: 0 } });
    await p.clock.advance(HOUR_MS);
    a.write(1);
    a.stop();
    await p.write(warm);
    expect(writesOn(b.node)).toBe(0);
  });

  test("takes over if the primary is stopped without another write", async () => {
    const { p, a, clients } = await withCopy();
    await p.clock.advance(12_000);
    a.stop();
    for (const db of clients()) expect((await p.write(db)).by).toBe("b");
  });

  test("then keeps its writes when the old primary returns with its replica", async () => {
    const { p, a, warm } = await withCopy(3);
    a.stop();
    await p.write(warm);
    expect((await p.write(warm)).by).toBe("b");
    const before = writesOn(a.node);
    a.resume();
    await p.clock.advance(20_000);
    await p.write(warm);
    expect(writesOn(a.node)).toBe(before);
  });

  const CAUSES = {
    "a command": (warm: Holdfast) => warm.failover("a", "b"),
    "the removal of the primary": (warm: Holdfast) => warm.removeEndpoint("a"),
  };
  test.each(Object.entries(CAUSES))("takes over after %s", async (_, cause) => {
    const { p, a, warm, traffic } = await withCopy();
    await traffic(12, warm);
    a.stop();
    await p.write(warm);
    await p.clock.runUntil<unknown>(cause(warm));
    expect((await p.write(warm)).by).toBe("b");
  });

  test("takes over when the replica follows it", async () => {
    const { p, b, warm, servers, clients, traffic } = await withCopy(3);
    const [a, , c] = servers;
    c!.stop();
    await traffic(12, warm);
    a.stop();
    await p.write(warm);
    expect(writesOn(b.node)).toBe(0);
    b.lead();
    c!.resume();
    await p.clock.advance(60_000);
    for (const db of clients()) expect((await p.write(db)).by).toBe("b");
  });

  test("does not keep the platform's next primary from taking over", async () => {
    const { p, a, servers, warm, clients, traffic } = await withCopy(3);
    await traffic(12, warm);
    a.crash();
    await expect(p.clock.runUntil(warm.query("select 1"))).rejects.toThrow(
      /stop b and promote the replica c.*failover c --from a.*failover b --from a/,
    );
    servers[2]!.promote();
    for (const db of clients()) expect((await p.write(db)).by).toBe("c");
  });
});

test("an idle client learns from the store that a copy lacks another client's write", async () => {
  const { p, a, b, create, traffic } = fleet();
  const [idle, busy] = [create(), create()];
  await traffic(3, idle, busy);
  b.promote();
  await p.clock.runUntil(Promise.all([idle.discover(), busy.discover()]));
  await p.clock.advance(2_000);
  expect((await p.write(busy)).by).toBe("a");
  a.crash();
  await traffic(60, idle, busy);
  expect(writesOn(b.node)).toBe(0);
});

test("an old primary that the client has never met gets no write while its successor is away", async () => {
  const { p, a, b, endpoints } = fleet();
  a.crash();
  b.promote();
  const db = p.create(endpoints());
  expect((await p.write(db)).by).toBe("b");
  b.stop();
  await p.clock.advance(5_000);
  a.resume();
  await p.write(db);
  await p.write(db);
  expect(writesOn(a.node)).toBe(0);
});

describe.each([true, false])("another cluster, store: %s", (hasStore) => {
  function stage() {
    const p = new Platform();
    const [blue, green] = [p.node("primary"), Object.assign(p.node("primary"), { system: "2" })];
    const endpoints = [{ id: "blue", connector: blue }, { id: "green", connector: green }];
    const options = hasStore ? { store: new StagedStore(p.clock) } : {};
    const create = (list = endpoints) => p.create(list, options);
    return { p, blue, green, endpoints, create, warm: create() };
  }

  async function withoutBlue() {
    const s = stage();
    expect((await s.p.write(s.warm)).by).toBe("blue");
    await s.p.clock.advance(2_000);
    s.blue.die();
    await s.p.write(s.warm);
    return { ...s, clients: () => hasStore ? [s.warm, s.create()] : [s.warm] };
  }

  test("gets no call in an hour without the primary", async () => {
    const { p, blue, green, clients } = await withoutBlue();
    await p.clock.advance(HOUR_MS);
    for (const db of clients()) {
      await expect(p.clock.runUntil(db.query("select 1"))).rejects.toThrow(
        "`npx holdfast failover green --from blue`",
      );
    }
    expect(green.statements).not.toContain(INSERT);
    blue.revive();
    await p.clock.advance(60_000);
    for (const db of clients()) expect((await p.write(db)).by).toBe("blue");
  });

  test("takes over by a command, which holds when the primary returns", async () => {
    const { p, blue, warm, create, clients } = await withoutBlue();
    await p.clock.runUntil((hasStore ? create() : warm).failover("blue", "green"));
    for (const db of clients()) expect((await p.write(db)).by).toBe("green");
    blue.revive();
    await p.clock.advance(60_000);
    for (const db of clients()) expect((await p.write(db)).by).toBe("green");
  });

  test("takes over for a client that no longer lists the primary", async () => {
    const { p, create, endpoints } = await withoutBlue();
    expect((await p.write(create(endpoints.slice(1)))).by).toBe("green");
  });

  test.each([["SELECT", "select 1"], ["INSERT", INSERT]])(
    "that appears only in an outage takes over, and gives the role back unless it was written to (%s)",
    async (command, text) => {
      const { p, blue, green, warm } = stage();
      green.die();
      await p.write(warm);
      blue.die();
      await p.clock.advance(20_000);
      green.revive();
      await p.clock.advance(60_000);
      expect((await p.clock.runUntil(warm.query(text))).servedBy).toBe("green");
      blue.revive();
      await p.clock.advance(60_000);
      // With a store, other clients may have written.
      expect((await p.write(warm)).by).toBe(command === "SELECT" && !hasStore ? "blue" : "green");
    },
  );
});
