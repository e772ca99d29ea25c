/** The next primary dies as well. */

import { expect, test } from "vitest";
import { failoverStage, Server } from "../../support/stage/failover.ts";
import { INSERT } from "../../support/stage/replicated.ts";
import { server, told } from "../../support/stage/mod.ts";

test("a second failover succeeds while the first primary is still down", async () => {
  const s = await failoverStage();
  await s.join("d");
  s.a.die();
  await s.clock.advance(5_000);
  expect(s.db.stats().primary).toBe("b");
  s.b.die();
  await s.clock.advance(1_000);
  expect(s.db.stats().primary).toBe("c");
  expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("c");
});

test("a new primary that dies right after its promotion is replaced too", async () => {
  const s = await failoverStage();
  await s.join("d");
  s.db.on("role", ({ endpoint, to }) => {
    if (endpoint === "b" && to === "primary") s.b.die();
  });
  s.a.die();
  await s.clock.advance(3_000);
  expect(s.db.stats().primary).toBe("c");
});

test("the last replica is not promoted, and the event names the servers to restore", async () => {
  const s = await failoverStage();
  s.a.die();
  await s.clock.advance(5_000);
  s.b.die();
  await s.clock.advance(5_000);
  const { c } = s.servers;
  expect([c.upstream, c.names]).toEqual(["b:5432", ["c"]]);
  expect(told(s, "failover").at(-1)).toContain("bring a or b back");
  s.b.revive();
  await s.clock.advance(10_000);
  expect((await s.clock.runUntil(s.db.query(INSERT))).servedBy).toBe("b");
});

test("after an external failover, the old primary's standby list cannot justify a promotion", async () => {
  const s = await failoverStage({ probe: { intervalMs: 10_000 } });
  const { a, b, c } = s.servers;
  const d = new Server("d", server(s.clock, "replica"), [a, b, c]);
  d.upstream = a.at;
  s.db.addEndpoint({ id: "d", role: "replica", connector: d.connector });
  await s.clock.advance(500);
  expect(a.names).toEqual(["b", "c"]);
  // Another process makes b the primary; all that answer it confirm its commits.
  s.a.die();
  Object.assign(b.connector, { role: "primary", generation: 2 });
  Object.assign(b, { timeline: 2, upstream: "", synchronous: 1, names: ["c", "d"] });
  for (const one of [c, d]) Object.assign(one, { upstream: b.at, timeline: 2 });
  await s.clock.advance(4_000);
  expect(s.db.stats().primary).toBe("b");
  // The last commit was confirmed by d alone.
  Object.assign(b.connector, { position: 200n });
  Object.assign(d.connector, { position: 200n });
  Object.assign(c.connector, { position: 150n });
  s.b.die();
  d.connector.die();
  await s.clock.advance(8_000);
  expect(c.connector.role).toBe("replica");
});
