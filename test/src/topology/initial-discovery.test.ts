/** A client that starts beside two primaries: its first calls wait until it is decided which one is right. */

import { describe, expect, test } from "vitest";
import { toHosts } from "../../../adapters/shared/postgres/connecting/several-hosts.ts";
import type { EndpointOptions } from "../../../src/options/types.ts";
import { INSERT, type Node, Platform, promote, rolesOf, writesOn } from "./platform.ts";

/** `a` is of timeline 1 and `b` of timeline 2. `c` follows the one that is right. */
function twoPrimaries(right: "a" | "b", latencies: readonly number[]) {
  const p = new Platform();
  const facts = (id: string) => id === right ? { followers: 1, transactions: 530 } : {};
  const [a, b] = [p.node("primary", facts("a")), p.node("primary", facts("b"))];
  promote(b);
  const c = p.node("replica", { receiving: true });
  const nodes = [a, b, c];
  for (const [i, node] of nodes.entries()) node.latencyMs = latencies[i] ?? 0;
  return { p, a, b, nodes };
}

function separate(nodes: readonly Node[]): EndpointOptions[] {
  return nodes.map((connector, i) => ({ id: "abc".charAt(i), connector }));
}

function oneUrl(nodes: readonly Node[]): EndpointOptions[] {
  const connect = toHosts(
    nodes.map((one, i) => ["abc".charAt(i), one.connect.bind(one)] as const),
    undefined,
  );
  return [{ id: "main", connector: { ...new Platform().address(...nodes), connect } }];
}

const ORDERS = [[2, 9, 20], [2, 20, 9], [9, 2, 20], [20, 2, 9], [9, 20, 2], [20, 9, 2]];

describe.each([["one endpoint per server", separate], ["one URL", oneUrl]])(
  "with %s",
  (_, endpoints) => {
    describe.each([["an old primary", "b"], ["a restored backup", "a"]] as const)(
      "%s gets no write, and no loss is reported",
      (_, right) => {
        test.each(ORDERS)("with responses after %i, %i and %i ms", async (...latencies) => {
          const { p, a, b, nodes } = twoPrimaries(right, latencies);
          const db = p.create(endpoints(nodes));
          const calls = [];
          for (let i = 0; i < 30; i++) {
            calls.push(db.query(INSERT));
            await p.clock.advance(3);
          }
          await p.clock.runUntil(Promise.all(calls));
          expect([a, b].map(writesOn)).toEqual(right === "a" ? [30, 0] : [0, 30]);
          expect(p.of("history")).toEqual([]);
        });
      },
    );

    test.each([0, 1])(
      "a frozen replica at index %i delays the first write by at most about 450 ms",
      async (place) => {
        const p = new Platform();
        const frozen = Object.assign(p.node("replica"), { condition: "silent" });
        const db = p.create(endpoints([p.node("primary")].toSpliced(place, 0, frozen)));
        expect((await p.write(db)).ms).toBeLessThan(470);
      },
    );
  },
);

test("a restored backup that responds first but gets no write causes no history event", async () => {
  const { p, nodes } = twoPrimaries("a", [300, 1, 1]);
  const db = await p.open(separate(nodes));
  await p.clock.advance(3_000);
  expect(rolesOf(db)).toEqual(["primary", "outdated", "replica"]);
  expect(p.of("history")).toEqual([]);
});

test.each(ORDERS)(
  "a write accepted by an old primary beside a silent rival is reported as lost (%i, %i and %i ms)",
  async (...latencies) => {
    const { p, a, nodes } = twoPrimaries("b", latencies.map((ms, i) => i === 1 ? 600 + ms : ms));
    const db = p.create(
      separate(nodes).map((one, i) => ({ ...one, role: i ? "replica" : "primary" })),
    );
    // A write at time 0 counts as none.
    await p.clock.advance(1);
    await p.write(db);
    await p.clock.advance(30_000);
    expect(writesOn(a)).toBe(1);
    expect(p.of("history")).toMatchObject([{ endpoint: "b", from: "a", change: "lostWrites" }]);
  },
);

test("the advice on a second primary needs no privilege, and the alert ends with one server left", async () => {
  const { p, a, b, nodes } = twoPrimaries("a", []);
  const db = await p.open(oneUrl(nodes), { recovery: { onHistoryChange: "refuse" } });
  await p.clock.advance(11_000);
  expect(p.of("returned")[0]?.because).toMatch(
    /point the replicas at it and stop "main \[host a\]"$/,
  );
  a.die();
  await p.write(db);
  await p.clock.advance(60_000);
  const alerts = p.of("alert").filter(({ rule }) => rule === "secondPrimary");
  expect([writesOn(b), ...alerts.map(({ phase }) => phase)]).toEqual([0, "firing", "resolved"]);
});
