import fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  MAX_TRIES,
  mayAttemptPromotion,
  noPromotionAttempts,
  type PromotionAttempts,
  type PromotionAttemptsEvent,
  stepPromotionAttempts,
} from "../../../../src/failover/rules/promotion-attempts.ts";

/** Tries as soon as it may, each ending as told; the pauses between an end and the next beginning. */
function run(
  ends: readonly ("failed" | "postponed")[],
): { after: PromotionAttempts; pauses: number[] } {
  let now = 1_000;
  let after = noPromotionAttempts;
  const pauses: number[] = [];
  for (const type of ends) {
    if (after.phase === "over") break;
    const from = now;
    now = Math.max(now, after.dueAt);
    pauses.push(now - from);
    after = stepPromotionAttempts(
      stepPromotionAttempts(after, { type: "begun" }, now),
      { type },
      now,
    );
  }
  return { after, pauses: pauses.slice(1) };
}

describe("promotion attempts in one outage", () => {
  test("stop after three failures, with growing delays between them", () => {
    const { after, pauses } = run(["failed", "failed", "failed", "failed"]);
    expect(pauses).toEqual([5_000, 10_000]);
    expect(after.phase).toBe("over");
    expect(mayAttemptPromotion(after, Infinity)).toBe(false);
  });

  test("a postponed attempt is no failure, and its backoff is capped at 30 s", () => {
    const { after, pauses } = run(Array.from({ length: 9 }, () => "postponed" as const));
    expect(pauses).toEqual([1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000, 30_000]);
    expect(after).toMatchObject({ phase: "waiting", failed: 0 });
  });

  test("a second start, or a result without a running attempt, changes nothing", () => {
    const trying = stepPromotionAttempts(noPromotionAttempts, { type: "begun" }, 0);
    expect(stepPromotionAttempts(trying, { type: "begun" }, 0)).toBe(trying);
    expect(stepPromotionAttempts(noPromotionAttempts, { type: "failed" }, 0)).toBe(
      noPromotionAttempts,
    );
    expect(stepPromotionAttempts(noPromotionAttempts, { type: "postponed" }, 0)).toBe(
      noPromotionAttempts,
    );
  });

  test("for any events, at most three attempts fail and none starts early", () => {
    const anyEvent: fc.Arbitrary<PromotionAttemptsEvent> = fc.record({
      type: fc.constantFrom("begun", "failed", "postponed"),
    });
    const anyHistory = fc.array(fc.record({ event: anyEvent, pause: fc.nat(40_000) }));
    fc.assert(fc.property(anyHistory, (history) => {
      let now = 0;
      let state = noPromotionAttempts;
      let failures = 0;
      for (const { event, pause } of history) {
        now += pause;
        const before = state;
        state = stepPromotionAttempts(before, event, now);
        if (state.failed > before.failed) failures++;
        if (state.phase === "trying" && before.phase !== "trying") {
          expect(now).toBeGreaterThanOrEqual(before.dueAt);
        }
      }
      expect(failures).toBeLessThanOrEqual(MAX_TRIES);
      expect(state.phase === "over").toBe(failures === MAX_TRIES);
    }));
  });
});
