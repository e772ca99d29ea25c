import { describe, expect, test } from "vitest";
import { type Reply, rows } from "../../adapters/connectors/scripted/mod.ts";
import { errorOf, failure, next, type Stage, stage } from "../support/stage/mod.ts";

const INSERT = "insert into t values (1)";

function replicasFirst(): Stage {
  return stage({ readPreference: "secondary" });
}

/** Whether a read of this session runs on the primary. */
async function isPinned(s: Stage, session: ReturnType<Stage["db"]["session"]>): Promise<boolean> {
  return (await s.clock.runUntil(session.query("select 1"))).servedBy === "a";
}

describe("Session in a runtime whose connections outlive a request", () => {
  test("passes background work to ctx.waitUntil", async () => {
    const s = replicasFirst();
    const kept: Promise<unknown>[] = [];
    const session = s.db.session({ ctx: { waitUntil: (work) => kept.push(work) } });
    kept.length = 0;
    await s.clock.runUntil(session.query("select 1"));
    // It settles when the connections are closed (test/src/client/suspension.test.ts).
    expect(kept.splice(0)).toHaveLength(1);
    for (const end of [s.b, s.c]) next(end, failure());
    await s.clock.runUntil(session.query("select 1"));
    // The same again, and each of the two whose line broke is asked whether it lives, and whether it crashed.
    expect(await s.clock.runUntil(Promise.all(kept))).toHaveLength(5);
  });

  test("close() keeps the pooled connections and rejects later calls", async () => {
    const s = replicasFirst();
    const session = s.db.session();
    await s.clock.runUntil(session.query("select 1"));
    await session.close();
    expect(s.b.open + s.c.open).toBe(1);
    expect(await errorOf(s, session.query("select 1"))).toMatchObject({ code: "CLOSED" });
    expect(await errorOf(s, session.transaction(async () => {}))).toMatchObject({ code: "CLOSED" });
  });

  test("throws with advice if waitUntil is detached from its context", () => {
    const context = new Context();
    const { waitUntil } = context as { readonly waitUntil: () => void };
    const { db } = replicasFirst();
    expect(() => db.session({ waitUntil })).toThrow(/Illegal invocation.+\{ ctx \}/);
    db.session({ ctx: context });
    expect(context.count).toBe(1);
  });

  test("throws with advice if the context is passed in place of the options", () => {
    const { db } = replicasFirst();
    const own = { waitUntil() {}, passThroughOnException() {} };
    for (const context of [new Context(), own]) {
      expect(() => db.session(context as never)).toThrow(
        /given the execution context itself: .+\{ ctx \}/,
      );
    }
  });

  test.each([
    [{ ctx: {} }, /options\.ctx: .+an object with waitUntil\(\)/],
    [{ waitUntil: 1 }, /options\.waitUntil: .+a function without the ctx option/],
    [{ ctx: { waitUntil() {} }, waitUntil() {} }, /a function without the ctx option/],
  ])("rejects the options %j", (options, says) => {
    expect(() => replicasFirst().db.session(options as never)).toThrow(says);
  });
});

/** As Workers make it: its method wants its own `this`. */
class Context {
  count = 0;

  waitUntil(): void {
    if (!(this instanceof Context)) throw new TypeError("Illegal invocation");
    this.count++;
  }
}

describe("Session reads from the primary", () => {
  test("for pinAfterWriteMs after its own write, and no longer", async () => {
    const s = replicasFirst();
    const session = s.db.session();
    expect(await isPinned(s, session)).toBe(false);
    await s.clock.runUntil(session.query(INSERT));
    await s.clock.advance(1_900);
    expect(await isPinned(s, session)).toBe(true);
    await s.clock.advance(200);
    expect(await isPinned(s, session)).toBe(false);
  });

  test("after a transaction, unless it was read-only", async () => {
    const s = replicasFirst();
    const session = s.db.session();
    await s.clock.runUntil(session.transaction((tx) => tx.query("select 1"), { readOnly: true }));
    expect(await isPinned(s, session)).toBe(false);
    await s.clock.runUntil(session.transaction((tx) => tx.query(INSERT)));
    expect(await isPinned(s, session)).toBe(true);
  });

  test("after an ambiguous write", async () => {
    const s = replicasFirst();
    const session = s.db.session();
    next(s.a, failure());
    const error = await errorOf(s, session.query(INSERT));
    expect(error.code).toBe("AMBIGUOUS_WRITE");
    expect(await isPinned(s, session)).toBe(true);
  });

  test("after a commit that no synchronous replica confirmed", async () => {
    const s = replicasFirst();
    const session = s.db.session();
    const message = "canceling wait for synchronous replication due to user request";
    next(s.a, { ...rows(), warning: { code: "01000", message } });
    const error = await errorOf(s, session.query(INSERT));
    expect(error.code).toBe("UNREPLICATED_WRITE");
    expect(await isPinned(s, session)).toBe(true);
  });

  test("after a transaction whose COMMIT got no response", async () => {
    const s = replicasFirst();
    const session = s.db.session();
    const usual = s.a.answer;
    s.a.answer = (text, params): Reply => text === "commit" ? failure() : usual(text, params);
    const error = await errorOf(s, session.transaction((tx) => tx.query(INSERT)));
    expect(error.code).toBe("AMBIGUOUS_WRITE");
    s.a.answer = usual;
    expect(await isPinned(s, session)).toBe(true);
  });

  test("but not after a write that failed with executed: no", async () => {
    const s = replicasFirst();
    const session = s.db.session();
    await s.clock.runUntil(session.query("select 1"));
    s.a.die();
    const error = await errorOf(s, session.query(INSERT));
    expect(error.executed).toBe("no");
    expect(await isPinned(s, session)).toBe(false);
  });

  test("but calls on the client itself still read from replicas after a write", async () => {
    const s = replicasFirst();
    await s.clock.runUntil(s.db.query(INSERT));
    expect((await s.clock.runUntil(s.db.query("select 1"))).servedBy).not.toBe("a");
  });
});
