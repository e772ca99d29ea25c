/**
 * Converts any error to the status and body of an HTTP error response.
 *
 * @module
 */

import { withoutAddresses } from "../../../src/outcomes/address.ts";
import { describeProblem } from "../../../src/ports/inspector.ts";
import {
  type ErrorCode,
  type HoldfastError,
  isHoldfastError,
  type OptionProblem,
  type ServerReport,
} from "../../../mod.ts";
import type { Problem } from "./problem.ts";

/** An error as JSON, with its HTTP status. */
export interface ProblemWithStatus {
  readonly status: number;
  readonly problem: Problem;
}

/**
 * The HTTP status of each error code. 502, 503 and 504 are reserved for requests that are safe to repeat, because
 * proxies and HTTP clients retry them automatically. 499 is nginx's status for a client that has disconnected.
 */
export const STATUSES: Readonly<Record<ErrorCode, number>> = {
  OPTION: 400,
  USAGE: 400,
  PARAMETER: 400,
  BOOKMARK: 400,
  QUERY: 400,
  CONFLICT: 409,
  KEY_REUSED: 409,
  FAILOVER: 409,
  ABORTED: 499,
  AMBIGUOUS_WRITE: 500,
  UNREPLICATED_WRITE: 500,
  UNREADABLE_OUTCOME: 500,
  ROW_COUNT: 500,
  INVALID_ROW: 500,
  AFTER_COMMIT: 500,
  CLOSED: 503,
  NO_ENDPOINT: 503,
  CIRCUIT_OPEN: 503,
  NO_PRIMARY: 503,
  EXHAUSTED: 503,
  UNAVAILABLE: 503,
  STORE: 503,
  DEADLINE: 504,
};

/**
 * The fields that subclasses add to `HoldfastError`. They are read without `instanceof`, which fails for errors from
 * another copy of the package.
 */
interface SubclassFields extends Omit<ServerReport, "severity" | "routine" | "where"> {
  readonly problems?: readonly OptionProblem[] | undefined;
}

const REPORT_FIELDS = [
  "severity",
  "detail",
  "hint",
  "position",
  "schema",
  "table",
  "column",
  "constraint",
  "routine",
  "where",
] as const;

/** Converts an error to a response. Only holdfast's own errors are shown: other messages could contain secrets. */
export function problemOf(error: unknown): ProblemWithStatus {
  if (isHoldfastError(error)) {
    return { status: STATUSES[error.code] ?? 500, problem: toProblem(error) };
  }
  const name = error instanceof Error || error instanceof DOMException ? error.name : "";
  // An error from outside holdfast does not show whether the statement ran.
  const executed = "unknown";
  if (name === "AbortError") {
    const problem: Problem = { code: "ABORTED", message: "The request was aborted", executed };
    return { status: STATUSES.ABORTED, problem };
  }
  const message = "An internal error occurred: see the log of the HTTP API";
  return { status: 500, problem: { code: "INTERNAL", message, executed } };
}

function toProblem(error: HoldfastError): Problem {
  const { code, message, executed, kind, endpoint, attempts, retryAfterMs, statement } = error;
  const detailed = error as HoldfastError & SubclassFields;
  const { sqlState, problems } = detailed;
  return {
    code,
    message: code === "QUERY" ? message : withoutAddresses(message),
    executed,
    ...(kind === undefined ? {} : { kind }),
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(attempts === 0 ? {} : { attempts }),
    // `retryAfterMs` is Infinity for a circuit that an operator holds open, and JSON cannot represent Infinity.
    ...(retryAfterMs === undefined || !Number.isFinite(retryAfterMs) ? {} : { retryAfterMs }),
    ...(statement === undefined ? {} : { statement }),
    ...(sqlState === undefined ? {} : { database: { ...reportOf(detailed), code: sqlState } }),
    ...(problems === undefined ? {} : {
      problems: problems.map(({ path, value, allowed }) => ({
        path,
        message: describeProblem({ value, allowed }),
      })),
    }),
  };
}

function reportOf(error: HoldfastError & SubclassFields): ServerReport {
  return Object.fromEntries(
    REPORT_FIELDS.flatMap((name) => error[name] === undefined ? [] : [[name, error[name]]]),
  ) as ServerReport;
}
