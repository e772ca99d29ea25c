/** What a wait costs a request in timers, and how soon it ends, where requests cannot wake each other. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { MAX_POLL_MS } from "../../../src/time/poll-pause.ts";
import { RequestPlatform } from "../../support/request-platform.ts";
import { all, requests, type RequestStage, requestStage } from "../../support/stage/request.ts";
import { INSERT, promote, written } from "../../support/stage/waiting.ts";

let place: RequestPlatform;
let s: RequestStage;
let timers: number;
beforeEach(async () => {
  place = new RequestPlatform();
  const { clock } = place.runtime;
  const after = clock.after.bind(clock);
  clock.after = (delayMs, wake) => {
    timers++;
    return after(delayMs, wake);
  };
  s = requestStage(place, { buffer: {}, probe: { intervalMs: 0 } });
  await all(place, requests(place, s.db, 1, (session) => session.query(INSERT)));
  s.a.die();
  timers = 0;
});
afterEach(() => place[Symbol.dispose]());

const write = (count: number, callsEach = 1) =>
  requests(place, s.db, count, (session) => {
    return Promise.all(Array.from({ length: callsEach }, () => session.query(INSERT)));
  });

/** Promotes a replica after `outageMs`, and returns how much later the last request has ended. */
async function resumesAfterMs(
  waiting: ReturnType<typeof write>,
  outageMs: number,
): Promise<number> {
  await place.clock.advance(outageMs);
  promote(s);
  const promotedAt = place.clock.now();
  await all(place, waiting);
  return place.clock.now() - promotedAt;
}

test.each([[1, 1, 260], [1, 10, 520], [10, 1, 2_400]])(
  "%i requests of %i writes wait 14 s with at most %i timers",
  async (count, callsEach, most) => {
    await resumesAfterMs(write(count, callsEach), 14_000);
    expect(written(s.b)).toBe(count * callsEach);
    expect(timers).toBeLessThanOrEqual(most);
  },
);

test.each([[1, 1], [1, 5], [5, 1]].flatMap((calls) => [150, 420, 790].map((ms) => [...calls, ms])))(
  "%i requests of %i writes resume within a round after %i ms",
  async (count, callsEach, outageMs) => {
    expect(await resumesAfterMs(write(count, callsEach), outageMs)).toBeLessThan(150);
  },
);

test("after a long wait, one poll finds the new primary, and the next one every other request", async () => {
  expect(await resumesAfterMs(write(50, 2), 14_010)).toBeLessThan(2 * MAX_POLL_MS + 200);
  expect(written(s.b)).toBe(100);
});

test("after a long restart, all requests go on soon after the login that has found the server", async () => {
  const endedAt: number[] = [];
  const waiting = requests(place, s.db, 5, async (session) => {
    await session.query(INSERT);
    endedAt.push(place.clock.now());
  });
  await place.clock.advance(14_010);
  s.a.revive();
  await all(place, waiting);
  expect(Math.max(...endedAt) - Math.min(...endedAt)).toBeLessThan(150);
});

test("a request's other calls go on polling when its first one has given up", async () => {
  const waiting = requests(place, s.db, 1, async (session) => {
    const first = session.query(INSERT, [], { timeoutMs: 300 }).catch(() => undefined);
    const [, second] = await Promise.all([first, session.query(INSERT)]);
    return [second];
  });
  expect(await resumesAfterMs(waiting, 420)).toBeLessThan(150);
});
