/** What needs the primary's position waits as a call does: in the pool's queue, and for the next primary. */

import { describe, expect, test } from "vitest";
import { errorOf } from "../../support/stage/mod.ts";
import { placed } from "../../support/stage/positions.ts";

const INSERT = "insert into t values (1)";

type Placed = ReturnType<typeof placed>;

/** A session has written, and the primary died before it was asked for its position. */
async function orphaned(s: Placed, options = {}) {
  await s.clock.runUntil(s.db.discover());
  const session = s.db.session(options);
  await s.clock.runUntil(session.query(INSERT));
  s.a.die();
  return session;
}

function promote(s: Placed): void {
  Object.assign(s.b, { role: "primary", generation: 2 });
  s.stream.timeline = 2;
}

describe("while there is no primary", () => {
  test("bookmark() and checkWrites() wait for the next primary", async () => {
    const s = placed({ readPreference: "primary" });
    const session = await orphaned(s);
    const both = Promise.allSettled([session.bookmark(), session.checkWrites()]);
    await s.clock.advance(8_000);
    promote(s);
    expect(await s.clock.runUntil(both)).toMatchObject([
      { value: expect.stringMatching(/^hf1\.\w+\.2\./) as unknown },
      { value: "unknown" },
    ]);
  });

  test("a session with a bookmark from the next primary waits for that primary", async () => {
    const theirs = placed();
    theirs.stream.timeline = 2;
    const first = theirs.db.session();
    await theirs.clock.runUntil(first.query(INSERT));
    const bookmark = await theirs.clock.runUntil(first.bookmark());
    const s = placed();
    await orphaned(s);
    const write = Promise.allSettled([s.db.session({ bookmark }).query(INSERT)]);
    await s.clock.advance(8_000);
    promote(s);
    expect(await s.clock.runUntil(write)).toMatchObject([{ value: { servedBy: "b" } }]);
  });

  test("the wait ends with the session's timeout, or its signal", async () => {
    const s = placed({ readPreference: "primary" });
    const stop = new AbortController();
    const session = await orphaned(s, { timeoutMs: 4_000, signal: stop.signal });
    const before = s.clock.now();
    expect(await errorOf(s, session.bookmark())).toMatchObject({ code: "UNAVAILABLE" });
    expect(s.clock.now() - before).toBeGreaterThan(3_000);
    expect(s.clock.now() - before).toBeLessThanOrEqual(4_000);
    s.clock.after(1_000, () => stop.abort());
    expect(await errorOf(s, session.checkWrites())).toMatchObject({ code: "ABORTED" });
  });
});

test("400 sessions in a slowly moving queue all read and get a bookmark", async () => {
  const s = placed();
  s.a.latencyMs = 300;
  const all = Array.from({ length: 400 }, async () => {
    const session = s.db.session();
    await session.query(INSERT);
    return await Promise.all([session.query("select 1"), session.bookmark()]);
  });
  const outcomes = await s.clock.runUntil(Promise.allSettled(all));
  expect(outcomes.filter(({ status }) => status === "rejected").slice(0, 1)).toEqual([]);
});
