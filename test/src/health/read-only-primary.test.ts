/** A primary that refuses writes: in another process's switchover for a moment, with a full disk for hours. */

import { expect, test } from "vitest";
import { tooManyClients } from "../../../adapters/connectors/scripted/condition.ts";
import {
  readOnlyRefusal,
  type ScriptedConnector,
} from "../../../adapters/connectors/scripted/mod.ts";
import { type Request, RequestPlatform } from "../../support/request-platform.ts";
import { all, requests, requestStage } from "../../support/stage/request.ts";
import { errorOf, next, soloStage } from "../../support/stage/mod.ts";
import { followed, INSERT, promote, written } from "../../support/stage/waiting.ts";

/** It begins no more writes, and says so to whoever looks. Answers how it takes them again. */
function refuseWrites(server: ScriptedConnector): () => void {
  const { answer } = server;
  const report = server.report.bind(server);
  server.answer = (text, params) => text === INSERT ? readOnlyRefusal() : answer(text, params);
  server.report = () => ({ ...report(), refusesWrites: true });
  return () => {
    server.answer = answer;
    server.report = report;
  };
}

test("writes refused by a read-only primary wait for the next primary", async () => {
  const s = await followed();
  refuseWrites(s.a);
  const calls = Array.from({ length: 10 }, () => s.db.query(INSERT));
  await s.clock.advance(500);
  expect(s.db.stats().buffer).toMatchObject({ phase: "buffering", waiting: 10 });
  promote(s);
  const served = await s.clock.runUntil(Promise.all(calls));
  expect(new Set(served.map(({ servedBy }) => servedBy))).toEqual(new Set(["b"]));
  expect(written(s.b)).toBe(10);
});

test("a refused write runs on the same primary once it accepts writes again", async () => {
  const s = await followed();
  const takeAgain = refuseWrites(s.a);
  const call = s.db.query(INSERT);
  await s.clock.advance(500);
  takeAgain();
  expect((await s.clock.runUntil(call, 150)).servedBy).toBe("a");
});

test("a transaction skips a read-only primary, and its callback runs once on the next primary", async () => {
  const s = await followed();
  const connect = s.a.connect.bind(s.a);
  s.a.connect = async (options) => Object.assign(await connect(options), { onlyReads: true });
  s.a.cut();
  refuseWrites(s.a);
  let runs = 0;
  const call = s.db.transaction(async (tx) => {
    runs++;
    return (await tx.query(INSERT)).servedBy;
  });
  await s.clock.advance(500);
  expect(runs).toBe(0);
  promote(s);
  expect(await s.clock.runUntil(call)).toBe("b");
  expect(runs).toBe(1);
});

test("if the primary stays read-only, a write fails after half the window while reads continue", async () => {
  const s = await followed({ execution: { timeout: { queryMs: 60_000 } } });
  refuseWrites(s.a);
  const failing = errorOf(s, s.db.query(INSERT));
  await s.clock.advance(1_000);
  expect((await s.clock.runUntil(s.db.query("select 1"), 10)).servedBy).toBe("a");
  const hasty = await errorOf(s, s.db.query(INSERT, [], { timeoutMs: 1_000 }));
  expect(hasty).toMatchObject({ code: "DEADLINE", executed: "no" });
  expect(hasty.message).toContain('"a" is the primary, but refuses writes');
  expect(s.a.statements.filter((text) => text === INSERT).length).toBe(1);
  expect(await failing).toMatchObject({ code: "QUERY", sqlState: "25006", executed: "no" });
});

test("a write refused because its own session is read-only is not buffered", async () => {
  const s = soloStage({ buffer: {} });
  await s.clock.runUntil(s.db.discover());
  next(s.a, readOnlyRefusal(), readOnlyRefusal());
  expect(await errorOf(s, s.db.query(INSERT))).toMatchObject({ code: "QUERY", sqlState: "25006" });
  expect(s.db.stats().buffer).toMatchObject({ phase: "idle", admitted: 0 });
});

