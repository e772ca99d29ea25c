/** The event `buffer` reports a primary only when one has answered. */

import { describe, expect, test } from "vitest";
import { caught, type Stage, stage } from "../../support/stage/mod.ts";
import { sharedStage } from "../../support/stage/shared.ts";

const INSERT = "insert into t values (1)";

const pausesOf = ({ events }: Pick<Stage, "events">) =>
  events.filter(({ type }) => type === "buffer");

describe.each([
  ["a process", { background: true }],
  ["a Worker", { persistentIO: false }],
])("in %s, while the store has the primary's circuit open", (_, allows) => {
  test("a write waits in one pause, which ends when the primary is back", async () => {
    const s = sharedStage(allows);
    const others = [1, 2, 3].map(() => s.isolate({ observer() {} }));
    for (const db of others) await s.clock.runUntil(db.query(INSERT));
    s.a.die();
    await s.clock.runUntil(
      Promise.all(others.map((db) => caught(db.query(INSERT, [], { timeoutMs: 8_000 })))),
    );
    await s.clock.runUntil(Promise.all(others.map((db) => db.close())));
    const write = s.isolate().query(INSERT);
    await s.clock.advance(22_000);
    expect(pausesOf(s)).toMatchObject([{ phase: "begun" }]);
    s.a.revive();
    await s.clock.runUntil(write);
    expect(pausesOf(s)).toMatchObject([{ phase: "begun" }, { found: true, admitted: 1 }]);
  });
});

test("a pause that ends because no primary is expected any more has found none", async () => {
  const s = stage();
  await s.clock.runUntil(s.db.query(INSERT));
  s.a.die();
  const write = caught(s.db.query(INSERT));
  await s.clock.advance(2_000);
  s.db.isolate("a");
  await s.clock.runUntil(write);
  expect(pausesOf(s)).toMatchObject([{ phase: "begun" }, { found: false }]);
});
