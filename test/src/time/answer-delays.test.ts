import { expect, test } from "vitest";
import { AnswerDelays } from "../../../src/pool/pipelining/rules/answer-delays.ts";

function marginAfter(lateMs: (n: number) => number, delays = new AnswerDelays()): number {
  for (let n = 1; n <= 100; n++) delays.recordJitter(lateMs(n));
  return delays.marginMs;
}

test("the margin follows typical response delays and ignores outliers", () => {
  const delays = new AnswerDelays();
  expect(marginAfter((n) => n % 4 * 8, delays)).toBeGreaterThan(24);
  expect(marginAfter((n) => n % 10 === 0 ? 5_000 : 0, delays)).toBeLessThan(4);
});

test("unreadMs() is the time since the last late timer was set, or 0 if timers are on time", () => {
  const delays = new AnswerDelays();
  delays.timerSet(0, 5);
  expect([6, 30].map((now) => delays.unreadMs(now))).toEqual([0, 30]);
  delays.timerSet(30, 5);
  delays.timerSet(60, 5);
  expect(delays.unreadMs(61)).toBe(31);
  delays.timerSet(65, 5);
  expect(delays.unreadMs(66)).toBe(0);
  delays.timerStopped();
  expect(delays.unreadMs(999)).toBe(0);
});
