import fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  type Buffering,
  type BufferingEvent,
  endsAt,
  mayAdmit,
  notBuffering,
  stepBuffering,
} from "../../../../src/failover/rules/buffering.ts";

const LIMITS = { windowMs: 100, minBetweenMs: 1_000, drain: 1 };

const LOST: BufferingEvent = { type: "lost", prolongsRest: false };
const STILL_LOST: BufferingEvent = { type: "lost", prolongsRest: true };
const FOUND: BufferingEvent = { type: "found" };
const ADMITTED: BufferingEvent = { type: "admitted" };
const ANSWERED: BufferingEvent = { type: "answered" };
const UNANSWERED: BufferingEvent = { type: "unanswered" };
const EMPTIED: BufferingEvent = { type: "emptied" };
const TICK: BufferingEvent = { type: "tick" };

function after(events: readonly BufferingEvent[], now = 0, from = notBuffering): Buffering {
  return events.reduce((buffer, event) => stepBuffering(buffer, event, now, LIMITS), from);
}

describe("buffering", () => {
  test("admits two calls after each response, and one after each call without a response", () => {
    const first = after([LOST, FOUND, ADMITTED]);
    expect(mayAdmit(first)).toBe(false);
    const second = after([ANSWERED, ADMITTED, ADMITTED], 0, first);
    expect([second.admitted, second.maxAdmitted, mayAdmit(second)]).toEqual([2, 2, false]);
    const third = after([UNANSWERED], 0, second);
    expect([third.admitted, third.maxAdmitted, mayAdmit(third)]).toEqual([1, 2, true]);
  });

  test("ends when the queue is empty only if there is a primary", () => {
    expect(after([LOST, EMPTIED]).phase).toBe("buffering");
    expect(after([LOST, FOUND, ADMITTED, EMPTIED])).toBe(notBuffering);
  });

  test("enters a cooldown after two windows without a primary", () => {
    const buffer = after([LOST]);
    expect(endsAt(buffer, LIMITS)).toBe(200);
    expect(after([TICK], 199, buffer)).toBe(buffer);
    const resting = after([TICK], 200, buffer);
    expect(resting).toMatchObject({ phase: "idle", noneBefore: 1_200 });
    expect(after([LOST], 1_199, resting)).toBe(resting);
    expect(after([LOST], 1_200, resting)).toMatchObject({ phase: "buffering", since: 1_200 });
  });

  test("extends the cooldown while the primary is reported as still lost", () => {
    const resting = after([STILL_LOST], 1_199, after([TICK], 200, after([LOST])));
    expect(after([STILL_LOST], 2_000, resting)).toMatchObject({ phase: "idle", noneBefore: 3_000 });
  });

  test("ends the cooldown when a primary is found, so that the next outage is buffered", () => {
    const resting = after([TICK], 200, after([LOST]));
    expect(after([FOUND, LOST], 300, resting)).toMatchObject({ phase: "buffering", since: 300 });
  });

  test("keeps its window if the primary is lost again while the queue drains", () => {
    const buffer = after([LOST], 50, after([LOST, FOUND, ADMITTED]));
    expect(buffer).toMatchObject({ phase: "buffering", since: 0, admitted: 0 });
  });

  test("returns the same state object for an event that changes nothing", () => {
    const buffer = after([LOST]);
    for (const event of [LOST, ANSWERED, UNANSWERED, EMPTIED, TICK]) {
      expect(after([event], 1, buffer)).toBe(buffer);
    }
    expect(after([FOUND])).toBe(notBuffering);
  });
});

test("for any events, admissions stay within the limit and buffering within two windows", () => {
  const event = fc.constantFrom(LOST, STILL_LOST, FOUND, ADMITTED, ANSWERED, UNANSWERED, EMPTIED);
  let most = 0;
  fc.assert(
    fc.property(fc.array(fc.tuple(event, fc.nat({ max: 80 })), { size: "large" }), (events) => {
      let now = 0;
      let buffer = notBuffering;
      for (const [one, afterMs] of events) {
        now += afterMs;
        buffer = after(one !== ADMITTED || mayAdmit(buffer) ? [one, TICK] : [TICK], now, buffer);
        expect(buffer.admitted).toBeGreaterThanOrEqual(0);
        expect(buffer.admitted).toBeLessThanOrEqual(buffer.maxAdmitted);
        if (buffer.phase === "buffering") expect(now).toBeLessThan(endsAt(buffer, LIMITS));
        most = Math.max(most, buffer.maxAdmitted);
      }
    }),
    { numRuns: 200 },
  );
  expect(most).toBeGreaterThan(1);
});
