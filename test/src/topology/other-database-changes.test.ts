/** Which database of a cluster is the right one while servers and databases change. */

import { describe, expect, test } from "vitest";
import { Platform, promote, rolesOf, writesOn } from "./platform.ts";

const SHOP = { id: "16384", name: "shop" };
const STAGING = { id: "16385", name: "staging" };

/** `b` leads to the wrong database. */
async function three() {
  const p = new Platform();
  const a = p.node("primary", { database: SHOP });
  const b = p.node("replica", { database: STAGING });
  const c = p.node("replica", { database: SHOP });
  const db = await p.open(
    Object.entries({ a, b, c }).map(([id, connector]) => ({ id, connector })),
  );
  return { p, a, b, c, db, discover: () => p.clock.runUntil(db.discover()) };
}

describe("an endpoint of another database", () => {
  test("gets no writes as the only primary, even after the old primary's endpoint is removed", async () => {
    const { p, a, b, db } = await three();
    a.die();
    promote(b);
    for (let i = 0; i < 4; i++) await p.write(db);
    await p.clock.runUntil(db.removeEndpoint("a"));
    for (let i = 0; i < 4; i++) await p.write(db);
    expect(writesOn(b)).toBe(0);
    await p.clock.runUntil(db.removeEndpoint("c"));
    expect((await p.write(db)).by).toBe("b");
  });

  test("gets no writes after a switchover to its server", async () => {
    const { p, a, b, db, discover } = await three();
    a.facts.refusesWrites = true;
    promote(b);
    b.facts.followers = 1;
    await discover();
    for (let i = 0; i < 3; i++) await p.write(db);
    expect(writesOn(b)).toBe(0);
  });

  test("does not hinder a failover to another replica", async () => {
    const { p, a, c, db } = await three();
    a.die();
    promote(c);
    expect((await p.write(db, 1_000)).by).toBe("c");
    expect(rolesOf(db)).toEqual(["outdated", "foreign", "primary"]);
  });

  test("is a replica once the primary's address leads to its database", async () => {
    const { a, db, discover } = await three();
    a.facts.database = STAGING;
    await discover();
    expect(rolesOf(db)).toEqual(["primary", "replica", "foreign"]);
  });

  test.each([["another cluster", "2"], ["a restored copy", "1"]])(
    "gets the writes by a cutover to %s",
    async (_, system) => {
      const p = new Platform();
      const blue = p.node("primary", { database: SHOP });
      const green = Object.assign(p.node("primary", { database: STAGING }), { system });
      const db = await p.open([{ id: "blue", connector: blue }, { id: "green", connector: green }]);
      expect((await p.write(db)).by).toBe("blue");
      Object.assign(blue.facts, { refusesWrites: true, readOnlyMs: 0 });
      expect((await p.write(db)).by).toBe("green");
    },
  );
});

test.each([["renamed", { name: "store" }], ["created again", { id: "20000" }]])(
  "a replica keeps its role before it has replayed that the database was %s",
  async (_, change) => {
    const { p, a, db, discover } = await three();
    a.facts.database = { ...SHOP, ...change };
    await discover();
    expect(rolesOf(db)).toEqual(["primary", "foreign", "replica"]);
    expect(p.of("history")).toEqual([]);
  },
);
