/**
 * The statement that resets a PostgreSQL session after a caller.
 *
 * @module
 */

import { hexOf } from "../../model/values/spelling.ts";
import { BASELINE, storedHashOr } from "./baseline.ts";
import { OTHER_SETTINGS_FOUND, restoreSettings } from "./found-settings.ts";

/**
 * The part of DISCARD ALL (PostgreSQL 18's discard.c) that a rollback would also undo. Settings from the login are the
 * session's defaults, and stay.
 */
export const CLEAR =
  "set session authorization default; reset role; reset all; close all; unlisten *; discard temp";

/** What a rollback leaves, but for prepared statements. */
export const LOCKS_AND_SEQUENCES =
  "perform pg_catalog.pg_advisory_unlock_all(); discard sequences;";

/**
 * What a rollback leaves. The driver's own prepared statements are not `from_sql`, and stay. Each function and table is
 * named with its schema, because the caller may have changed `search_path`.
 */
const NOT_TRANSACTIONAL = `${LOCKS_AND_SEQUENCES} ` +
  "for one in select name from pg_catalog.pg_prepared_statements where from_sql loop " +
  "execute pg_catalog.format('deallocate %I', one); end loop;";

/** Enough for a transaction that is rolled back next. */
export const RESET_BEFORE_ROLLBACK: string =
  `do $$ declare one pg_catalog.text; begin ${NOT_TRANSACTIONAL} end $$`;

/** What a reset gives back to a pooler's server session, as expressions that are evaluated before it. */
export interface Restored {
  /** A result of `READ_SETTINGS`. If it is NULL, the reset fails. */
  readonly settings: string;
  /** The hash of the session's baseline. By default it keeps its own, or gets that of `settings`. */
  readonly hash?: string;
}

const UNKNOWN_BASELINE = "holdfast: this server session has lost its own settings, and is closed";

/**
 * What DISCARD ALL does, as one statement that may run in a transaction block. A commit that follows keeps the
 * `synchronous_commit` of its transaction.
 *
 * The commands are in hexadecimal. That quotes any value, and the driver would otherwise read an unknown change of
 * settings in the text, after which it prepares all its statements again.
 */
export function resetTo(restored?: Restored, notTransactional: string = NOT_TRANSACTIONAL): string {
  const commands = [
    CLEAR,
    ...restored
      ? [restoreSettings("%s"), `select pg_catalog.set_config('${BASELINE}', $2, false)`]
      : [],
    "select pg_catalog.set_config('synchronous_commit', $1, true)",
  ].join("; ");
  const hex = hexOf(Uint8Array.from(commands, (ascii) => ascii.charCodeAt(0)));
  const text = `pg_catalog.convert_from(pg_catalog.decode('${hex}', 'hex'), 'UTF8')`;
  const start = "do $$ /* holdfast: clears the session */ declare one pg_catalog.text;";
  const using = "using pg_catalog.current_setting('synchronous_commit')";
  const end = `${notTransactional} end $$`;
  if (!restored) return `${start} begin execute ${text} ${using}; ${end}`;
  const { settings, hash = storedHashOr("restored") } = restored;
  return `${start} restored pg_catalog.text := ${settings}; begin ` +
    `if restored is null then raise '${UNKNOWN_BASELINE}' using errcode = '${OTHER_SETTINGS_FOUND}'; end if; ` +
    `execute pg_catalog.format(${text}, restored) ${using}, ${hash}; ${end}`;
}
