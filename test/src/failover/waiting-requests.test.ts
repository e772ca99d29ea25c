import { afterEach, beforeEach, expect, test } from "vitest";
import { type Request, RequestPlatform } from "../../support/request-platform.ts";
import { all, requests, type RequestStage, requestStage } from "../../support/stage/request.ts";
import { caught, stage } from "../../support/stage/mod.ts";
import { INSERT, promote, written } from "../../support/stage/waiting.ts";

let place: RequestPlatform;
let s: RequestStage;
beforeEach(async () => {
  place = new RequestPlatform();
  s = requestStage(place, { buffer: {}, probe: { intervalMs: 0 } });
  await all(place, requests(place, s.db, 1, (session) => session.query(INSERT)));
});
afterEach(() => place[Symbol.dispose]());

test("requests wait for the new primary without sharing promises", async () => {
  s.a.die();
  const before = s.looks();
  const waiting = requests(place, s.db, 20, async (session) => {
    return (await session.query(INSERT)).servedBy;
  });
  await place.clock.advance(1_000);
  expect(s.db.stats().buffer).toMatchObject({ phase: "buffering", waiting: 20 });
  // One of them asks for all: two endpoints that answer, ten times a second.
  expect(s.looks() - before).toBeLessThan(30);
  promote(s);
  expect(new Set(await all(place, waiting))).toEqual(new Set(["b"]));
  expect(written(s.b)).toBe(20);
  expect(s.db.stats().buffer).toMatchObject({ phase: "idle", waiting: 0, bytes: 0, admitted: 20 });
  await place.clock.advance(10_000);
  expect([s.a.open, s.b.open, s.c.open]).toEqual([0, 0, 0]);
  expect(s.db.stats().running).toBe(0);
  expect(place.crossings).toEqual([]);
});

test("the queue slots of cancelled requests are freed", async () => {
  s.a.die();
  const dead = requests(place, s.db, 5, (session) => session.query(INSERT, [], { timeoutMs: 500 }));
  await place.clock.advance(100);
  expect(s.db.stats().buffer.waiting).toBe(5);
  for (const one of dead) one.cut();
  // Whoever comes long after their time strikes them out.
  await place.clock.advance(7_000);
  const late = requests(place, s.db, 1, (session) => session.query(INSERT));
  await place.clock.advance(2_000);
  expect(s.db.stats().buffer.waiting).toBe(1);
  promote(s);
  await all(place, late);
  expect(s.db.stats().buffer).toMatchObject({ waiting: 0, bytes: 0 });
});

test("300 requests wait, and each writes once to the new primary", async () => {
  s.a.die();
  const waiting = requests(place, s.db, 300, (session) => session.query(INSERT));
  await place.clock.advance(1_000);
  expect(s.db.stats().buffer).toMatchObject({ waiting: 300, refused: 0 });
  promote(s);
  await all(place, waiting);
  expect(written(s.b)).toBe(300);
});

test("a request waits no longer than its deadline", async () => {
  s.a.die();
  const [error] = await all(
    place,
    requests(place, s.db, 1, (session) => caught(session.query(INSERT, [], { timeoutMs: 700 }))),
  );
  expect(error?.code).toBe("DEADLINE");
  expect(s.db.stats().buffer).toMatchObject({ waiting: 0, expired: 1 });
});

// Found by waiting-room.properties.test.ts, seed 1385731725.
test("a released call keeps its deadline while another call holds the half-open trial", async () => {
  const { a, db, clock } = stage({
    buffer: { windowMs: 1_000, minBetweenMs: 2_000 },
    probe: { intervalMs: 500, timeoutMs: 200 },
    execution: { timeout: { connectionMs: 120 } },
  }, { persistentIO: false });
  const write = async (timeoutMs: number): Promise<number> => {
    const startedAt = clock.now();
    await using session = db.session({ waitUntil: () => {} });
    await session.query(INSERT, [], { timeoutMs }).catch(() => {});
    return clock.now() - startedAt;
  };
  a.die();
  await clock.runUntil(write(5));
  await clock.advance(460);
  a.revive();
  const writing = Promise.all([write(150), write(150)]);
  await clock.advance(1);
  a.cut();
  expect(Math.max(...await clock.runUntil(writing))).toBeLessThanOrEqual(150);
});

test("a request's expired wait does not fail a request an hour later", async () => {
  using elsewhere = new RequestPlatform();
  const own = requestStage(elsewhere, { buffer: {}, probe: { intervalMs: 0 } });
  const writing = (timeoutMs: number): Request<string>[] =>
    requests(elsewhere, own.db, 1, async (session) => {
      return (await session.query(INSERT, [], { timeoutMs })).servedBy;
    });
  await all(elsewhere, writing(8_000));
  own.a.die();
  await expect(all(elsewhere, writing(1_000))).rejects.toMatchObject({ code: "DEADLINE" });
  own.a.revive();
  await elsewhere.clock.advance(3_600_000);
  expect(await all(elsewhere, writing(8_000))).toEqual(["a"]);
});
