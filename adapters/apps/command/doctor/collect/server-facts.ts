/**
 * Queries one server's settings, role, replication lag, connection usage and privileges over one connection.
 *
 * @module
 */

import type { Connection } from "../../../../../mod.ts";
import type { ServerFacts } from "../facts.ts";
import { missingGrants } from "./grants.ts";
import { awaitOrDestroy, ifSupported, scalarQueryOn } from "./queries.ts";
import { fallbackSettingsOf, settingsOf } from "./settings.ts";

/**
 * Queries whether WAL replay is paused. The `case` is needed because a pooler may route the query to a primary, where
 * `pg_is_wal_replay_paused()` fails.
 */
const IS_PAUSED = `select case when pg_is_in_recovery() then pg_is_wal_replay_paused()::text end,
  random() as uncached`;

/**
 * Collects the facts about the connection's server, or rejects with a `Failure`. Behind a pooler, call this function
 * inside a transaction: otherwise each query may reach a different server.
 */
export async function queryServerFacts(connection: Connection): Promise<ServerFacts> {
  const query = scalarQueryOn(connection);
  const settings = await ifSupported(settingsOf(query)) ?? await fallbackSettingsOf(query);
  const role = await awaitOrDestroy(connection, connection.inspect());
  const vitals = await awaitOrDestroy(connection, connection.measure?.() ?? Promise.resolve({}));
  // Aurora's readers replay no WAL, and reject the WAL replay functions.
  const replays = role.role === "replica" &&
    (settings.platform?.kind !== "hosted" || role.receiving !== undefined);
  const isPaused = replays && await ifSupported(query(IS_PAUSED)) === "true";
  const mayFailOver = settings.versionNumber > 0 && settings.platform === undefined;
  const grants = mayFailOver ? await ifSupported(missingGrants(query, settings)) : undefined;
  return { settings, role, vitals, isPaused, missingGrants: grants ?? [] };
}
