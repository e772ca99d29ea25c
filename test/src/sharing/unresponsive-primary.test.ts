/** A primary that hangs: who looks for all hears of it while the isolate's own look still waits. */

import { expect, it } from "vitest";
import { sharedStage } from "../../support/stage/shared.ts";

it("an isolate reports an unresponsive primary long before marking it as down", async () => {
  const stage = sharedStage({ persistentIO: false });
  stage.store.probes = true;
  const kept: Promise<unknown>[] = [];
  const db = stage.isolate({ readPreference: "primary" });
  const session = db.session({ waitUntil: (work) => void kept.push(work) });
  for (let i = 0; i < 20; i++) await stage.clock.runUntil(session.query("select 1"));
  await stage.clock.advance(1_000);
  stage.a.condition = "silent";
  const frozenAt = stage.clock.now();
  const call = session.query("select 1", [], { timeoutMs: 3_000 }).catch(() => {});
  const saidOfIt = () => stage.store.reports.at(-1)?.endpoints.find(({ id }) => id === "a");
  while (saidOfIt()?.silent !== true && stage.clock.now() < frozenAt + 5_000) {
    await stage.clock.advance(10);
  }
  expect(stage.clock.now() - frozenAt).toBeLessThan(500);
  expect(saidOfIt()).toMatchObject({ saw: "up", silent: true });
  await stage.clock.runUntil(call);
  stage.a.revive();
  await stage.clock.advance(20_000);
  await stage.clock.runUntil(session.query("select 1"));
  await stage.clock.advance(1_000);
  expect(saidOfIt()?.silent).toBeUndefined();
});
