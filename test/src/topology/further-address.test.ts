/** Endpoints that reach a writable server and are not the primary: readers, balancers, logical subscribers. */

import { describe, expect, test } from "vitest";
import type { Holdfast } from "../../../src/holdfast.ts";
import { undecidedBy } from "../../../src/topology/rules/primary-claims.ts";
import { isOnlyReplica, type Topology } from "../../../src/model/topology.ts";
import { ids, member } from "../model/member.ts";
import { Platform, promote, rolesOf, writesOn } from "./platform.ts";
import { after, cluster, primary, replica, roles } from "./rules/words.ts";

const ROLES = ["readOnly", "replica", undefined] as const;

function declared(role: (typeof ROLES)[number] | "primary" | "writeOnly") {
  return role === undefined ? {} : { role };
}

async function readers(p: Platform, db: Holdfast, readPreference: "primary" | "secondary") {
  const reads = Array.from({ length: 8 }, () => db.query("select 1", [], { readPreference }));
  return [...new Set((await p.clock.runUntil(Promise.all(reads))).map((one) => one.servedBy))];
}

test.each(ROLES)(
  "a reader address (%s) ends up as a replica even if it reaches the new primary first",
  async (role) => {
    const p = new Platform();
    const [a, b, c] = [p.node("primary"), p.node("replica"), p.node("replica")];
    const [writer, reader] = [p.address(a), p.address(b)];
    const db = await p.open([
      { id: "writer", role: "primary", connector: writer },
      { id: "reader", ...declared(role), connector: reader },
    ]);
    a.die();
    promote(b);
    await p.clock.advance(12_000);
    if (role === "readOnly") expect(rolesOf(db)).toEqual(["primary", "replica"]);
    writer.to = [b];
    await p.clock.advance(12_000);
    expect(rolesOf(db)).toEqual(["primary", "replica"]);
    reader.to = [c];
    expect(await readers(p, db, "primary")).toEqual(["writer"]);
    expect(await readers(p, db, "secondary")).toEqual(["reader"]);
    expect(p.of("returned")).toEqual([]);
  },
);

test.each(ROLES)(
  "a load balancer (%s) in front of the primary and a replica keeps its role",
  async (role) => {
    const p = new Platform();
    const [a, b] = [p.node("primary"), p.node("replica")];
    const db = await p.open([
      { id: "reader", ...declared(role), connector: p.address(a, b) },
      { id: "writer", connector: p.address(a) },
    ], { pool: { maxLifetimeMs: 5_000 } });
    for (let round = 0; round < 30; round++) {
      // By then it has shown both of its servers.
      if (round === 5) p.events.length = 0;
      await readers(p, db, "secondary").catch(() => {});
      await p.clock.advance(4_000);
    }
    expect([...p.of("role"), ...p.of("returned"), ...p.of("alert")]).toEqual([]);
    expect(p.of("connection").filter(({ because }) => because === "role changed")).toEqual([]);
    expect(await readers(p, db, "primary")).toEqual(["writer"]);
    expect(await readers(p, db, "secondary")).toEqual(["reader"]);
  },
);

test("a readOnly address serves primary reads if the other address is writeOnly", async () => {
  const p = new Platform();
  const a = p.node("primary");
  const db = await p.open([
    { id: "in", role: "writeOnly", connector: p.address(a) },
    { id: "out", role: "readOnly", connector: p.address(a) },
  ]);
  expect(await readers(p, db, "primary")).toEqual(["out"]);
});

test("a second address of the primary takes over when the first stops responding", async () => {
  const p = new Platform();
  const [one, other] = [p.node("primary", { server: "x" }), p.node("primary", { server: "x" })];
  const db = await p.open([{ id: "one", connector: one }, { id: "other", connector: other }]);
  one.die();
  expect((await p.write(db, 3_000)).by).toBe("other");
  expect([...p.of("history"), ...p.of("returned")]).toEqual([]);
});

describe.each(["primary", undefined] as const)(
  "a logical subscriber beside a publisher (%s)",
  (role) => {
    async function subscribed(isDownAtStart: boolean, generation = 1) {
      const p = new Platform();
      const pub = p.node("primary");
      const sub = Object.assign(p.node("primary"), { system: "2", generation });
      pub.latencyMs = 300;
      if (isDownAtStart) pub.die();
      const db = await p.open([
        { id: "sub", role: "replica", connector: sub },
        { id: "pub", ...declared(role), connector: pub },
      ]);
      return { p, pub, sub, db };
    }

    test.each([1, 5])(
      "gets no write when it responds first, on timeline %d",
      async (generation) => {
        const { p, db } = await subscribed(false, generation);
        expect(p.of("role").filter(({ to }) => to === "primary")).not.toContainEqual(
          expect.objectContaining({ endpoint: "sub" }),
        );
        expect((await p.write(db)).by).toBe("pub");
      },
    );

    test.each([true, false])(
      "gets no write while the publisher is down (down from the start: %o)",
      async (early) => {
        const { p, pub, sub, db } = await subscribed(early);
        pub.die();
        for (let i = 0; i < 3; i++) await p.write(db);
        expect(writesOn(sub)).toBe(0);
        pub.revive();
        await p.clock.advance(30_000);
        expect((await p.write(db)).by).toBe("pub");
      },
    );
  },
);

test("a process that starts late writes to a declared replica that was promoted", async () => {
  const p = new Platform();
  const [a, b] = [p.node("primary"), p.node("replica")];
  a.die();
  promote(b);
  const db = await p.open([
    { id: "a", role: "primary", connector: a },
    { id: "b", role: "replica", connector: b },
  ]);
  expect((await p.write(db, 500)).by).toBe("b");
});

test("one round of health checks finds the primary, even if a replica reports no timeline first", () => {
  const heard = after(
    cluster("b", "c"),
    [0, "b", replica(undefined, 500)],
    [0.001, "c", primary(1, 500, { followers: 1 })],
  );
  expect(undecidedBy(heard, "c")).toEqual([]);
  expect(roles(heard)).toEqual({ b: "replica", c: "primary" });
});

test("a reader address that reaches the primary is not treated as replica-only", () => {
  const start = {
    epoch: 0,
    members: [member("a", { role: "primary" }), member("r", { access: "readOnly" })],
  };
  const onlyReplicas = ({ members }: Topology) => ids(members.filter(isOnlyReplica));
  const fallenBack = after(start, [0, "a", primary(1, 500)], [0, "r", primary(1, 500)]);
  expect(onlyReplicas(fallenBack)).toEqual([]);
  expect(onlyReplicas(after(fallenBack, [10, "r", replica(1, 500)]))).toEqual(["r"]);
});
