/**
 * Formats errors for Neon's clients, which parse PostgreSQL's error fields at status 400 and otherwise show the body.
 *
 * @module
 */

import type { ProblemWithStatus } from "../../../shared/api-format/problem-of.ts";

/** PostgreSQL's optional error fields, each set to `null` as its default. */
const NULL_FIELDS = Object.fromEntries(
  ("detail hint position internalPosition internalQuery where schema table column dataType constraint " +
    "file line routine").split(" ").map((name) => [name, null]),
);

/**
 * Converts an error response to Neon's format. Database errors, including conflicts, get status 400. Other errors, such
 * as an outage, keep their status so that they are not mistaken for a bad statement. The field `error` holds the same
 * details as on the other routes.
 */
export function neonRefusal({ status, problem }: ProblemWithStatus): {
  readonly status: number;
  readonly body: object;
} {
  const { message, code, database } = problem;
  if (status >= 499 || (database === undefined && status !== 400)) {
    return { status, body: { message, error: problem } };
  }
  const { position, ...fields } = database ?? { code };
  return {
    status: 400,
    body: {
      message,
      severity: "ERROR",
      ...NULL_FIELDS,
      ...fields,
      // PostgreSQL and Neon's proxy both send the position as a string.
      position: position === undefined ? null : String(position),
      error: problem,
    },
  };
}
