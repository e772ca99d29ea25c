import { expect, test } from "vitest";
import { stage } from "../../support/stage/mod.ts";

test("close() lets a running health check finish", async () => {
  const s = stage({ probe: { intervalMs: 10_000 } });
  s.b.latencyMs = 10;
  await s.clock.runUntil(s.db.query("select 1"));
  await s.clock.runUntil(s.db.close());
  expect(s.events).toContainEqual(
    expect.objectContaining({ type: "probe", endpoint: "b", ok: true }),
  );
});

test("close() does not wait long for the health check of a frozen server", async () => {
  const s = stage({ probe: { intervalMs: 10_000 } });
  s.b.condition = "silent";
  await s.clock.runUntil(s.db.query("select 1"));
  await s.clock.runUntil(s.db.close(), 150);
  expect(s.b.open).toBe(0);
});
