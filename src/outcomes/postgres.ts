/**
 * PostgreSQL's errors → outcomes: chooses the table of `sqlstate.ts` for an error.
 *
 * @module
 */

import { type Failure, isFatalSeverity } from "../model/failure.ts";
import type { Outcome } from "../model/outcome.ts";
import { judgeNeonLogin } from "./neon.ts";
import { judgePooler } from "./pooler.ts";
import { fatalErrors, loginErrors, lookUp, statementErrors } from "./sqlstate.ts";
import { DISCONNECTED, READ_ONLY } from "./outcome.ts";

/**
 * Judges the error of a PostgreSQL server, or of a proxy in front of it.
 *
 * The same code has different meanings at different times: `3D000` refuses a login, but also answers `DROP
 * DATABASE nowhere`. So there are three tables. During login no statement has run. After the end of a session
 * (FATAL, PANIC) the statement may have run. An ERROR rolled the statement back.
 */
export function judgePostgres(failure: Failure): Outcome {
  const { code = "" } = failure;
  const ofPooler = judgePooler(failure);
  if (ofPooler) return ofPooler;
  if (failure.phase === "connecting") {
    const ofNeon = code === "XX000" ? judgeNeonLogin(failure.message) : undefined;
    return ofNeon ?? lookUp(loginErrors(), code);
  }
  // A proxy that lost its database reports no code.
  if (code === "") return DISCONNECTED;
  if (endsSession(failure)) return lookUp(fatalErrors(), code);
  if (needsPrimary(failure)) return READ_ONLY;
  return lookUp(statementErrors(), code);
}

/** Whether the server closed the session with this error. The severity decides, if the driver reports it. */
function endsSession(failure: Failure): boolean {
  const severity = failure.report?.severity;
  if (severity === undefined) return failure.connection === "broken";
  return isFatalSeverity(severity);
}

/** The routines that raise 55000 for one reason only: they cannot run during recovery. */
const WAL_ROUTINES =
  /^pg_(?:current_wal_(?:insert_|flush_)?lsn|walfile_name(?:_offset)?|switch_wal)$/;

/**
 * Whether a hot standby refused the statement, under a code that it shares with other refusals: 55000 `recovery
 * is in progress`, 0A000 `cannot use serializable mode in a hot standby` and `cannot set transaction read-write
 * mode during recovery`. If the server translates its messages, only the routine is recognised; the rest counts
 * as a plain refusal.
 */
function needsPrimary(failure: Failure): boolean {
  const { code, message } = failure;
  if (code === "0A000") return /in a hot standby|during recovery/.test(message);
  if (code !== "55000") return false;
  return message.startsWith("recovery is in progress") ||
    WAL_ROUTINES.test(failure.report?.routine ?? "");
}
