/** Which server is passed over, and how errors and events say why. */

import { expect, test } from "vitest";
import { RetryStrategy } from "../../../mod.ts";
import { hedged, READ } from "../../support/stage/hedge.ts";
import { caught, errorOf, stage } from "../../support/stage/mod.ts";

test("an error gives the reason for each endpoint that is avoided, and none for the others", async () => {
  const s = stage();
  s.db.isolate("b");
  const error = await errorOf(
    s,
    s.db.query(READ, [], { readPreference: { mode: "secondary", tags: [{ zone: "none" }] } }),
  );
  expect(error.message).toContain("a (primary), b (replica, isolated), c (replica)");
});

test("a call whose endpoint is isolated during its login is told so", async () => {
  const s = stage({ execution: { retry: RetryStrategy.none() } });
  s.a.latencyMs = 20;
  const failing = caught(s.db.query(READ));
  await s.clock.advance(5);
  s.db.isolate("a");
  expect((await s.clock.runUntil(failing)).message).toContain('"a" (isolated) can no longer serve');
});

test.each(
  [
    ["slow", { afterMs: 20 }, []],
    ["overdue", false, []],
    ["isolated", false, ["b"]],
  ] as const,
)("the event hedge says that the first endpoint was %s", async (because, hedge, isolated) => {
  const s = await hedged({ hedge });
  s.b.latencyMs = 5_000;
  const reading = s.db.query(READ);
  await s.clock.advance(5);
  for (const id of isolated) s.db.isolate(id);
  expect((await s.clock.runUntil(reading)).servedBy).toBe("c");
  expect(s.events.find(({ type }) => type === "hedge")).toMatchObject({ phase: "sent", because });
});

test("the copy of a read goes to the primary before a suspect replica", async () => {
  const s = await hedged({
    hedge: false,
    readPreference: "secondaryPreferred",
    probe: { intervalMs: 10_000, timeoutMs: 5_000 },
  });
  s.b.condition = "silent";
  expect((await s.clock.runUntil(s.db.query(READ))).servedBy).toBe("c");
  s.c.condition = "silent";
  expect(await s.clock.runUntil(s.db.query(READ))).toMatchObject({ servedBy: "a", attempts: 2 });
});
