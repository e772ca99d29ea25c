/**
 * Asks the server what the one session of `max: 1` has, where the texts of its statements do not show it.
 *
 * @module
 */

import { SOURCES } from "../../../../../src/statement/session/code.ts";
import { STILL_HOLDS } from "../../../../shared/postgres/sql/session-effects.ts";

/** Runs a query, and resolves to the server's texts. */
export type Ask = (
  text: string,
  values: readonly string[],
) => Promise<readonly (string | null)[][]>;

/** The code that each of the words may run, as `[word, code]`. */
export async function sourcesOf(ask: Ask, words: Iterable<string>): Promise<[string, string][]> {
  return await ask(SOURCES, [[...words].join()]) as [string, string][]; // neither is NULL
}

/**
 * `pg_settings` lists neither the role nor custom settings, so `$1` names them. They come last, in their order. The
 * settings of a transaction cannot be made for a session.
 */
const CONTENTS = `select holds.*, name, value from (${STILL_HOLDS}) holds left join (
  select name, current_setting(name), 0 from pg_catalog.pg_settings
  where source = 'session' and name not like 'transaction\\_%'
  union all select name, current_setting(name, true), at
  from unnest(string_to_array($1, ',')) with ordinality named (name, at)
) settings (name, value, at) on value is not null order by at`;

export interface SessionContents {
  readonly hasLockOrChannel: boolean;
  /** Whether it has a temporary object, a cursor or a prepared statement. */
  readonly hasObject: boolean;
  /** In an order in which they can be made: the role, which may lack the right to make the others, is the last. */
  readonly settings: readonly (readonly [name: string, value: string])[];
}

/** `named`: the settings that statements have named, of those that `pg_settings` does not list. */
export async function contentsOf(ask: Ask, named: ReadonlySet<string>): Promise<SessionContents> {
  const names = [...named].filter((name) => name.includes("."));
  if (named.has("session_authorization")) names.push("session_authorization");
  const rows = await ask(CONTENTS, [[...names, "role"].join()]);
  return {
    hasLockOrChannel: rows[0]?.[0] === "t",
    hasObject: rows[0]?.[1] === "t",
    settings: rows.map(([, , name, value]) => [String(name), String(value)] as const)
      .filter(([name, value]) => name !== "role" || value !== "none" || named.has(name)),
  };
}
