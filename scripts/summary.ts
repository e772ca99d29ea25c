/**
 * Summarises a test run from vitest's JSON report.
 *
 * @module
 */

/** The part of vitest's JSON report that is read here. */
export interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message?: string;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly fullName: string;
      readonly failureMessages?: readonly string[] | null;
    }[];
  }[];
}

/** The counts of a run. */
export interface Summary {
  readonly passed: number;
  readonly failed: number;
  /** The failed tests, each after its file, and the files that failed without a failed test. Each has its reason. */
  readonly failures: readonly string[];
  /** The full names of the tests that were not run. */
  readonly skipped: readonly string[];
  /** The last line to print. */
  readonly line: string;
}

const MAX_REASON_LENGTH = 300;

/** Adds the first line of the error, because the end of a long log may be all that is kept of it. */
function withReason(name: string, message = ""): string {
  const [reason] = message.split("\n", 1);
  return reason ? `${name}: ${reason.slice(0, MAX_REASON_LENGTH)}` : name;
}

/** Vitest gives no reason for a crashed worker, and reports the tests that it left unfinished as pending. */
function failureOfFile({ name, message, assertionResults }: Report["testResults"][number]): string {
  const unfinished = assertionResults.find((test) => test.status === "pending");
  if (message || !unfinished) return withReason(name, message);
  return `${name} > ${unfinished.fullName}: the worker process ended before this test finished`;
}

/**
 * Counts the results of a run. A file that failed without a failed test, for example on import, counts as one failure.
 * A run without other failures counts one if its exit code is not 0 (an unhandled error, a crash) or if no test passed.
 */
export function summarise(report: Report | undefined, exitCode: number): Summary {
  const files = report?.testResults ?? [];
  const tests = files.flatMap((file) => file.assertionResults);
  const passed = tests.filter((test) => test.status === "passed").length;
  const skipped = tests
    .filter((test) => test.status !== "passed" && test.status !== "failed")
    .map((test) => test.fullName);
  const failures = files.flatMap((file) => {
    const names = file.assertionResults
      .filter((test) => test.status === "failed")
      .map((test) => withReason(`${file.name} > ${test.fullName}`, test.failureMessages?.[0]));
    const hasFailedAlone = names.length === 0 && file.status === "failed";
    return hasFailedAlone ? [failureOfFile(file)] : names;
  });

  let failed = failures.length;
  if (failed === 0 && (exitCode !== 0 || passed === 0)) failed = 1;
  const tail = skipped.length === 0 ? "" : `, ${skipped.length} skipped`;
  return { passed, failed, failures, skipped, line: `${passed} passed, ${failed} failed${tail}` };
}
