/** The first read of a client that does not know the roles yet. */

import { expect, test } from "vitest";
import type { EndpointOptions } from "../../../src/options/types.ts";
import { type Node, Platform, promote } from "./platform.ts";

function undeclared(nodes: Record<string, Node>): EndpointOptions[] {
  return Object.entries(nodes).map(([id, connector]) => ({ id, connector }));
}

test.each([[2, 9, 20], [2, 20, 9], [9, 2, 20], [20, 2, 9], [9, 20, 2], [20, 9, 2]])(
  "it goes to the new primary if the old one answers in %i ms, the new one in %i and the replica in %i",
  async (oldMs, newMs, replicaMs) => {
    const p = new Platform();
    const a = p.node("primary");
    const b = p.node("primary", { followers: 1, transactions: 530 });
    const c = p.node("replica", { receiving: true });
    promote(b);
    [a.latencyMs, b.latencyMs, c.latencyMs] = [oldMs, newMs, replicaMs];
    const db = p.create(undeclared({ a, b, c }));
    expect((await p.clock.runUntil(db.query("select 1"))).servedBy).toBe("b");
    expect(a.statements).toEqual([]);
  },
);

test("it is sent as soon as the last endpoint has told its role", async () => {
  const p = new Platform();
  const [a, b] = [p.node("primary"), p.node("replica")];
  b.latencyMs = 5;
  const db = p.create(undeclared({ a, b }));
  expect((await p.clock.runUntil(db.query("select 1"))).elapsedMs).toBeLessThan(30);
});

test.each([["replica", 470], ["readOnly", 30]] as const)(
  "a silent endpoint with the role %s delays it by less than %i ms",
  async (role, ms) => {
    const p = new Platform();
    const [a, b] = [p.node("primary"), p.node("replica")];
    b.condition = "silent";
    const db = p.create([{ id: "a", connector: a }, { id: "b", connector: b, role }]);
    expect((await p.clock.runUntil(db.query("select 1"))).elapsedMs).toBeLessThan(ms);
  },
);
