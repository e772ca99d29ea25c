import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { RequestWatchdog } from "../../../src/async/request-watchdog.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { requestStage } from "../../support/stage/request.ts";

const timeoutMs = 2 ** 31 - 1;

describe("work with a distant deadline", () => {
  let place: RequestPlatform;
  beforeEach(() => void (place = new RequestPlatform()));
  afterEach(() => place[Symbol.dispose]());

  /** Starts `work` in a request, with a primary that never answers its statement. */
  async function start(work: (db: Holdfast) => Promise<unknown>) {
    const { db, a } = requestStage(place);
    const answer = a.answer;
    a.answer = (text, params) => text.includes("slow") ? "silence" : answer(text, params);
    const request = place.request(() => work(db));
    await place.clock.advance(1_000);
    const countsAfter = async (ms: number) => {
      await place.clock.advance(ms);
      await place.clock.runUntil(place.request(() => db.query("select 1")).answer);
      const { running, endpoints: [primary] } = db.stats();
      return { running, inFlight: primary?.inFlight };
    };
    return { request, countsAfter };
  }

  test.each(Object.entries<(db: Holdfast) => Promise<unknown>>({
    statement: (db) => db.execute("select slow", [], { timeoutMs }),
    transaction: (db) => db.transaction((tx) => tx.query("select slow"), { timeoutMs }),
    reservation: (db) => db.reserve((own) => own.query("select slow", [], { timeoutMs })),
  }))("a %s counts while its request lives, and not after it has ended", async (_, work) => {
    const { request, countsAfter } = await start(work);
    expect(await countsAfter(120_000)).toEqual({ running: 1, inFlight: 1 });
    request.cut();
    expect(await countsAfter(37_000)).toEqual({ running: 0, inFlight: 0 });
  });
});

test("a request's work shares one timer, which a critical section may hold up for 30 s", () => {
  const timers = new Set<object>();
  const neverFires = () => {
    const timer = { cancel: () => void timers.delete(timer) };
    timers.add(timer);
    return timer;
  };
  const watchdog = new RequestWatchdog({
    now: () => 0,
    after: neverFires,
    background: neverFires,
  });
  const request = {}, onAbandoned = () => expect.unreachable();
  const entries = [1, 2, 3].map(() => ({ until: Infinity, onAbandoned }));
  watchdog.add({ until: 31_000, onAbandoned }, 0, request);
  expect(timers.size).toBe(0);
  for (const entry of entries) watchdog.add(entry, 0, request);
  expect(timers.size).toBe(1);
  watchdog.sweep(31_000);
  for (const entry of entries) watchdog.remove(entry);
  expect(timers.size).toBe(0);
});
