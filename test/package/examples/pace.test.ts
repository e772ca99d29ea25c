import { describe, expect, test } from "vitest";
import { paceFor, paceInWords } from "../../../examples/demo/pace.ts";

describe("paceFor()", () => {
  test("paceFor() uses the default timings for long runs, and shortens them for short runs", () => {
    const unhurried = paceFor(300);
    expect(unhurried).toEqual({
      balance: "roundRobin",
      rampMs: 10_000,
      recovery: { attemptsPerRung: 2, backoffMs: 500 },
      outlier: { baseEjectionMs: 5_000 },
    });
    expect(paceFor(3_600)).toEqual(unhurried);
    expect(paceFor(30)).toMatchObject({ rampMs: 3_000, recovery: { attemptsPerRung: 1 } });
  });
});

describe("paceInWords()", () => {
  test("paceInWords() lists each changed setting with its default", () => {
    expect(paceInWords(paceFor(30))).toBe(
      "options (default): roundRobin (p2c), ramp 3 s (10), ejection 3 s (5), tries 1 (2), backoff 0.3 s (0.5)",
    );
    expect(paceInWords(paceFor(300))).toBe("options (default): roundRobin (p2c)");
  });
});
