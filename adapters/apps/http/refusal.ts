/**
 * Errors that the HTTP API raises itself, usually before it calls the database client.
 *
 * @module
 */

import type { Executed } from "../../../mod.ts";
import type { BodyProblem, Problem, RefusalCode } from "../../shared/api-format/problem.ts";
import { problemOf, type ProblemWithStatus } from "../../shared/api-format/problem-of.ts";

/** The optional details of a `Refusal`. */
export interface RefusalDetails {
  readonly problems?: readonly BodyProblem[];
  readonly retryAfterMs?: number;
  /** Whether the statement ran despite the error. @default {"no"} */
  readonly executed?: Executed;
}

/** In a `Refusal`, `USAGE` means a conflict with the current state (409). The client's own `UsageError` is a 400. */
type RefusalOrUsageCode = RefusalCode | "USAGE";

/** The HTTP status for each code. */
export const REFUSAL_STATUS: Readonly<Record<RefusalOrUsageCode, number>> = {
  MALFORMED: 400,
  UNAUTHENTICATED: 401,
  FORBIDDEN: 403,
  NOT_ALLOWED: 403,
  NOT_FOUND: 404,
  TOO_SLOW: 408,
  USAGE: 409,
  TOO_LARGE: 413,
  TOO_MANY: 429,
  INTERNAL: 500,
  NOT_CONFIGURED: 501,
};

/** An error with which the HTTP API rejects a request. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  readonly code: RefusalOrUsageCode;
  readonly facts: RefusalDetails;

  constructor(code: RefusalOrUsageCode, message: string, facts: RefusalDetails = {}) {
    super(message);
    this.code = code;
    this.facts = facts;
  }
}

/** Converts any thrown value to an HTTP status and an error body that is safe to show to the caller. */
export function toProblem(error: unknown): ProblemWithStatus {
  if (!(error instanceof Refusal)) return problemOf(error);
  const { code, message, facts } = error;
  const problem: Problem = { code, message, executed: "no", ...facts };
  return { status: REFUSAL_STATUS[code], problem };
}
