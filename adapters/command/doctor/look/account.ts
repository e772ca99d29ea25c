/**
 * All that one server says of itself over one connection.
 *
 * @module
 */

import type { Connection } from "../../../../mod.ts";
import type { Account } from "../facts.ts";
import { missingGrants } from "./grants.ts";
import { answerOf, askOver, told } from "./questions.ts";
import { plainSettingsOf, settingsOf } from "./settings.ts";

/** A primary refuses the function, and a pooler may pass the question to one. */
const IS_PAUSED = `select case when pg_is_in_recovery() then pg_is_wal_replay_paused()::text end,
  random() as uncached`;

/** Behind a pooler, the answers are those of one server only within a transaction. Rejects with a `Failure`. */
export async function accountOf(connection: Connection): Promise<Account> {
  const ask = askOver(connection);
  const settings = await told(settingsOf(ask)) ?? await plainSettingsOf(ask);
  const role = await answerOf(connection, connection.inspect());
  const vitals = await answerOf(connection, connection.measure?.() ?? Promise.resolve({}));
  // Aurora's readers replay no WAL, and refuse the functions that are about it.
  const replays = role.role === "replica" &&
    (settings.platform?.kind !== "hosted" || role.receiving !== undefined);
  const isPaused = replays && await told(ask(IS_PAUSED)) === "true";
  const mayFailOver = settings.versionNumber > 0 && settings.platform === undefined;
  const grants = mayFailOver ? await told(missingGrants(ask, settings)) : undefined;
  return { settings, role, vitals, isPaused, missingGrants: grants ?? [] };
}
