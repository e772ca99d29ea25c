/**
 * Reads an `OptionError` as data, so that a test does not depend on its wording.
 *
 * @module
 */

import { OptionError, type OptionProblem } from "../../src/errors.ts";

/** The problems of the `OptionError` that `work` throws, or none if it returns. Any other error is rethrown. */
export function problemsOf(work: () => unknown): readonly OptionProblem[] {
  try {
    work();
  } catch (error) {
    if (error instanceof OptionError) return error.problems;
    throw error;
  }
  return [];
}

/** The paths of the options that `work` refuses. */
export function refusedPaths(work: () => unknown): string[] {
  return problemsOf(work).map(({ path }) => path);
}
