/**
 * Changes the settings of a server, for all its sessions and over restarts.
 *
 * @module
 */

import { type Ask, firstRow } from "./ask.ts";
import type { PARAMETERS } from "./privileges.ts";

/** `undefined`: what it is without `ALTER SYSTEM`. */
export type Change = readonly [name: typeof PARAMETERS[number], value: string | undefined];

/** How often a session looks whether a reload has reached it, a millisecond between two looks. */
const MAX_LOOKS = 50;

/** A text as an SQL literal, whatever `standard_conforming_strings` says. */
export function literal(text: string): string {
  const doubled = text.replaceAll("'", "''");
  return text.includes("\\") ? ` E'${doubled.replaceAll("\\", "\\\\")}'` : `'${doubled}'`;
}

/**
 * Writes the settings, has them read, and settles once this session has read them. The other processes were told
 * at the same time. `ALTER SYSTEM` takes no parameters and no transaction, but a standby and read-only sessions do it.
 */
export async function change(ask: Ask, changes: readonly Change[]): Promise<void> {
  for (const [name, value] of changes) {
    await ask(
      value === undefined
        ? `alter system reset ${name}`
        : `alter system set ${name} = ${literal(value)}`,
      false,
    );
  }
  // Asked in one statement: a session takes the new settings between two.
  const reload = "select pg_conf_load_time()::text as before, pg_reload_conf() as told";
  const before = String(firstRow(await ask(reload, false))[0]);
  const look = `select now, case when now = ${literal(before)} then pg_sleep(0.001) end as nap
    from (select pg_conf_load_time()::text as now offset 0) as here`;
  for (let looks = 0; looks < MAX_LOOKS; looks++) {
    if (firstRow(await ask(look, false))[0] !== before) return;
  }
  // Whoever looks next sees whether it has come; a server that slow may well be late.
}
