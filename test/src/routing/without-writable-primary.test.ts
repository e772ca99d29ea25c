/** What can read, reads: on a lone replica, and on a primary in read-only mode. */

import { describe, expect, test } from "vitest";
import { rows } from "../../../adapters/connectors/scripted/mod.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import { INSERT, type Node, Platform } from "../topology/platform.ts";
import { commented, POSTGRES_COMMENTS } from "../../support/comments.ts";

const SELECT = "select 1";
const READS = Object.entries<(db: Holdfast) => Promise<unknown>>({
  query: (db) => db.query(SELECT),
  execute: (db) => db.execute(SELECT),
  transaction: (db) => db.transaction((tx) => tx.query(SELECT)),
  batch: (db) => db.batch([SELECT, SELECT]),
  reserve: (db) => db.reserve((connection) => connection.query(SELECT)),
  session: async (db) => {
    const session = db.session({ readPreference: "secondaryPreferred" });
    await session.transaction((tx) => tx.query(SELECT));
    return await session.query(SELECT);
  },
});

function single(role: "primary" | "replica") {
  const p = new Platform();
  const node = p.node(role, { position: 1_000 });
  const address = p.address(node);
  const leadTo = (next: Node): void => void (address.to = [next]);
  return { p, node, leadTo, db: p.create([{ id: "db", connector: address }]) };
}

describe("a lone replica", () => {
  test.each(READS)("serves a %s, and a write fails at once", async (_, read) => {
    const { p, db } = single("replica");
    await p.clock.runUntil(read(db), 200);
    expect((await p.write(db, 200)).by).toBe("NO_ENDPOINT");
    await p.clock.runUntil(read(db), 200);
  });

  test("serves the call of an unknown function", async () => {
    const { p, db, node } = single("replica");
    await p.clock.runUntil(db.query("select f()"), 200);
    await p.clock.runUntil(db.discover());
    await p.clock.runUntil(db.query("select f()"), 200);
    await p.clock.runUntil(db.batch(["select f()"]), 200);
    expect(node.statements.filter((text) => text === "select f()")).toHaveLength(3);
  });

  test("serves no read that asks for the primary", async () => {
    const { p, db } = single("replica");
    await expect(p.clock.runUntil(db.query(SELECT, [], { readPreference: "primary" })))
      .rejects.toMatchObject({ code: "NO_ENDPOINT" });
  });

  test("is left by the next write once its address leads to a primary", async () => {
    const { p, db, leadTo } = single("replica");
    await p.clock.runUntil(db.query(SELECT));
    leadTo(p.node("primary"));
    await p.clock.advance(1_000);
    expect((await p.write(db, 500)).by).toBe("db");
  });

  test("in a switchover serves reads once it has the client's writes, and transactions wait", async () => {
    const { p, db, node, leadTo } = single("primary");
    await p.write(db);
    await p.clock.advance(2_000);
    await p.clock.runUntil(db.discover());
    const replica = p.node("replica", { replayedPosition: 900 });
    leadTo(replica);
    node.die();
    const read = db.query(SELECT);
    const transaction = db.transaction((tx) => tx.query(INSERT));
    await p.clock.advance(2_000);
    expect(replica.statements).toEqual([]);
    replica.facts.replayedPosition = 1_000;
    await p.clock.runUntil(read, 1_000);
    leadTo(Object.assign(p.node("primary"), { generation: 2 }));
    await p.clock.runUntil(transaction, 2_000);
    expect(replica.statements).toEqual([SELECT]);
  });
});

describe("a primary in read-only mode, while a write waits", () => {
  async function fenced(isolation = "read committed") {
    const s = single("primary");
    const { answer } = s.node;
    s.node.answer = (text, params) =>
      text.startsWith("show") ? rows({ isolation }) : answer(text, params);
    await s.p.write(s.db);
    s.node.facts.refusesWrites = true;
    expect(await s.p.write(s.db, 500)).toMatchObject({ ms: expect.closeTo(500, -2) });
    return s;
  }

  test.each(READS)("serves a %s at once", async (_, read) => {
    const { p, db } = await fenced();
    const startedAt = p.clock.now();
    await p.clock.runUntil(read(db), 30_000);
    expect(p.clock.now() - startedAt).toBeLessThanOrEqual(200);
  });

  test("a transaction moves at its first write, with its settings", async () => {
    const { p, db, leadTo } = await fenced();
    const SET = "set local lock_timeout = 5";
    const call = db.transaction(async (tx) => {
      for (const text of [SET, SELECT, INSERT]) await tx.query(text);
    });
    await p.clock.advance(3_000);
    const next = Object.assign(p.node("primary"), { generation: 2 });
    leadTo(next);
    await p.clock.runUntil(call, 2_000);
    expect(next.statements).toEqual(["begin", SET, INSERT, "commit"]);
  });

  test.each(POSTGRES_COMMENTS)(
    "a reserved transaction moves with comments: %j, %j",
    async (...pair) => {
      const { p, db, leadTo } = await fenced();
      const setup = [
        "begin",
        "set local lock_timeout = 5",
        "select set_config('a.b', '1', true)",
        "savepoint s",
      ];
      const spelled = (texts: string[]): string[] => texts.map((text) => commented(text, pair));
      const call = db.reserve(async (connection) => {
        for (const text of spelled([...setup, SELECT, INSERT, "commit"])) {
          await connection.query(text);
        }
      });
      await p.clock.advance(3_000);
      const next = Object.assign(p.node("primary"), { generation: 2 });
      leadTo(next);
      await p.clock.runUntil(call, 2_000);
      expect(next.statements).toEqual(spelled([...setup, INSERT, "commit"]));
    },
  );

  test.each(POSTGRES_COMMENTS)(
    "a reserved transaction that reads ends at once with comments: %j, %j",
    async (...pair) => {
      const { p, db } = await fenced();
      const startedAt = p.clock.now();
      await p.clock.runUntil(
        db.reserve(async (connection) => {
          for (const text of ["begin", SELECT, "commit"]) {
            await connection.query(commented(text, pair));
          }
        }),
        60_000,
      );
      expect(p.clock.now() - startedAt).toBeLessThanOrEqual(200);
    },
  );

  describe.each([
    ["repeatable read", SELECT],
    ["read committed", "select pg_advisory_xact_lock(1)"],
    ["read committed", "select price()"],
  ])("under %s, a transaction with %s", (isolation, text) => {
    test("waits before that statement, and runs once", async () => {
      const { p, db, node, leadTo } = await fenced(isolation);
      const next = Object.assign(p.node("primary"), { generation: 2 });
      p.clock.after(3_000, () => leadTo(next));
      await p.clock.runUntil(db.transaction(async (tx) => {
        await tx.query(text);
        await tx.query(INSERT);
      }));
      expect(node.statements).not.toContain(text);
      expect(next.statements).toEqual(["begin", text, INSERT, "commit"]);
    });

    test.each([2_000, 60_000])(
      "reads within a timeout of %i ms if the mode lasts",
      async (timeoutMs) => {
        const { p, db, node } = await fenced(isolation);
        await p.clock.runUntil(db.transaction((tx) => tx.query(text), { timeoutMs }));
        expect(node.statements.slice(-3)).toEqual(["begin", text, "commit"]);
      },
    );

    test("does not wait with readOnly", async () => {
      const { p, db } = await fenced(isolation);
      const startedAt = p.clock.now();
      await p.clock.runUntil(db.transaction((tx) => tx.query(text), { readOnly: true }));
      expect(p.clock.now() - startedAt).toBeLessThanOrEqual(200);
    });
  });
});
