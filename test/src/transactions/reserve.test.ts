import { describe, expect, test } from "vitest";
import { changed } from "../../../adapters/connectors/scripted/mod.ts";
import { remote } from "../../../adapters/connectors/remote/mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { reserved } from "../../support/stage/reserve.ts";
import { caught, errorOf, failure, next, soloStage, stage } from "../../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

describe("reserve()", () => {
  test("runs all statements on one connection to the primary, and sends no SQL of its own", async () => {
    const s = stage({ readPreference: "secondary" });
    const c = await reserved(s);
    expect(s.a.statements).toEqual([]);
    for (const text of ["select 1", "set x = 1", "select 2"]) await s.clock.runUntil(c.query(text));
    expect([c.endpoint, s.a.connects]).toEqual(["a", 1]);
    expect(s.a.statements).toEqual(["select 1", "set x = 1", "select 2"]);
  });

  test("with readOnly, follows the client's or the session's read preference", async () => {
    const s = stage({ readPreference: "secondary" });
    expect((await reserved(s, { readOnly: true })).endpoint).not.toBe("a");
    const session = s.db.session({ readPreference: "primary" });
    expect((await reserved(s, { readOnly: true }, session)).endpoint).toBe("a");
    expect((await reserved(s, { readOnly: false })).endpoint).toBe("a");
  });

  test("follows an explicit readPreference", async () => {
    const s = stage();
    const c = await reserved(s, { readPreference: "secondary" });
    expect(c.endpoint).not.toBe("a");
  });

  test("returns a connection without session state to the pool without a reset", async () => {
    const s = soloStage();
    const c = await reserved(s);
    for (const text of ["begin", INSERT, "commit"]) await s.clock.runUntil(c.query(text));
    await s.clock.runUntil(c.release());
    await s.clock.runUntil(s.db.query("select 1"));
    expect(s.a.statements).toEqual(["begin", INSERT, "commit", "select 1"]);
    expect(s.a.connects).toBe(1);
  });

  test("rolls back and resets session state before the connection is reused", async () => {
    const s = soloStage();
    const c = await reserved(s);
    await s.clock.runUntil(c.query("set x = 1"));
    await s.clock.runUntil(c.query("begin"));
    await s.clock.runUntil(c.release());
    await s.clock.runUntil(s.db.query("select 1"));
    const [, , rollback, clears, last] = s.a.statements;
    expect([rollback, last]).toEqual(["rollback", "select 1"]);
    expect(clears).toContain("reset all");
    expect(s.a.connects).toBe(1);
  });

  test.each([
    "prepare p as select 1",
    "deallocate all",
    "load 'x'",
    "select setseed(0.5), random()",
  ])(
    "closes the connection if its state cannot be reset: %s",
    async (text) => {
      const s = soloStage();
      const c = await reserved(s);
      await s.clock.runUntil(c.query(text));
      await s.clock.runUntil(c.release());
      await s.clock.runUntil(s.db.query("select 1"));
      expect(s.a.connects).toBe(2);
      expect(s.a.open).toBe(1);
    },
  );

  test("release() lets pending statements finish, rejects later statements, and is idempotent", async () => {
    const s = soloStage();
    const c = await reserved(s);
    const asked = c.query("select 1");
    const released = c.release();
    const late = caught(c.query("select 2"));
    await s.clock.runUntil(Promise.all([asked, released, c.release()]));
    expect(await late).toMatchObject({ code: "CLOSED", executed: "no" });
    expect(await c.closed).toBeUndefined();
    expect(s.db.stats()).toMatchObject({ running: 0, endpoints: [{ pool: { inUse: 0 } }] });
  });

  test("release(true) destroys the connection", async () => {
    const s = soloStage();
    const c = await reserved(s);
    await s.clock.runUntil(c.release(true));
    expect(s.a.open).toBe(0);
    expect(await c.closed).toBeUndefined();
  });

  test("with a callback, releases the connection when the callback settles", async () => {
    const s = soloStage();
    const work = s.db.reserve(async (c) => (await c.query("set x = 1")).servedBy);
    expect(await s.clock.runUntil(work)).toBe("a");
    expect(s.a.statements.at(-1)).toContain("reset all");
    const failing = s.db.reserve(() => Promise.reject(new Error("mine")));
    expect(await errorOf(s, failing)).toMatchObject({ message: "mine" });
    expect(s.db.stats().endpoints[0]?.pool.inUse).toBe(0);
  });

  test("counts against the pool's limit", async () => {
    const s = soloStage({ pool: { max: 1, acquireTimeoutMs: 50 } });
    const c = await reserved(s);
    expect(await errorOf(s, s.db.query("select 1"))).toMatchObject({ code: "EXHAUSTED" });
    expect(s.db.stats().endpoints[0]?.pool).toMatchObject({ inUse: 1, reserved: 1 });
    void c.release();
    await s.clock.runUntil(s.db.query("select 1"));
  });

  test("fails with the connector's name if the connector has no sessions", async () => {
    const connector = remote({ url: "https://db.example.com", token: "hf_x" });
    const db = createHoldfastOn(virtualRuntime(1), { endpoints: [{ id: "a", connector }] });
    const error = await caught(db.reserve());
    expect(error).toMatchObject({ code: "USAGE", executed: "no" });
    expect(error.message).toContain("remote");
  });

  test.each([
    { idleTimeoutMs: -1 },
    { maxDurationMs: "1" as never },
    { timeoutMs: 0 },
    { x: 1 } as never,
  ])(
    "rejects invalid options: %s",
    async (options) => {
      expect(await caught(soloStage().db.reserve(options))).toMatchObject({ code: "OPTION" });
    },
  );
});

