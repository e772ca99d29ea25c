/**
 * The advice for an insert or an update that names an unknown column in camelCase.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";

const USE_COLUMN_CASE =
  '. To convert the keys of sql.insert and sql.update, use connect(…, { columnCase: "snake" })';

/** PostgreSQL's functions that look up the columns which an insert or an update writes. */
const WRITING_ROUTINES = ["checkInsertTargets", "transformUpdateTargetList"];

/** The sentence to append to the failure's message; empty if the failure has another cause. */
export function columnCaseAdvice({ code, message, report }: Failure): string {
  // A report has `where` if the statement is that of a function or a trigger.
  const isWritten = code === "42703" && WRITING_ROUTINES.includes(report?.routine ?? "") &&
    report?.where === undefined;
  // The server names the column only in its message, in the first quotation.
  const [, column = ""] = /["«»]\s?([\w-]+)/.exec(message) ?? [];
  const isRelayed = message.includes(USE_COLUMN_CASE);
  return isWritten && /[A-Z-]/.test(column) && !isRelayed ? USE_COLUMN_CASE : "";
}
