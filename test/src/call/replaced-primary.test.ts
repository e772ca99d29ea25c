/** Calls that are under way on a primary when holdfast learns of its successor. */

import { describe, expect, test } from "vitest";
import type { Holdfast } from "../../../mod.ts";
import { caught, soloStage, type Stage, stage } from "../../support/stage/mod.ts";
import { placed } from "../../support/stage/positions.ts";
import { INSERT, promote, written } from "../../support/stage/waiting.ts";

/** Starts a call whose statement `a` answers after `ms`, and lets it be sent. */
async function slowly<T>(
  s: Pick<Stage, "a" | "clock">,
  ms: number,
  call: () => Promise<T>,
  slow = /^(insert|select)/,
): Promise<{ readonly done: Promise<T> }> {
  const usual = s.a.answer;
  s.a.answer = (text, params) => {
    if (slow.test(text)) {
      s.a.latencyMs = ms;
      s.a.answer = usual;
      queueMicrotask(() => s.a.latencyMs = 1);
    }
    return usual(text, params);
  };
  const done = call();
  await s.clock.advance(20);
  return { done };
}

async function known<S extends Pick<Stage, "db" | "clock">>(s: S): Promise<S> {
  await s.clock.runUntil(s.db.discover());
  return s;
}

async function replace(s: Stage): Promise<void> {
  promote(s);
  await known(s);
  expect(s.db.stats().primary).toBe("b");
}

const WRITES: [string, (db: Holdfast) => Promise<unknown>, RegExp][] = [
  ["a write", (db) => db.query(INSERT), /^insert/],
  ["a COMMIT", (db) => db.transaction((tx) => tx.query(INSERT)), /^commit/],
  ["a batch", (db) => db.batch([{ text: INSERT }, { text: INSERT }]), /^commit/],
  ["a write on a reserved connection", async (db) => (await db.reserve()).query(INSERT), /^insert/],
];

describe.each(WRITES)("%s", (_, write, slow) => {
  test("that the old primary acknowledges after the failover is detected is ambiguous", async () => {
    const s = await known(stage());
    const { done } = await slowly(s, 50, () => caught(write(s.db)), slow);
    await replace(s);
    const error = await s.clock.runUntil(done);
    expect(error).toMatchObject({ name: "AmbiguousWriteError", endpoint: "a" });
    expect(error.message).toContain("The primary was replaced");
    expect(written(s.b)).toBe(0);
  });

  test("that hangs on a frozen primary is ambiguous soon after the failover is detected", async () => {
    const s = await known(stage());
    const { done } = await slowly(s, 60_000, () => caught(write(s.db)), slow);
    s.a.condition = "silent";
    await s.clock.advance(9_000);
    await replace(s);
    expect(await s.clock.runUntil(done, 250)).toMatchObject({ name: "AmbiguousWriteError" });
  });
});

test("a write that is acknowledged before the failover is detected succeeds", async () => {
  const s = await known(stage());
  const { done } = await slowly(s, 50, () => s.db.query(INSERT));
  promote(s);
  expect(await s.clock.runUntil(done)).toMatchObject({ servedBy: "a" });
});

test("an idempotent write runs again on the new primary", async () => {
  const s = await known(stage());
  const { done } = await slowly(s, 50, () => s.db.query(INSERT, [], { idempotent: true }));
  await replace(s);
  expect(await s.clock.runUntil(done)).toMatchObject({ servedBy: "b", attempts: 2 });
});

test("a transaction that hangs on the old primary fails with executed: no", async () => {
  const s = await known(stage());
  const work = () => caught(s.db.transaction((tx) => tx.query(INSERT)));
  const { done } = await slowly(s, 60_000, work);
  await replace(s);
  const error = await s.clock.runUntil(done, 1_000);
  expect(error).toMatchObject({ code: "UNAVAILABLE", executed: "no" });
});

test.each([["primary", "b"], ["primaryPreferred", "a"]] as const)(
  "a %s read in flight on the old primary is finally served by %s",
  async (readPreference, servedBy) => {
    const s = await known(stage({ readPreference }));
    const { done } = await slowly(s, 50, () => s.db.query("select 1"));
    await replace(s);
    expect(await s.clock.runUntil(done)).toMatchObject({ servedBy });
  },
);

test("a session's read in flight on the old primary is retried on the new primary", async () => {
  const s = await known(placed({ readPreference: "primaryPreferred" }));
  const first = s.db.session();
  await s.clock.runUntil(first.query(INSERT));
  const session = s.db.session({ bookmark: await s.clock.runUntil(first.bookmark()) });
  const { done } = await slowly(s, 50, () => session.query("select 1"));
  await replace(s);
  expect(await s.clock.runUntil(done)).toMatchObject({ servedBy: "b" });
});

