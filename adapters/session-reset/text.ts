/**
 * The statement that resets a PostgreSQL session after a caller.
 *
 * @module
 */

import type { Failure } from "../../src/model/failure.ts";
import type { RawRow } from "../../src/model/result.ts";
import type { Connection, Connector } from "../../src/ports/connector.ts";
import { RAW, sendText } from "../../src/pool/send.ts";
import { hexOf } from "../wire/hex.ts";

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
 * What DISCARD ALL does, as one statement that may run in a transaction block. Settings from the login are the session's
 * defaults, and stay. A commit that follows keeps the `synchronous_commit` of its transaction.
 *
 * The commands are in hexadecimal. That quotes any value, and the driver would otherwise read an unknown change of
 * settings in the text, after which it prepares all its statements again.
 */
function resetWith(settings: readonly RawRow[]): string {
  const commands = [
    "set session authorization default; reset role; reset all; close all; unlisten *; discard temp",
    ...settings.map(([call]) => call),
    "select pg_catalog.set_config('synchronous_commit', $1, true)",
  ].join("; ");
  const hex = hexOf(new TextEncoder().encode(commands)).slice(2);
  return "do $$ /* holdfast: clears the session */ declare one pg_catalog.text; begin " +
    `execute pg_catalog.convert_from(pg_catalog.decode('${hex}', 'hex'), 'UTF8') ` +
    `using pg_catalog.current_setting('synchronous_commit'); ${NOT_TRANSACTIONAL} end $$`;
}

/** For a connection to the server itself. */
export const RESET: string = resetWith([]);

/**
 * A pooler applies the login's settings with SET, so RESET ALL would remove them. The role comes last, because it may lack
 * the right to set the others. The empty block tests for PL/pgSQL.
 */
const SESSION_SETTINGS = `do 'begin end';
select pg_catalog.format('select pg_catalog.set_config(%L, %L, false)', name, pg_catalog.current_setting(name)),
  name, pg_catalog.current_setting(name), setting
from (select name, setting from pg_catalog.pg_settings where source = 'session' and name !~ '^transaction_'
  union all select 'role', null) as own order by name = 'role'`;

/** The settings that PgBouncer always tracks: it sets them to each client's own values. */
const ALWAYS_TRACKED =
  /^(?:timezone|datestyle|client_encoding|standard_conforming_strings|application_name)$/i;

/** A setting in the startup parameter `options`, where a backslash escapes a space. */
const IN_OPTIONS = /(?:-c\s*|--)(\S+?)=((?:\\.|\S)*)/g;

/** A name and a value, without what the server may spell differently. */
function normalized([name, value]: readonly unknown[]): string {
  return `${String(name)}=${String(value)}`.toLowerCase().replaceAll(/[\s"\\]/g, "")
    .replace(/=(?:true|yes|1)$/, "=on").replace(/=(?:false|no|0)$/, "=off");
}

/**
 * The reset for a connection to a pooler. `undefined`: the server cannot run it.
 *
 * Unless the pooler keeps the session for this connection, a setting there may be another client's. It is restored only if
 * the pooler tracks it: always, or evidently, because it has the value of the login (`track_extra_parameters`).
 */
export async function resetBehindPooler(
  connection: Connection,
  connector: Connector,
  isKept: boolean,
): Promise<string | undefined> {
  const { startup, options = "" } = connector.serverAddress ?? {};
  const login = [
    ...Object.entries(startup?.() ?? {}),
    ...Array.from(options.matchAll(IN_OPTIONS), (match) => match.slice(1)),
  ].map(normalized);
  const isTracked = ([, name, ...values]: RawRow): boolean =>
    ALWAYS_TRACKED.test(String(name)) ||
    values.some((value) => login.includes(normalized([name, value])));
  try {
    const { rows } = await sendText<RawRow>(connection, SESSION_SETTINGS, RAW);
    return resetWith(isKept ? rows : rows.filter(isTracked));
  } catch (failure) {
    // The classes "feature not supported" and "syntax error or access rule violation".
    if (/^(?:0A|42)/.test((failure as Failure).code ?? "")) return undefined;
    throw failure;
  }
}
