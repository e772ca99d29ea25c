/**
 * What an error means behind Hyperdrive. Hyperdrive logs in to the database only when a statement needs that, so a failed
 * login arrives as the answer to a statement (developers.cloudflare.com/hyperdrive/observability/troubleshooting).
 *
 * @module
 */

import { changed, type Failure, isFatalSeverity } from "../../../../src/model/failure.ts";
import { judgeNeonLogin } from "../../../../src/outcomes/neon.ts";
import { poolerRefusal } from "../../../../src/outcomes/pooler.ts";

/** Codes of a refused login: no connection, wrong credentials, no free connection, not ready. */
const LOGIN_CODES = /^(?:0800[14]|28|53300|57P03)/;
/** Codes that a statement can get too, but that end a session only at its login (PostgreSQL's `postinit.c`). */
const FATAL_LOGIN_CODES = /^(?:3D000|42501|55000)/;
/** Hyperdrive has lost track of a statement. Users report these messages without their code. */
const NO_ANSWER = /^(?:Timed out while waiting for a message|Internal error\.$)/;

/**
 * Returns a failure in the phase `connecting` if the statement has reached no server, and one that ends the session if the
 * statement's outcome is unknown. `undefined`: the error is the database's answer to the statement.
 *
 * @param hasServer whether a transaction is open, or a part of the answer has arrived
 */
export function hyperdriveFailure(failure: Failure, hasServer: boolean): Failure | undefined {
  if (!hasServer && isFailedLogin(failure)) return changed(failure, { phase: "connecting" });
  const { code, message, report } = failure;
  const isLost = code === "58000" || (report?.routine === undefined && NO_ANSWER.test(message));
  if (!isLost) return undefined;
  return changed(failure, { connection: "broken", report: { ...report, severity: "FATAL" } });
}

function isFailedLogin(failure: Failure): boolean {
  const { code = "", message, report: { severity, routine, where } = {} } = failure;
  const isFatal = isFatalSeverity(severity);
  // `raise` and dblink give a running statement any code. Only PostgreSQL's own errors name a routine.
  if (where !== undefined || (routine !== undefined && !isFatal)) return false;
  if (LOGIN_CODES.test(code) || (isFatal && FATAL_LOGIN_CODES.test(code))) return true;
  const refusal = poolerRefusal(failure);
  // A pooler behind Hyperdrive refuses a transaction block only after the server has begun it.
  if (refusal !== undefined) return refusal !== "noTransactions";
  return code === "XX000" && routine === undefined && judgeNeonLogin(message) !== undefined;
}