test("refused writes also wait for the next primary with request-scoped I/O", async () => {
  using place = new RequestPlatform();
  const s = requestStage(place, { buffer: {}, probe: { intervalMs: 0 } });
  await all(place, requests(place, s.db, 1, (session) => session.query(INSERT)));
  refuseWrites(s.a);
  const waiting = requests(place, s.db, 20, async (session) => {
    return (await session.query(INSERT)).servedBy;
  });
  await place.clock.advance(500);
  expect(s.db.stats().buffer).toMatchObject({ phase: "buffering", waiting: 20 });
  promote(s);
  expect(new Set(await all(place, waiting))).toEqual(new Set(["b"]));
  expect(place.crossings).toEqual([]);
});

test("reads waiting for a dead primary are served when it returns read-only", async () => {
  const s = await followed({ execution: { timeout: { queryMs: 60_000 } } });
  s.a.die();
  const read = s.db.query("select 1");
  await s.clock.advance(1_000);
  refuseWrites(s.a);
  s.a.revive();
  expect((await s.clock.runUntil(read)).servedBy).toBe("a");
});

test("a primary that stays read-only (full disk) serves reads and fails writes at once", async () => {
  const s = await followed();
  refuseWrites(s.a);
  await errorOf(s, s.db.query(INSERT));
  for (let n = 0; n < 100; n++) {
    const beganAt = s.clock.now();
    expect((await s.clock.runUntil(s.db.execute("select 1"))).servedBy).toBe("a");
    expect((await errorOf(s, s.db.query(INSERT))).code).toBe("QUERY");
    expect(s.clock.now() - beganAt).toBeLessThan(100);
    await s.clock.advance(5_000);
  }
});

test("transactions of a read-only role reuse pooled connections", async () => {
  const s = await followed({ pool: { max: 5 } });
  const connect = s.a.connect.bind(s.a);
  s.a.connect = async (options) => Object.assign(await connect(options), { onlyReads: true });
  s.a.cut();
  const before = s.a.connects;
  await s.clock.runUntil(Promise.all(Array.from({ length: 20 }, async () => {
    for (let n = 0; n < 10; n++) await s.db.transaction((tx) => tx.query("select 1"));
  })));
  expect(s.a.connects - before).toBeLessThan(20);
});

test("writes are buffered again for a switchover long after an earlier refusal", async () => {
  using place = new RequestPlatform();
  const s = requestStage(place, { buffer: {}, probe: { intervalMs: 0 } });
  const writing = (): Request<string>[] =>
    requests(place, s.db, 1, async (session) => (await session.query(INSERT)).servedBy);
  await all(place, writing());
  const takeAgain = refuseWrites(s.a);
  await expect(all(place, writing())).rejects.toMatchObject({ sqlState: "25006" });
  takeAgain();
  await place.clock.advance(3_600_000);
  expect(await all(place, writing())).toEqual(["a"]);
  refuseWrites(s.a);
  const waiting = writing();
  await place.clock.advance(500);
  promote(s);
  expect(await all(place, waiting)).toEqual(["b"]);
});

test("an inconclusive health check of a read-only primary does not restart buffering", async () => {
  const s = await followed();
  refuseWrites(s.a);
  await errorOf(s, s.db.query(INSERT));
  Object.assign(s.a, { loginRefusal: tooManyClients(), condition: "refusingLogins" });
  s.a.cut();
  await s.clock.runUntil(s.db.discover());
  s.a.condition = "up";
  const beganAt = s.clock.now();
  await errorOf(s, s.db.query(INSERT));
  expect(s.clock.now() - beganAt).toBeLessThan(200);
});

test("a connection that was read-only in an earlier switchover is checked again in the next", async () => {
  const s = await followed({ pool: { max: 1 } });
  let onlyReads = false;
  const connect = s.a.connect.bind(s.a);
  s.a.connect = async (options) =>
    Object.defineProperty(await connect(options), "onlyReads", { get: () => onlyReads });
  s.a.cut();
  for (const isOver of [false, true]) {
    onlyReads = !isOver;
    await s.clock.runUntil(s.db.transaction((tx) => tx.query("select 1")));
  }
  onlyReads = true;
  refuseWrites(s.a);
  const write = s.db.transaction(async (tx) => (await tx.query(INSERT)).servedBy);
  await s.clock.advance(500);
  promote(s);
  expect(await s.clock.runUntil(write)).toBe("b");
});
