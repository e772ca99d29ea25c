/**
 * Error classification: a connector's failure → an outcome. All other files of this folder are tables and rules
 * for it.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import type { Outcome } from "../model/outcome.ts";
import type { Dialect } from "../model/statement.ts";
import { judgeClient } from "./client.ts";
import { isOtherRequestIo, judgeOtherRequestIo } from "./other-request-io.ts";
import { allowPartialCommit, type Running } from "./procedure-doubt.ts";
import { judgeMysql } from "./mysql.ts";
import { judgeNetwork } from "./network.ts";
import { FULL } from "./outcome.ts";
import { poolerRefusal } from "./pooler.ts";
import { judgePostgres } from "./postgres.ts";

/**
 * Turns a failure into kind, scope and whether the statement ran.
 *
 * @param running the classification of the statement, if there was one. A text that can commit halfway (a
 * procedure, a script) is never reported as certainly not run.
 */
export function classifyFailure(
  failure: Failure,
  dialect: Dialect,
  running?: Running,
): Outcome {
  // The failure was judged already, with knowledge of the statement and the database.
  if (failure.judged) return failure.judged;
  if (isOtherRequestIo(failure)) return judgeOtherRequestIo(failure);
  const judged = isFull(failure) ? FULL : byOrigin(failure, dialect);
  const outcome = running ? allowPartialCommit(judged, failure, running) : judged;
  const { retryAfterMs } = failure;
  return retryAfterMs === undefined ? outcome : { ...outcome, retryAfterMs };
}

function byOrigin(failure: Failure, dialect: Dialect): Outcome {
  switch (failure.origin) {
    case "client":
      return judgeClient(failure);
    case "network":
      return judgeNetwork(failure);
    case "server":
      return dialect === "postgres" ? judgePostgres(failure) : judgeMysql(failure);
  }
}

/**
 * PostgreSQL's `too_many_connections` (for the server, a role or a database), and MySQL's codes for the server
 * and for a user.
 */
const FULL_CODES: ReadonlySet<string> = new Set(["53300", "1040", "1203", "1226"]);

/**
 * Whether the server refused a login because all its connections are in use. It is healthy, and has room again
 * as soon as another client disconnects. A statement that was sent before may have run.
 */
export function isFull(failure: Failure): boolean {
  const { origin, phase, code = "" } = failure;
  return origin === "server" && phase === "connecting" &&
    (FULL_CODES.has(code) || poolerRefusal(failure) === "full");
}
