/** Nothing is done to a server that is in somebody else's hands. */

import { expect, test } from "vitest";
import { failoverStage } from "../../support/stage/failover.ts";

/** Looks have left a line to each replica. */
const LEFT = { idleTimeoutMs: 60_000 };

test("a replica is not repointed while another process holds its lock", async () => {
  const s = await failoverStage({ pool: LEFT });
  const stranger = await s.clock.runUntil(s.c.connect());
  const { b, c } = s.servers;
  let isTold = false;
  s.db.on("failover", ({ step }) => {
    if (isTold || step !== "lock b, c") return;
    isTold = true;
    // Who holds the locks has just promoted one of them.
    for (const server of [b, c]) server.lockFor(stranger);
    Object.assign(b, { upstream: "", timeline: 2 });
    Object.assign(s.b, { role: "primary", generation: 2 });
    c.upstream = "b:5432";
    Object.defineProperty(c, "receives", { get: () => false });
  });
  s.a.die();
  await s.clock.advance(400);
  expect(s.db.stats().primary).toBe("b");
  expect(c.asked.filter((what) => what.startsWith("follow"))).toEqual([]);
});

test("a replica is locked again before fencing if the connection with the lock is lost", async () => {
  const s = await failoverStage({ pool: LEFT });
  let cuts = 0;
  s.db.on("failover", ({ step }) => {
    if (step?.startsWith("cut b, c off") === true && cuts++ === 0) s.c.cut();
  });
  s.a.die();
  await s.clock.advance(400);
  const { asked } = s.servers.c;
  expect(asked.slice(asked.lastIndexOf("lock")).includes("fence")).toBe(true);
  expect(asked.filter((what) => what === "lock").length).toBeGreaterThan(1);
});
