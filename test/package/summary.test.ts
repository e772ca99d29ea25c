import { describe, expect, test } from "vitest";
import { type Report, summarise } from "../../scripts/summary.ts";

function file(status: string, ...statuses: string[]): Report["testResults"][number] {
  const assertionResults = statuses.map((s, index) => ({ status: s, fullName: `test ${index}` }));
  return { name: "a.test.ts", status, assertionResults };
}
const line = (code: number, ...testResults: Report["testResults"]): string =>
  summarise({ testResults }, code).line;

describe("summarise()", () => {
  test("counts passed tests", () => {
    expect(line(0, file("passed", "passed", "passed"))).toBe("2 passed, 0 failed");
  });
  test("counts failed tests", () => {
    expect(line(1, file("failed", "passed", "failed"))).toBe("1 passed, 1 failed");
  });
  test("lists failed tests, and files that did not load", () => {
    const report = { testResults: [file("failed", "passed", "failed"), file("failed")] };
    expect(summarise(report, 1).failures).toEqual(["a.test.ts > test 1", "a.test.ts"]);
  });
  test("gives the first line of each failure's error", () => {
    const failureMessages = ["AssertionError: expected 1 to be 2\n    at a.test.ts:3"];
    const assertionResults = [{ status: "failed", fullName: "adds", failureMessages }];
    const testResults = [
      { ...file("failed"), assertionResults },
      { ...file("failed"), message: "x".repeat(1_000) },
    ];
    expect(summarise({ testResults }, 1).failures).toEqual([
      "a.test.ts > adds: AssertionError: expected 1 to be 2",
      `a.test.ts: ${"x".repeat(300)}`,
    ]);
  });
  test("names the first unfinished test of a file whose worker ended", () => {
    const report = { testResults: [file("failed", "passed", "skipped", "pending", "pending")] };
    expect(summarise(report, 1).failures).toEqual([
      "a.test.ts > test 2: the worker process ended before this test finished",
    ]);
  });
  test("lists skipped tests", () => {
    const report = { testResults: [file("passed", "passed", "skipped", "todo", "pending")] };
    expect(summarise(report, 0).line).toBe("1 passed, 0 failed, 3 skipped");
    expect(summarise(report, 0).skipped).toEqual(["test 1", "test 2", "test 3"]);
  });
  test("counts a file that did not load as a failure", () => {
    expect(line(1, file("failed"), file("passed", "passed"))).toBe("1 passed, 1 failed");
  });
  test("counts a non-zero exit code without a failed test as a failure", () => {
    expect(line(1, file("passed", "passed"))).toBe("1 passed, 1 failed");
  });
  test("counts a missing report as a failure", () => {
    expect(summarise(undefined, 1).line).toBe("0 passed, 1 failed");
    expect(summarise(undefined, 0).line).toBe("0 passed, 1 failed");
  });
  test("counts a run without a passed test as a failure", () => {
    expect(line(0)).toBe("0 passed, 1 failed");
    expect(line(0, file("passed", "skipped"))).toBe("0 passed, 1 failed, 1 skipped");
  });
});
