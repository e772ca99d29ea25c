import { describe, expect, test } from "vitest";
import { placed, servedBy } from "../../support/stage/positions.ts";
import { errorOf, failure, type Stage, stage } from "../../support/stage/mod.ts";
import { problemsOf } from "../../support/problems.ts";

const INSERT = "insert into t values (1)";

describe("a bookmark", () => {
  test("is undefined while nothing was written", async () => {
    const s = placed();
    const session = s.db.session();
    await s.clock.runUntil(session.query("select 1"));
    expect(await session.bookmark()).toBeUndefined();
  });

  test("lets another session read the write", async () => {
    const s = placed();
    const session = s.db.session();
    await s.clock.runUntil(session.query(INSERT));
    const bookmark = await s.clock.runUntil(session.bookmark());
    expect(await servedBy(s, s.db.session({ bookmark }))).toBe("a");
    for (const one of [s.b, s.c]) s.stream.seen.set(one, s.stream.end);
    await s.clock.advance(150);
    expect(await servedBy(s, s.db.session({ bookmark }))).not.toBe("a");
    expect(await s.clock.runUntil(s.db.session({ bookmark }).bookmark())).toBe(bookmark);
  });

  test("fails with UNAVAILABLE while there is no primary", async () => {
    const s = placed();
    const session = s.db.session();
    await s.clock.runUntil(session.query(INSERT));
    for (const one of [s.a, s.b, s.c]) one.die();
    expect(await errorOf(s, session.bookmark())).toMatchObject({ code: "UNAVAILABLE" });
  });

  test("pins reads to the primary for a time if the database reports no WAL positions", async () => {
    const s = stage({ readPreference: "secondary" });
    const session = s.db.session();
    await s.clock.runUntil(session.query(INSERT));
    const bookmark = await s.clock.runUntil(session.bookmark());
    expect(bookmark).toBe("hf1.t");
    await s.clock.advance(10_000);
    const other = s.db.session({ bookmark });
    expect(await servedBy(s, other)).toBe("a");
    await s.clock.advance(2_000);
    expect(await servedBy(s, other)).not.toBe("a");
  });

  test("from another database fails the first call of any kind", async () => {
    const theirs = placed();
    theirs.stream.system = "7599999999999999999";
    const session = theirs.db.session();
    await theirs.clock.runUntil(session.query(INSERT));
    const bookmark = await theirs.clock.runUntil(session.bookmark());
    const s = placed();
    const given = (): ReturnType<Stage["db"]["session"]> => s.db.session({ bookmark });
    const calls: (() => Promise<unknown>)[] = [
      () => given().query("select 1"),
      () => given().query(INSERT),
      () => given().transaction(async () => {}),
      () => given().bookmark(),
    ];
    for (const call of calls) expect(await errorOf(s, call())).toMatchObject({ code: "BOOKMARK" });
    expect(s.a.statements).toEqual([]);
  });

  test("from a newer primary blocks reads and writes on the old primary", async () => {
    const s = placed();
    s.stream.timeline = 2;
    const first = s.db.session();
    await s.clock.runUntil(first.query(INSERT));
    const bookmark = await s.clock.runUntil(first.bookmark());
    const other = placed();
    const late = other.db.session({ bookmark });
    expect(await errorOf(other, late.query(INSERT))).toMatchObject({ code: "UNAVAILABLE" });
    expect(other.a.statements).toEqual([]);
    // The newer one is there: the primary moved to b.
    other.a.role = "replica";
    other.b.role = "primary";
    other.b.generation = 2;
    other.stream.timeline = 2;
    await other.clock.advance(1_000);
    expect((await other.clock.runUntil(late.query(INSERT))).servedBy).toBe("b");
  });

  test("from a newer primary that is far waits for it, although the old primary answers at once", async () => {
    const s = placed({ readPreference: "primary" });
    const place = s.b.place;
    Object.assign(s.b, {
      role: "primary",
      generation: 2,
      latencyMs: 600,
      place: () => ({ ...place?.(), timeline: 2 }),
    });
    const bookmark = `hf1.${BigInt(s.stream.system).toString(36)}.2.1`;
    expect(await servedBy(s, s.db.session({ bookmark }))).toBe("b");
  });

  test("from a newer primary blocks writes on an old primary that reports no position", async () => {
    const s = placed();
    s.stream.timeline = 2;
    const first = s.db.session();
    await s.clock.runUntil(first.query(INSERT));
    const bookmark = await s.clock.runUntil(first.bookmark());
    const other = placed();
    const own = other.db.session();
    await other.clock.runUntil(own.query(INSERT));
    await other.clock.runUntil(own.bookmark());
    other.a.place = () => {
      throw failure();
    };
    const late = other.db.session({ bookmark });
    expect(await errorOf(other, late.query("delete from t"))).toMatchObject({
      code: "UNAVAILABLE",
      executed: "no",
    });
    expect(other.a.statements).not.toContain("delete from t");
  });

  test("from a newer primary blocks a cold client's writes until a server reports its position", async () => {
    const s = placed();
    s.stream.timeline = 2;
    const first = s.db.session();
    await s.clock.runUntil(first.query(INSERT));
    const bookmark = await s.clock.runUntil(first.bookmark());
    const cold = placed();
    cold.a.place = () => {
      throw failure();
    };
    const late = cold.db.session({ bookmark });
    expect(await errorOf(cold, late.query(INSERT))).toMatchObject({
      code: "UNAVAILABLE",
      executed: "no",
    });
    expect(cold.a.statements).not.toContain(INSERT);
  });

  test("is signed with bookmarkSecret, and rejected without a valid signature", async () => {
    const session = { bookmarkSecret: "correct horse battery staple" };
    const s = placed({ session });
    const writer = s.db.session();
    await s.clock.runUntil(writer.query(INSERT));
    await s.clock.advance(10);
    const bookmark = await writer.bookmark() ?? "";
    expect(bookmark).toMatch(/^hf1\.[0-9a-z]+\.1\.[0-9a-z]+\.[\w-]{43}$/);
    for (const one of [s.b, s.c]) s.stream.seen.set(one, s.stream.end);
    const reader = s.db.session({ bookmark });
    expect(await reader.bookmark()).toBe(bookmark);
    expect(await servedBy(s, reader)).not.toBe("a");

    const parts = bookmark.split(".");
    const forged = [...parts.slice(0, 3), "zzz", parts[4]].join(".");
    await expect(s.db.session({ bookmark: forged }).query("select 1")).rejects
      .toMatchObject({ code: "BOOKMARK" });
    expect(() => s.db.session({ bookmark: parts.slice(0, 4).join(".") })).toThrow(/not signed/);
    expect(() => placed().db.session({ bookmark })).toThrow(/no session\.bookmarkSecret/);
    const others = placed({ session: { bookmarkSecret: "another secret of theirs" } });
    await expect(others.db.session({ bookmark }).query("select 1")).rejects
      .toMatchObject({ code: "BOOKMARK" });
  });

  test("is accepted with any listed secret, and signed again with the first", async () => {
    const [old, next] = ["correct horse battery staple", "a newer one of sixteen letters"];
    /** What a process with these secrets hands on: of its own, or of what it was handed. */
    async function handOn(bookmarkSecret: string | readonly string[], handed?: string) {
      const s = placed({ session: { bookmarkSecret } });
      const writer = s.db.session();
      await s.clock.runUntil(writer.query(INSERT));
      await s.clock.advance(10);
      const session = handed === undefined ? writer : s.db.session({ bookmark: handed });
      return await session.bookmark() ?? "";
    }
    // A rotation: the new one is known everywhere before it signs, and the old one goes last.
    const before = await handOn([old, next], await handOn(old));
    const during = await handOn([next, old], before);
    const after = await handOn(next, during);
    await expect(handOn(old, after)).rejects.toMatchObject({ code: "BOOKMARK" });
    await expect(handOn(next, before)).rejects.toMatchObject({ code: "BOOKMARK" });
  });

  test.each([[[]], [["too short"]], [["correct horse battery staple", ""]], [7]])(
    "an invalid bookmarkSecret is rejected without being shown: %j",
    (bookmarkSecret) => {
      const make = () => placed({ session: { bookmarkSecret: bookmarkSecret as string[] } });
      expect(problemsOf(make)).toMatchObject([
        { path: "session.bookmarkSecret", allowed: expect.stringContaining("16") },
      ]);
      expect(make).not.toThrow(/short|horse/);
    },
  );

  test("is rejected by session() if malformed", () => {
    expect(() => placed().db.session({ bookmark: "what?" })).toThrow(
      expect.objectContaining({ code: "BOOKMARK", executed: "no" }),
    );
  });
});

test("a call's timeout and signal also end the wait for its bookmark check", async () => {
  const s = placed();
  const writer = s.db.session();
  await s.clock.runUntil(writer.query(INSERT));
  const bookmark = await s.clock.runUntil(writer.bookmark());
  const other = placed();
  other.a.condition = "silent";
  const before = other.clock.now();
  const read = other.db.session({ bookmark }).query("select 1", [], { timeoutMs: 70 });
  expect(await errorOf(other, read)).toMatchObject({ code: "DEADLINE", executed: "no" });
  expect(other.clock.now() - before).toBe(70);
  const aborter = new AbortController();
  const aborted = other.db.session({ bookmark, signal: aborter.signal }).transaction(
    async () => {},
  );
  aborter.abort();
  expect(await errorOf(other, aborted)).toMatchObject({ code: "ABORTED" });
});
