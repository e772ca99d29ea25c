import { describe, expect, test } from "vitest";
import { changed, scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { reserved } from "../../support/stage/reserve.ts";
import { caught, errorOf, failure, next, soloStage, stage, told } from "../../support/stage/mod.ts";
import { commented, POSTGRES_COMMENTS } from "../../support/comments.ts";

const INSERT = "insert into t values (1)";

describe("losing a reserved connection", () => {
  test("a statement in an open transaction fails as not executed", async () => {
    const s = soloStage();
    const c = await reserved(s);
    await s.clock.runUntil(c.query("begin"));
    next(s.a, failure());
    const error = await errorOf(s, c.query(INSERT));
    expect(error).toMatchObject({ code: "UNAVAILABLE", executed: "no", endpoint: "a" });
    expect(await c.closed).toBe(error);
    expect(await errorOf(s, c.query("select 1"))).toMatchObject({ code: "CLOSED", executed: "no" });
    await s.clock.runUntil(c.release());
  });

  test("a running COMMIT has an unknown outcome", async () => {
    const s = soloStage();
    const c = await reserved(s);
    for (const text of ["begin", INSERT]) await s.clock.runUntil(c.query(text));
    next(s.a, failure());
    const error = await errorOf(s, c.query("commit"));
    expect(error).toMatchObject({ code: "AMBIGUOUS_WRITE", executed: "unknown" });
    expect(error.message).toContain("COMMIT");
  });

  describe.each(["commit", "end", "END WORK", "commit and chain", "prepare transaction 'a'"])(
    "a running %s",
    (text) => {
      test.each([text, `; ${text}`, ...POSTGRES_COMMENTS.map((pair) => commented(text, pair))])(
        "may have stored the transaction: %j",
        async (spelling) => {
          const s = soloStage();
          const c = await reserved(s);
          for (const one of ["begin", INSERT]) await s.clock.runUntil(c.query(one));
          next(s.a, failure());
          expect(await errorOf(s, c.query(spelling))).toMatchObject({ executed: "unknown" });
        },
      );
    },
  );

  test.each(["rollback", "abort", "/* commit */ rollback", "release a"])(
    "a running %s has stored nothing",
    async (text) => {
      const s = soloStage();
      const c = await reserved(s);
      for (const one of ["begin", INSERT]) await s.clock.runUntil(c.query(one));
      next(s.a, failure());
      expect(await errorOf(s, c.query(text))).toMatchObject({ executed: "no" });
    },
  );

  test.each([
    "begin",
    "/* again */ start transaction",
    "/** again */ start /* a */ transaction",
    "# pay\ncommit",
    "/** pay */ xa commit 'a'",
    "/*! commit */",
    "/** pay */ lock tables t write",
    "set autocommit = 1",
    "set password = 'x'",
    "create table u (a int)",
    "call pay()",
  ])("a statement that can commit implicitly on MySQL has an unknown outcome: %s", async (text) => {
    const runtime = virtualRuntime(7);
    const { clock } = runtime;
    const a = scripted({ dialect: "mysql", role: "primary", clock, answer: () => changed(1) });
    const db = createHoldfastOn(runtime, {
      endpoints: [{ id: "a", role: "primary", connector: a }],
      probe: { intervalMs: 0 },
    });
    const s = { db, clock, a };
    const c = await reserved(s);
    for (const one of ["begin", INSERT]) await s.clock.runUntil(c.query(one));
    next(s.a, failure());
    expect(await errorOf(s, c.query(text))).toMatchObject({
      code: "AMBIGUOUS_WRITE",
      executed: "unknown",
    });
  });

  test("release(true) aborts the running statement, which is not retried", async () => {
    for (const before of [[], ["select 1"]]) {
      const s = soloStage();
      const c = await reserved(s);
      for (const text of before) await s.clock.runUntil(c.query(text));
      next(s.a, "silence");
      const asked = caught(c.query("select 2"));
      const queued = caught(c.query("select 3"));
      await s.clock.advance(10);
      await s.clock.runUntil(c.release(true));
      expect(await asked).toMatchObject({ code: "UNAVAILABLE", executed: "unknown" });
      expect(await queued).toMatchObject({ code: "CLOSED", executed: "no" });
      expect(await c.closed).toBeUndefined();
      expect(s.a.statements).toEqual([...before, "select 2"]);
      expect(s.a.open).toBe(0);
    }
  });

  test("a loss while idle resolves `closed` with the error, and fails the next call", async () => {
    const s = soloStage();
    const c = await reserved(s);
    await s.clock.runUntil(c.query("listen news"));
    s.a.cut();
    expect(await c.closed).toMatchObject({ code: "UNAVAILABLE", kind: "disconnected" });
    expect(await caught(c.query("select 1"))).toMatchObject({
      code: "UNAVAILABLE",
      executed: "no",
    });
    expect(await caught(c.query("select 1"))).toMatchObject({ code: "CLOSED" });
    expect(s.db.stats()).toMatchObject({
      running: 0,
      endpoints: [{ pool: { inUse: 0, size: 0 } }],
    });
  });

  test("a change of primary closes the connection", async () => {
    const s = stage();
    const c = await reserved(s);
    await s.clock.runUntil(c.query("select pg_advisory_lock(1)"));
    s.a.role = "replica";
    s.b.role = "primary";
    s.b.generation = 2;
    await s.clock.runUntil(s.db.query(INSERT));
    const error = await s.clock.runUntil(c.closed);
    expect(error).toMatchObject({ code: "UNAVAILABLE", endpoint: "a" });
    expect(error?.message).toContain("no longer the primary");
  });

  test("maxDurationMs or a statement timeout closes the connection", async () => {
    const s = soloStage();
    const long = await reserved(s, { maxDurationMs: 1_000 });
    await s.clock.advance(1_000);
    expect(await long.closed).toMatchObject({ code: "DEADLINE", timeoutMs: 1_000 });
    const c = await reserved(s, { timeoutMs: 40 });
    next(s.a, "silence");
    expect(await errorOf(s, c.query(INSERT))).toMatchObject({ code: "AMBIGUOUS_WRITE" });
    expect(await c.closed).toMatchObject({ code: "AMBIGUOUS_WRITE" });
    expect(s.a.open).toBe(0);
  });

  test.each([
    [[], INSERT, "unknown"],
    [[INSERT], undefined, "unknown"],
    [["begin", INSERT], "commit", "unknown"],
    [["begin", INSERT, "commit and chain"], undefined, "unknown"],
    [["begin", INSERT], INSERT, "no"],
    [["begin", INSERT, "rollback"], undefined, "no"],
    [["select 1"], undefined, "no"],
  ])(
    "a function that is cut off after %j, during %s, has executed: %s",
    async (done, running, executed) => {
      const s = soloStage();
      const work = s.db.reserve(async (c) => {
        for (const text of done) {
          if (text === "rollback") next(s.a, { ...changed(0), command: "ROLLBACK" });
          await c.query(text);
        }
        next(s.a, "silence");
        if (running !== undefined) await caught(c.query(running));
        await new Promise(() => {});
      }, { maxDurationMs: 500 });
      expect(await errorOf(s, work)).toMatchObject({ code: "DEADLINE", executed });
    },
  );

  test("an abort signal closes the connection, whether idle or busy", async () => {
    const s = soloStage();
    const idle = new AbortController();
    const c = await reserved(s, { signal: idle.signal });
    idle.abort(new Error("enough"));
    expect(await c.closed).toMatchObject({ code: "ABORTED", cause: { message: "enough" } });
    const busy = new AbortController();
    const other = await reserved(s, { signal: busy.signal });
    next(s.a, "silence");
    const write = caught(other.query(INSERT));
    await s.clock.advance(10);
    busy.abort();
    expect(await write).toMatchObject({ code: "ABORTED", executed: "unknown" });
  });

  test("reserve() rejects at maxDurationMs without waiting for its callback", async () => {
    const s = soloStage();
    const forever = s.db.reserve(() => new Promise(() => {}), { maxDurationMs: 500 });
    expect(await errorOf(s, forever)).toMatchObject({ code: "DEADLINE", executed: "no" });
    expect(s.clock.now()).toBeLessThan(600);
    expect(s.a.open).toBe(0);
  });
});

describe("an idle reserved connection", () => {
  test("is closed after five minutes", async () => {
    const s = soloStage();
    const c = await reserved(s);
    await s.clock.advance(299_000);
    await s.clock.runUntil(c.query("select 1"));
    await s.clock.advance(299_000);
    expect(s.a.open).toBe(1);
    await s.clock.advance(2_000);
    expect(await c.closed).toMatchObject({ code: "DEADLINE", timeoutMs: 300_000 });
    expect(s.a.open).toBe(0);
  });

  test.each(["listen news", "select pg_advisory_lock(1)"])(
    "stays open after %s, unless idleTimeoutMs is set",
    async (text) => {
      const s = soloStage();
      const c = await reserved(s);
      await s.clock.runUntil(c.query(text));
      await s.clock.advance(86_400_000);
      await s.clock.runUntil(c.query("select 1"));
      const short = await reserved(s, { idleTimeoutMs: 1_000 });
      await s.clock.runUntil(short.query(text));
      await s.clock.advance(2_000);
      expect(await short.closed).toMatchObject({ code: "DEADLINE" });
    },
  );
});

describe("close()", () => {
  test("waits closeTimeoutMs for a reserved connection, then destroys it", async () => {
    const s = soloStage({ closeTimeoutMs: 200 });
    const c = await reserved(s);
    const before = s.clock.now();
    await s.clock.runUntil(s.db.close());
    expect(s.clock.now() - before).toBe(200);
    expect(await c.closed).toMatchObject({ code: "CLOSED" });
    expect(await caught(c.query("select 1"))).toMatchObject({ code: "CLOSED", executed: "no" });
    expect([s.a.open, s.clock.waiting]).toEqual([0, 0]);
  });

  test("lets a reserved connection finish, but does not wait for a connection that only listens", async () => {
    const s = soloStage({ closeTimeoutMs: 1_000 });
    const listening = await reserved(s);
    await s.clock.runUntil(listening.query("listen news"));
    const c = await reserved(s);
    const before = s.clock.now();
    const closed = s.db.close();
    await s.clock.runUntil(c.query(INSERT));
    await s.clock.runUntil(c.release());
    await s.clock.runUntil(closed);
    expect(s.clock.now() - before).toBeLessThan(100);
    expect(await listening.closed).toMatchObject({ code: "CLOSED" });
    expect(told(s, "connection").filter((one) => one.includes("closing"))).not.toEqual([]);
  });
});
