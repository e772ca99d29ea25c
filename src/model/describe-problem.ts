/**
 * The wording of an invalid option or argument.
 *
 * @module
 */

/** "expected a list, but got 7". Both fields are noun phrases. Advice that follows a full stop in `allowed` stays last. */
export function describeProblem(
  problem: { readonly value: string; readonly allowed: string },
): string {
  return `expected ${problem.allowed}`.replace(
    /\. |$/,
    (end) => `, but got ${problem.value}${end}`,
  );
}
