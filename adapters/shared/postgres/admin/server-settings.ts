/**
 * Changes server settings with `ALTER SYSTEM`, for all sessions and across restarts.
 *
 * @module
 */

import { firstRow, type RunQuery } from "./internal-query.ts";
import type { PARAMETERS } from "./privileges.ts";
import { MAX_RELOAD_POLLS } from "./limits.ts";

/** A setting and its new value; `undefined` resets it. */
export type SettingChange = readonly [name: typeof PARAMETERS[number], value: string | undefined];

/** Quotes a string as an SQL literal that is valid for either value of `standard_conforming_strings`. */
export function literal(text: string): string {
  const doubled = text.replaceAll("'", "''");
  return text.includes("\\") ? ` E'${doubled.replaceAll("\\", "\\\\")}'` : `'${doubled}'`;
}

/**
 * Writes the settings, reloads the configuration, and waits until this session has reloaded. Other sessions are
 * signalled at the same time. `ALTER SYSTEM` allows neither parameters nor a transaction, but works on standbys and in
 * read-only sessions.
 */
export async function alterSystem(
  runQuery: RunQuery,
  changes: readonly SettingChange[],
): Promise<void> {
  for (const [name, value] of changes) {
    await runQuery(
      value === undefined
        ? `alter system reset ${name}`
        : `alter system set ${name} = ${literal(value)}`,
      false,
    );
  }
  // A change of `pg_conf_load_time()` shows that this session has reloaded. A session reloads only between statements,
  // so the statement that requests the reload still reads the old time.
  const reload = "select pg_conf_load_time()::text as before, pg_reload_conf() as reloaded";
  const before = String(firstRow(await runQuery(reload, false))[0]);
  const poll = `select now, case when now = ${literal(before)} then pg_sleep(0.001) end as slept
    from (select pg_conf_load_time()::text as now offset 0) as here`;
  for (let polls = 0; polls < MAX_RELOAD_POLLS; polls++) {
    if (firstRow(await runQuery(poll, false))[0] !== before) return;
  }
  // A slow reload is not an error: the caller's next check shows whether the settings are in effect.
}
