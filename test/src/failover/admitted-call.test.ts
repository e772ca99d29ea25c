import { expect, test } from "vitest";
import { stage } from "../../support/stage/mod.ts";

test("a write that waits for a first primary takes the connection of the probe that finds it", async () => {
  const undeclared: object = { role: undefined };
  const s = stage({ buffer: { windowMs: 5_000 }, declared: { a: undeclared } });
  s.a.die();
  s.clock.after(1_000, () => s.a.revive());
  await s.clock.runUntil(s.db.query("insert into t values (1)"));
  await s.clock.advance(100);
  const changes = s.events.filter((event) => event.type === "connection" && event.endpoint === "a");
  expect(changes).toMatchObject([{ change: "opened", because: "a probe left it" }]);
});
