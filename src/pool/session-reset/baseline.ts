/**
 * The baseline of a pooler's server session: the role and the settings that it had when holdfast first read it.
 *
 * In transaction mode, another process may get a session between a caller's commit and its reset, and must not take what it
 * finds there for the session's own. So the session keeps a hash of its baseline in a custom setting.
 *
 * A hash is enough, because a pool only restores settings that it has read itself. Those of another client may include its
 * login's, which a pooler would then keep for this client (PgBouncer's `track_extra_parameters`).
 *
 * @module
 */

import { READ_SETTINGS } from "./found-settings.ts";

export const BASELINE = "holdfast.baseline";

/** An expression for the session's hash, which is empty if it has none. */
export const STORED_HASH: string = `coalesce(pg_catalog.current_setting('${BASELINE}', true), '')`;

/** What PgBouncer sets for each client by default (its manual, `track_extra_parameters`). */
const OF_THE_CLIENT =
  "{application_name,client_encoding,DateStyle,IntervalStyle,standard_conforming_strings,TimeZone}";

/** An expression for `settings`, a result of `READ_SETTINGS`, as JSON and without those of the client. */
function ofSession(settings: string): string {
  const json = `pg_catalog.convert_from(pg_catalog.decode(${settings}, 'hex'), 'UTF8')`;
  return `(${json}::pg_catalog.jsonb - '${OF_THE_CLIENT}'::pg_catalog.text[])`;
}

/** The same for a session on which nothing was set since its login. */
const OF_THE_LOGIN =
  "(select pg_catalog.jsonb_build_object('role', 'none', 'session_authorization', " +
  "pg_catalog.pg_get_userbyid(usesysid)) from pg_catalog.pg_stat_get_activity(pg_catalog.pg_backend_pid()))";

/** An expression for the hash of `settings`, a result of `READ_SETTINGS`. */
export function hashOf(settings: string): string {
  const own = `${ofSession(settings)}::pg_catalog.text`;
  return `pg_catalog.encode(pg_catalog.sha256(pg_catalog.convert_to(${own}, 'UTF8')), 'hex')`;
}

/** An expression for the session's hash, or for that of `settings` if it has none. */
export function storedHashOr(settings: string): string {
  return `coalesce(nullif(${STORED_HASH}, ''), ${hashOf(settings)})`;
}

/** A FROM item with the session's settings in the column `present`. It reads them once. */
export const PRESENT: string = `(select (${READ_SETTINGS}) as present offset 0) as session`;

/**
 * An expression for the settings that a reset restores on the session that it reaches. It is NULL if nothing that the pool
 * has read is that session's baseline.
 *
 * @param known what was read of some sessions, by process
 * @param usual the last baseline that was read of any session
 * @param hasRunCode whether the caller's function has run on that very session. Without a hash, its settings then count as
 * its baseline only if they are the usual ones, or else those of its login.
 */
export function baselineOfProcess(
  known: ReadonlyMap<number, string>,
  usual: string | undefined,
  hasRunCode = false,
): string {
  const ifBaseline = (settings: string): string =>
    `when ${STORED_HASH} in ('', ${hashOf(settings)}) then ${settings}`;
  const expected = usual === undefined ? OF_THE_LOGIN : ofSession(`'${usual}'`);
  const isUnchanged = hasRunCode ? `${ofSession("present")} = ${expected}` : "true";
  const orUsual = usual === undefined ? "" : `when ${hashOf(`'${usual}'`)} then '${usual}'`;
  const other =
    `(select case ${STORED_HASH} when '' then case when ${isUnchanged} then present end ` +
    `when ${hashOf("present")} then present ${orUsual} end from ${PRESENT})`;
  if (known.size === 0) return other;
  const cases = Array.from(known, ([processId, found]) => `when ${processId} then '${found}'`);
  const read = `case pg_catalog.pg_backend_pid() ${cases.join(" ")} end`;
  return `(select case when noted is null then ${other} ${ifBaseline("noted")} end ` +
    `from (select ${read} as noted offset 0) as readings)`;
}
