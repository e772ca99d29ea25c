/** A session's read, when no replica has its writes or can say so. */

import { describe, expect, test } from "vitest";
import type { ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import type { ReplicationPosition } from "../../../src/model/replication-position.ts";
import { readBookmark } from "../../../src/options/bookmark.ts";
import { errorOf, failure } from "../../support/stage/mod.ts";
import { placed, servedBy } from "../../support/stage/positions.ts";

const INSERT = "insert into t values (1)";

/** Counts the questions for a server's position, and changes their answers. */
function watch(
  server: ScriptedConnector,
  change: (place: ReplicationPosition) => ReplicationPosition | undefined = (it) => it,
) {
  const usual = server.place as () => ReplicationPosition;
  const seen = { questions: 0 };
  server.place = () => {
    seen.questions++;
    return change(usual()) as ReplicationPosition;
  };
  return seen;
}

async function afterWrite(options: Parameters<typeof placed>[0] = {}) {
  const s = placed(options);
  const session = s.db.session();
  await s.clock.runUntil(session.query(INSERT));
  return { s, session, bookmark: await s.clock.runUntil(session.bookmark()) };
}

describe("without a primary", () => {
  const WAITS = { buffer: { windowMs: 30_000 } };

  test("a lagging replica is not polled in a tight loop", async () => {
    const { s, session } = await afterWrite(WAITS);
    const seen = watch(s.b);
    s.a.die();
    const error = await errorOf(s, session.query("select 1", [], { timeoutMs: 2_000 }));
    expect(error.code).toBe("DEADLINE");
    expect(seen.questions).toBeGreaterThan(0);
    expect(seen.questions).toBeLessThan(50);
  });

  test("a lagging replica serves the waiting reads once it is promoted", async () => {
    const { s, bookmark } = await afterWrite(WAITS);
    s.a.die();
    const reads = [];
    for (let i = 0; i < 20; i++) {
      reads.push(s.db.session({ bookmark }).query("select 1"));
      await s.clock.advance(70);
    }
    Object.assign(s.b, { role: "primary", generation: 2 });
    s.stream.timeline = 2;
    const results = await s.clock.runUntil(Promise.all(reads));
    expect(new Set(results.map((one) => one.servedBy))).toEqual(new Set(["b"]));
  });
});

describe("an address with several servers", () => {
  test("is checked once per read, even if another of its servers has reached the bookmark", async () => {
    const { s, session } = await afterWrite({ declared: { c: { weight: 0 } } });
    s.stream.seen.set(s.b, s.stream.end);
    expect(await servedBy(s, session)).toBe("b");
    s.b.cut();
    const seen = watch(s.b, (place) => ({ ...place, server: "a late one", position: 100n }));
    expect(await servedBy(s, session)).toBe("a");
    // The scripted server looks once before its wait and once after it.
    expect(seen.questions).toBe(2);
  });

  test.each(["primary", "replica"] as const)(
    "does not serve the read from a %s on a timeline that is not the primary's",
    async (role) => {
      const { s, session } = await afterWrite();
      for (const one of [s.b, s.c]) {
        watch(one, (it) => ({ ...it, role, timeline: 2, position: 999n }));
      }
      expect(await servedBy(s, session)).toBe("a");
      await s.clock.runUntil(session.query(INSERT));
      expect(await s.clock.runUntil(session.bookmark())).toMatch(/^hf1\.\w+\.1\./);
    },
  );
});

describe("a pooler in front of the primary", () => {
  test.each([["a replica", { role: "replica" }], ["an old primary", { timeline: 1 }]] as const)(
    "no bookmark is taken from %s that the pooler picks for the position query",
    async (_, other) => {
      const s = placed();
      s.a.generation = s.stream.timeline = 2;
      await s.clock.runUntil(s.db.discover());
      const { place } = s.a;
      watch(s.a, (it) => ({ ...it, ...other, server: "another", position: 100n }));
      const session = s.db.session();
      await s.clock.runUntil(session.query(INSERT));
      await s.clock.advance(10);
      expect(await servedBy(s, session)).toBe("a");
      s.a.place = place;
      const bookmark = await s.clock.runUntil(session.bookmark());
      expect(readBookmark(bookmark).says).toMatchObject({ timeline: 2, position: s.stream.end });
    },
  );
});

describe("a reader that reports no position", () => {
  async function untold() {
    const written = await afterWrite();
    const seen = [written.s.b, written.s.c].map((one) => watch(one, () => undefined));
    return { ...written, questions: () => seen.map((one) => one.questions) };
  }

  test("serves the session from pinAfterWriteMs after each write, and is queried only once", async () => {
    const { s, session, questions } = await untold();
    for (let round = 0; round < 2; round++) {
      expect(await servedBy(s, session)).toBe("a");
      await s.clock.advance(1_900);
      expect(await servedBy(s, session)).toBe("a");
      await s.clock.advance(100);
      expect(await servedBy(s, session)).not.toBe("a");
      await s.clock.runUntil(session.query(INSERT));
      await s.clock.advance(10);
    }
    expect(questions()).toEqual([1, 1]);
  });

  test("serves the first read if pinAfterWriteMs has already passed", async () => {
    const { s, session } = await untold();
    await s.clock.advance(2_000);
    expect(await servedBy(s, session)).not.toBe("a");
  });

  test("serves a new session pinAfterWriteMs after the primary passed its bookmark", async () => {
    const { s, bookmark } = await untold();
    expect(await servedBy(s, s.db.session({ bookmark }))).toBe("a");
    await s.clock.advance(2_000);
    expect(await servedBy(s, s.db.session({ bookmark }))).not.toBe("a");

    const elsewhere = placed();
    elsewhere.stream.end = 500n;
    const writer = elsewhere.db.session();
    await elsewhere.clock.runUntil(writer.query(INSERT));
    const fresh = await elsewhere.clock.runUntil(writer.bookmark());
    s.stream.end = elsewhere.stream.end;
    expect(await servedBy(s, s.db.session({ bookmark: fresh }))).toBe("a");
    await s.clock.advance(2_010);
    expect(await servedBy(s, s.db.session({ bookmark: fresh }))).not.toBe("a");
  });

  test("is queried for its position again after promotion", async () => {
    const { s, session } = await afterWrite();
    watch(s.b, (place) => place.role === "primary" ? place : undefined);
    await servedBy(s, session);
    s.a.die();
    Object.assign(s.b, { role: "primary", generation: 2 });
    s.stream.timeline = 2;
    await s.clock.runUntil(s.db.discover());
    await s.clock.runUntil(session.query(INSERT));
    expect(await s.clock.runUntil(session.bookmark())).toMatch(/^hf1\.\w+\.2\./);
  });
});

describe("a replica that lacks permission to report its timeline", () => {
  /** The primary writes the second timeline since 5,000 by its clock. The replicas' control files say 1. */
  async function afterFailover(lastCommitAt: number, beyond = 0n) {
    const s = placed();
    s.a.generation = s.stream.timeline = 2;
    watch(s.a, (place) => ({ ...place, timelineSince: 5_000 }));
    for (const one of [s.b, s.c]) {
      watch(one, (it) => ({ ...it, timeline: 1, position: s.stream.end + beyond, lastCommitAt }));
    }
    const session = s.db.session();
    await s.clock.runUntil(session.query(INSERT));
    await s.clock.runUntil(session.bookmark());
    return { s, session };
  }

  test("serves reads if it is at the primary's position with a commit from after the failover", async () => {
    const { s, session } = await afterFailover(5_100);
    expect(await servedBy(s, session)).not.toBe("a");
  });

  test("serves reads after other writes, once the primary's position is refreshed", async () => {
    const { s, session } = await afterFailover(5_100);
    s.stream.end += 7n;
    await servedBy(s, session);
    await s.clock.advance(10);
    expect(await servedBy(s, session)).not.toBe("a");
  });

  test.each([["an older commit", 4_900, 0n], ["another position", 5_100, 1n]])(
    "serves no read with %s",
    async (_, lastCommitAt, beyond) => {
      const { s, session } = await afterFailover(lastCommitAt, beyond);
      for (let i = 0; i < 3; i++) {
        expect(await servedBy(s, session)).toBe("a");
        await s.clock.advance(150);
      }
    },
  );
});

test("a new client's read waits for a primary that is down, if its replicas answer and are late", async () => {
  const earlier = placed();
  const session = earlier.db.session();
  await earlier.clock.runUntil(session.query("insert into t values (1)"));
  const bookmark = await earlier.clock.runUntil(session.bookmark());
  const s = placed({ readPreference: "secondaryPreferred" });
  s.stream.end = earlier.stream.end;
  s.a.die();
  s.clock.after(2_000, () => s.a.revive());
  const { servedBy: by } = await s.clock.runUntil(s.db.session({ bookmark }).query("select 1"));
  expect(by).toBe("a");
});

test("such a read does not wait for a primary that refuses the password", async () => {
  const { s: earlier, bookmark } = await afterWrite();
  const s = placed({ readPreference: "secondaryPreferred" });
  s.stream.end = earlier.stream.end;
  s.a.condition = "refusingLogins";
  s.a.loginRefusal = failure({ origin: "server", phase: "connecting", code: "28P01" });
  const error = await errorOf(s, s.db.session({ bookmark }).query("select 1"));
  expect(error).toMatchObject({ kind: "misconfigured" });
  expect(s.clock.now()).toBeLessThan(1_000);
});
