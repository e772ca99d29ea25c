/**
 * The fields of the server's errors and notices. `onNotice` gets them under the names that postgres.js gives them.
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { ServerWarning } from "../../../../src/model/result.ts";
import { isFatalSeverity, isSyncWait } from "../../../../src/model/failure.ts";

/** The fields of an ErrorResponse or NoticeResponse. */
export interface ServerFields {
  /** The severity, such as `NOTICE`, `WARNING` or `ERROR`. */
  readonly severity?: string;
  /** The severity in the language of the server's `lc_messages`. */
  readonly severity_local?: string;
  /** The SQLSTATE code. */
  readonly code?: string;
  /** The primary message. */
  readonly message?: string;
  /** A secondary message with more detail. */
  readonly detail?: string;
  /** The server's suggestion for what to do. */
  readonly hint?: string;
  /** The character position in the SQL text that the message refers to, from 1. */
  readonly position?: string;
  /** The schema of the object that the message is about. */
  readonly schema_name?: string;
  /** The table that the message is about. */
  readonly table_name?: string;
  /** The column that the message is about. */
  readonly column_name?: string;
  /** The constraint that the message is about. */
  readonly constraint_name?: string;
  /** The function in the server's source that sent the message. */
  readonly routine?: string;
  /** The call stack of the functions and triggers that were running. */
  readonly where?: string;
  /** The data type that the message is about. The key has a space, as in postgres.js. */
  readonly "data type_name"?: string;
  /** The character position in `internal_query` that the message refers to, from 1. */
  readonly internal_position?: string;
  /** The statement inside a function that the message is about. It may contain values. */
  readonly internal_query?: string;
  /** The file of the server's source that sent the message. */
  readonly file?: string;
  /** The line number in `file`. */
  readonly line?: string;
}

/** The field name for each type byte (PostgreSQL manual, "Error and Notice Message Fields"). */
const NAMES: Readonly<Record<string, keyof ServerFields>> = {
  V: "severity",
  S: "severity_local",
  C: "code",
  M: "message",
  D: "detail",
  H: "hint",
  P: "position",
  s: "schema_name",
  t: "table_name",
  c: "column_name",
  n: "constraint_name",
  R: "routine",
  W: "where",
  d: "data type_name",
  p: "internal_position",
  q: "internal_query",
  F: "file",
  L: "line",
};

/** Parses the body of an ErrorResponse or NoticeResponse, `bytes[from .. to]`. */
export function readFields(bytes: Buffer, from: number, to: number): ServerFields {
  const fields: { -readonly [Name in keyof ServerFields]: string } = {};
  for (const part of bytes.toString("utf8", from, to).split("\0")) {
    const name = NAMES[part.charAt(0)];
    if (name !== undefined) fields[name] = part.slice(1);
  }
  return fields;
}

/** Whether the error ends the session. Servers before 9.6 send only the localized severity. */
export function isFatal(fields: ServerFields): boolean {
  return isFatalSeverity(fields.severity ?? fields.severity_local);
}

/** Whether the SQLSTATE means that the server does not support the query, or that the role may not run it. */
export function isUnsupportedOrForbidden(code = ""): boolean {
  return /^(?:42883|42501|42601|42P01|0A000)$/.test(code);
}

/**
 * Recognises a commit whose wait for a synchronous replica was cancelled. The only sign is the notice `WARNING 01000
 * canceling wait for synchronous replication due to user request` from `SyncRepWaitForLSN` (PostgreSQL 18,
 * `src/backend/replication/syncrep.c`). The routine's name is independent of `lc_messages`; if a proxy strips it, the
 * English message is matched instead.
 */
export function syncWaitWarning(notice: ServerFields): ServerWarning | undefined {
  const { code = "", message = "", routine } = notice;
  const warning = { code, message, ...(routine === undefined ? {} : { routine }) };
  return (routine !== undefined || code === "01000") && isSyncWait(warning) ? warning : undefined;
}
