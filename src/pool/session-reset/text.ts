/**
 * The statement that resets a PostgreSQL session after a caller.
 *
 * @module
 */

import { hexOf } from "../../model/values/spelling.ts";
import { restoreSettings } from "./found-settings.ts";

/**
 * The part of DISCARD ALL (PostgreSQL 18's discard.c) that a rollback would also undo. Settings from the login are the
 * session's defaults, and stay.
 */
export const CLEAR =
  "set session authorization default; reset role; reset all; close all; unlisten *; discard temp";

/**
 * What a rollback leaves. The driver's own prepared statements are not `from_sql`, and stay. Each function and table is
 * named with its schema, because the caller may have changed `search_path`.
 */
const NOT_TRANSACTIONAL = "perform pg_catalog.pg_advisory_unlock_all(); discard sequences; " +
  "for one in select name from pg_catalog.pg_prepared_statements where from_sql loop " +
  "execute pg_catalog.format('deallocate %I', one); end loop;";

/** Enough for a transaction that is rolled back next. */
export const RESET_BEFORE_ROLLBACK: string =
  `do $$ declare one pg_catalog.text; begin ${NOT_TRANSACTIONAL} end $$`;

/**
 * What DISCARD ALL does, as one statement that may run in a transaction block. A commit that follows keeps the
 * `synchronous_commit` of its transaction.
 *
 * The commands are in hexadecimal. That quotes any value, and the driver would otherwise read an unknown change of
 * settings in the text, after which it prepares all its statements again.
 *
 * @param found an expression for a result of `READ_SETTINGS`, which is evaluated first and restored last
 */
export function resetTo(found?: string, notTransactional: string = NOT_TRANSACTIONAL): string {
  const commands = [
    CLEAR,
    ...found === undefined ? [] : [restoreSettings("%s")],
    "select pg_catalog.set_config('synchronous_commit', $1, true)",
  ].join("; ");
  const hex = hexOf(Uint8Array.from(commands, (ascii) => ascii.charCodeAt(0)));
  const text = `pg_catalog.convert_from(pg_catalog.decode('${hex}', 'hex'), 'UTF8')`;
  return "do $$ /* holdfast: clears the session */ declare one pg_catalog.text; begin " +
    `execute ${found === undefined ? text : `pg_catalog.format(${text}, ${found})`} ` +
    `using pg_catalog.current_setting('synchronous_commit'); ${notTransactional} end $$`;
}
