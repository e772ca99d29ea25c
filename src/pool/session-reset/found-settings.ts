/**
 * The statements that read, check and restore the settings of a pooler's server session. A pooler applies the login's
 * settings with SET, as PgBouncer does its `connect_query`, so RESET ALL alone would remove them.
 *
 * @module
 */

import type { Failure } from "../../model/failure.ts";
import { FUNCTION_CODE } from "../../statement/session/code.ts";

/**
 * Returns `found`: the names and values as JSON in hexadecimal. The identity comes last, because it may lack the right to
 * set the others. PostgreSQL lists no custom setting, such as `app.tenant`.
 */
export const READ_SETTINGS: string = `select pg_catalog.encode(pg_catalog.convert_to(
pg_catalog.json_object_agg(name, pg_catalog.current_setting(name) order by place, name)::pg_catalog.text, 'UTF8'), 'hex')
from (select name, 0 as place from pg_catalog.pg_settings
where source = 'session' and setting is distinct from reset_val and name !~ '^transaction_'
union all values ('session_authorization', 1), ('role', 2)) as own`;

/** An expression for the settings that are `known` of the process that it reaches, or else for the present ones. */
function settingsOfProcess(known: ReadonlyMap<number, string>): string {
  const cases = Array.from(known, ([processId, found]) => `when ${processId} then '${found}' `);
  if (cases.length === 0) return `(${READ_SETTINGS})`;
  return `case pg_catalog.pg_backend_pid() ${cases.join("")}else (${READ_SETTINGS}) end`;
}

/** Whether the server cannot run these statements: the classes "feature not supported" and "syntax error or access rule violation". */
export function isUnsupported(failure: Failure | undefined): boolean {
  return /^(?:0A|42)/.test(failure?.code ?? "");
}

/** Skips a setting that the login cannot set again, such as `temp_buffers` after its first use, but never the identity. */
export function restoreSettings(found: string): string {
  return `do $$ declare one record; begin
for one in select * from pg_catalog.json_each_text(
pg_catalog.convert_from(pg_catalog.decode('${found}', 'hex'), 'UTF8')::pg_catalog.json) loop
begin perform pg_catalog.set_config(one.key, one.value, false);
exception when insufficient_privilege or invalid_parameter_value then
if one.key in ('session_authorization', 'role') then raise; end if;
end; end loop; end $$`;
}

function ifChanged(found: string, action: string, settings = `(${READ_SETTINGS})`): string {
  return `/* holdfast: checks the session */ begin if ${settings} <> '${found}' then ${action}; end if; end`;
}

/** The SQLSTATE of a failed check (our choice). */
export const OTHER_SETTINGS_FOUND = "55HF1";

/** Fails if the session has other settings, unless its process is among `exempt`. */
export function checkSettings(found: string, exempt: readonly number[] = []): string {
  const message = "holdfast: this server session has other settings, and they are read again";
  const raise = `raise '${message}' using errcode = '${OTHER_SETTINGS_FOUND}'`;
  const settings = settingsOfProcess(new Map(exempt.map((processId) => [processId, found])));
  return `do $$ ${ifChanged(found, raise, `(${settings})`)} $$`;
}

/**
 * Finds the name of a custom setting in a function's code. The brackets keep the driver, and a proxy that pins sessions, from
 * reading a change of settings in the pattern itself.
 */
const CUSTOM_NAME =
  "(?:s[e]t_config[[:space:](]+''+|[[:<:]]s[e]t[[:space:]]+(?:session[[:space:]]+)?\"?)" +
  "([[:alnum:]_]+[.][[:alnum:]_.]+)";

/**
 * Whether a custom setting has a value. PostgreSQL lists none, so their names come from the functions that are neither built
 * in (an OID below 16384) nor compiled (languages 12 and 13).
 */
const HAS_CUSTOM_SETTING = `exists (select from pg_catalog.pg_proc, pg_catalog.regexp_matches(
${FUNCTION_CODE}, '${CUSTOM_NAME}', 'gi') as named
where oid >= 16384 and prolang > 13 and pg_catalog.current_setting(named[1], true) <> '')`;

/** Fails if the session may have other settings than `baseline`, an expression that may be NULL. */
export function checkBaseline(baseline: string): string {
  const isChanged = `(${READ_SETTINGS}) is distinct from ${baseline} or ${HAS_CUSTOM_SETTING}`;
  return `do $$ /* holdfast: checks the session */ begin if ${isChanged} then ` +
    `raise 'holdfast: a function has changed this server session' using errcode = '${OTHER_SETTINGS_FOUND}'; end if; end $$`;
}

/** No array of integers while `array_nulls` is off. */
const NULL_ARRAY = "'{null}'";

/**
 * The same check in front of a script. The script could raise any SQLSTATE after it has committed settings of its own.
 * So this check fails with a position in its own text, which RAISE cannot give.
 */
export function checkBeforeScript(found: string): string {
  // No dollar quotes: the server gives an error in a function's body the position of an equal text that follows a `$`.
  const body = ifChanged(found, "set local array_nulls = off").replaceAll("'", "''");
  return `begin; set local array_nulls = on; do '${body}'; ` +
    `declare holdfast_check cursor for select ${NULL_ARRAY}::pg_catalog.int4[]; commit; `;
}

/** Whether the failure is that of `check`, a text of {@link checkBeforeScript}. */
export function isFailureOf(check: string, failure: Failure | undefined): boolean {
  return failure?.code === "22P02" && failure.report?.position === check.indexOf(NULL_ARRAY) + 1;
}
