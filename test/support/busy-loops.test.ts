import { expect, test } from "vitest";
import { refuseBusyLoops } from "./busy-loops.ts";
import { errorOf, soloStage, stage } from "./stage/mod.ts";
import { placed } from "./stage/positions.ts";
import { INSERT } from "./stage/waiting.ts";

test("a session's read does not busy-poll lagging replicas while the primary is down", async () => {
  const s = placed({ readPreference: "secondaryPreferred" });
  const writer = s.db.session();
  await s.clock.runUntil(writer.query(INSERT));
  const bookmark = await s.clock.runUntil(writer.bookmark());
  s.a.die();
  const read = s.db.session({ bookmark }).query("select 1", [], { timeoutMs: 2_000 });
  expect(await errorOf(s, read)).toHaveProperty("code");
  expect(refuseBusyLoops).not.toThrow();
});

test("the busy-loop guard detects back-to-back health checks", async () => {
  const { db, clock } = stage();
  await clock.runUntil(db.query("select 1"));
  for (let round = 0; round < 210; round++) await clock.runUntil(db.discover());
  expect(refuseBusyLoops).toThrow("probes of one endpoint");
});

test("the busy-loop guard detects and stops a loop in which no time passes", async () => {
  const { a, clock } = soloStage();
  a.latencyMs = 0;
  const connection = await a.connect();
  void (async () => {
    for (;;) await connection.inspect();
  })();
  await clock.advance(0);
  expect(refuseBusyLoops).toThrow("questions to one scripted server");
});