describe("a reserved connection's first statement", () => {
  test.each(["select 1", "begin"])(
    "runs on another connection if its own is dead: %s",
    async (text) => {
      const s = soloStage();
      const c = await reserved(s);
      next(s.a, failure());
      await s.clock.runUntil(c.query(text));
      expect(s.a.statements).toEqual([text, text]);
    },
  );

  test("is not run again if it may have written", async () => {
    const s = soloStage();
    const c = await reserved(s);
    next(s.a, failure());
    expect(await errorOf(s, c.query(INSERT))).toMatchObject({
      code: "AMBIGUOUS_WRITE",
      executed: "unknown",
    });
    expect(s.a.statements).toEqual([INSERT]);
  });

  test("finds the new primary", async () => {
    const s = stage();
    const c = await reserved(s);
    s.a.role = "replica";
    s.b.role = "primary";
    s.b.generation = 2;
    const { servedBy } = await s.clock.runUntil(c.query(INSERT));
    expect([servedBy, c.endpoint]).toEqual(["b", "b"]);
  });
});

describe("a session's reserved connection", () => {
  test("pins the session's reads to the primary once its write is committed", async () => {
    const s = stage({ readPreference: "secondary" });
    const session = s.db.session();
    const c = await reserved(s, {}, session);
    const reader = async () => (await s.clock.runUntil(session.query("select 1"))).servedBy;
    for (const text of ["begin", INSERT]) await s.clock.runUntil(c.query(text));
    expect(await reader()).not.toBe("a");
    await s.clock.runUntil(c.query("commit"));
    expect(await reader()).toBe("a");
  });

  test("does not pin the session after a read or a rolled-back write", async () => {
    const s = stage({ readPreference: "secondary" });
    const session = s.db.session();
    const c = await reserved(s, {}, session);
    for (const text of ["begin", "select 1", "commit", "begin", INSERT]) {
      await s.clock.runUntil(c.query(text));
    }
    next(s.a, { ...changed(0), command: "ROLLBACK" });
    await s.clock.runUntil(c.query("rollback"));
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).not.toBe("a");
    await s.clock.runUntil(c.query(INSERT));
    expect((await s.clock.runUntil(session.query("select 1"))).servedBy).toBe("a");
  });
});
