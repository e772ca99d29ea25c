/**
 * Partial commits: a procedure, a script or concurrent DDL may have committed a part of its work before its error.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import type { Outcome } from "../model/outcome.ts";
import type { Classification } from "../model/statement.ts";

/** The parts of a classification that decide this. */
export interface Running extends Pick<Classification, "queryType" | "intent" | "statements"> {
  /** It is DDL that PostgreSQL runs in several transactions. */
  readonly isConcurrent?: boolean;
}

/**
 * Turns "did not run" into "unknown" if a part may be committed.
 *
 * A database rolls back only the statement that failed. A procedure (`CALL`, `DO`) may have committed before,
 * and so may a script: `insert …; commit; insert …`. CREATE INDEX CONCURRENTLY leaves an invalid index. All are
 * then ambiguous (law 4).
 */
export function allowPartialCommit(outcome: Outcome, failure: Failure, running: Running): Outcome {
  // The client refuses a COPY only when the server has come to it.
  const hasBegun = failure.origin === "server" || failure.code === "COPY_UNSUPPORTED";
  if (outcome.executed !== "no" || !hasBegun) return outcome;
  if (failure.phase === "connecting" || running.intent === "read") return outcome;
  const isScript = running.statements > 1;
  const isProcedure = running.queryType === "procedure" && !refusedAtOnce(failure);
  const isHalfDone = running.isConcurrent === true && !BEFORE_FIRST_COMMIT.test(failure.code ?? "");
  return isScript || isProcedure || isHalfDone ? { ...outcome, executed: "unknown" } : outcome;
}

/** Refusals of concurrent DDL as it is written: not supported, not in this transaction or state, a wrong name or text. */
const BEFORE_FIRST_COMMIT = /^(?:0A|25|2B|3F|42|55000)/;

/**
 * Whether a procedure was refused before it began. An error from inside a procedure names its place (`where`),
 * but not every later error does: a deferred constraint is checked after the procedure's end, when a part may
 * be committed.
 */
function refusedAtOnce({ code, report = {} }: Failure): boolean {
  // PostgreSQL applies a new `default_transaction_read_only` only between two messages of a client. MySQL's
  // `read_only` can change at any time.
  if (code === "25006") return true;
  const { where, position, routine } = report;
  // Only an error in the client's own text has a position, and parameters are read before anything runs.
  if (where !== undefined) return /^unnamed portal parameter \$\d+/.test(where);
  return position !== undefined || routine === "aclcheck_error";
}