test("a read-only transaction completes on the old primary", async () => {
  const s = await known(stage());
  const work = () => s.db.transaction((tx) => tx.query("select 1"), { readOnly: true });
  const { done } = await slowly(s, 2_000, work);
  await replace(s);
  expect(await s.clock.runUntil(done)).toMatchObject({ servedBy: "a" });
});

describe.each([
  ["was shut down", ({ a }: Stage): void => void (a.condition = "refusing")],
  ["refuses writes for a switchover", ({ a }: Stage): void => {
    a.report = () => ({ role: "primary", generation: 1, refusesWrites: true });
  }],
])("when the old primary %s", (_, stop) => {
  async function outcomeAfter(ms: number): Promise<unknown> {
    const s = await known(stage());
    const { done } = await slowly(s, ms, () => s.db.query(INSERT).catch((error) => error));
    stop(s);
    await known(s);
    await replace(s);
    return await s.clock.runUntil(done);
  }

  test("a write acknowledged just after the failover is detected succeeds", async () => {
    expect(await outcomeAfter(100)).toMatchObject({ servedBy: "a" });
  });

  test("a write acknowledged seconds after the failover is detected is ambiguous", async () => {
    expect(await outcomeAfter(3_000)).toMatchObject({ name: "AmbiguousWriteError" });
  });
});

test("a long read that began before a switchover completes on the old primary", async () => {
  const s = await known(stage());
  const { done } = await slowly(s, 9_000, () => s.db.query("select 1"));
  s.a.report = () => ({ role: "primary", generation: 1, refusesWrites: true });
  await known(s);
  await replace(s);
  expect(await s.clock.runUntil(done)).toMatchObject({ servedBy: "a", attempts: 1 });
});

describe("a failover behind one address", () => {
  /** Connections know their server, as those of `holdfast/postgres` do, or lead through a pooler. */
  async function address(kind: "named" | "unnamed" | "pooled") {
    const s = soloStage();
    const server = (): string => `server ${s.a.generation}`;
    const connect = s.a.connect.bind(s.a);
    s.a.report = () => ({ role: "primary", generation: s.a.generation ?? 0, server: server() });
    s.a.connect = async (options) => {
      const backend = { server: server(), received: 0, idleAmong: () => Promise.resolve([]) };
      const facts = { named: { backend }, unnamed: {}, pooled: { processId: undefined } };
      return Object.assign(await connect(options), facts[kind]);
    };
    return await known(s);
  }

  describe.each(["named", "unnamed", "pooled"] as const)("on a %s connection", (kind) => {
    test("a write that hangs on the old primary is ambiguous, and a read runs again", async () => {
      const s = await address(kind);
      const write = await slowly(s, 60_000, () => caught(s.db.query(INSERT)));
      const read = await slowly(s, 60_000, () => s.db.query("select 1"));
      await known(s);
      s.a.generation = 2;
      await known(s);
      expect(await s.clock.runUntil(Promise.all([write.done, read.done]), 2_000))
        .toMatchObject([{ name: "AmbiguousWriteError" }, { attempts: 2 }]);
    });

    test("a transaction on the old primary gets no COMMIT", async () => {
      const s = await address(kind);
      const error = await s.clock.runUntil(caught(s.db.transaction(async (tx) => {
        await tx.query(INSERT);
        await s.db.discover();
        s.a.generation = 2;
        await s.db.discover();
      })));
      expect(error).toMatchObject({ code: "UNAVAILABLE", executed: "no" });
      expect(s.a.statements).not.toContain("commit");
    });

    test("a long write that reached the new primary before the failover is detected succeeds", async () => {
      const s = await address(kind);
      await s.clock.advance(10);
      if (kind !== "pooled") s.a.cut();
      s.a.generation = 2;
      const { done } = await slowly(s, 5_000, () => s.db.query(INSERT));
      await known(s);
      expect(await s.clock.runUntil(done)).toMatchObject({ attempts: 1 });
    });
  });

  test("a different server on the same timeline does not interrupt a write", async () => {
    const s = await address("named");
    const { done } = await slowly(s, 5_000, () => s.db.query(INSERT));
    s.a.report = () => ({ role: "primary", generation: 1, server: "another node" });
    await known(s);
    expect(await s.clock.runUntil(done)).toMatchObject({ attempts: 1 });
  });
});
