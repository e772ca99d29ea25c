/**
 * Clears a session: removes what unknown code may have left on a connection, such as settings,
 * temporary tables and locks.
 *
 * @module
 */

import type { Dialect } from "../model/statement.ts";
import type { Connection } from "../ports/connector.ts";
import { type Bound, succeeds } from "../async/wait.ts";
import { sendText } from "./send.ts";
import { UNLOCK_ALL } from "../model/session-settings.ts";

/**
 * What DISCARD ALL does (PostgreSQL 18's discard.c), without plans and prepared statements, because
 * the driver needs its own. Settings from the login are the session's defaults, and stay.
 */
const CLEARS: Readonly<Partial<Record<Dialect, string>>> = {
  postgres: "close all; set session authorization default; reset role; reset all; unlisten *; " +
    `${UNLOCK_ALL}; discard temp; discard sequences`,
};

/**
 * Whether the connection is as good as new. Never rejects.
 *
 * @param mayHaveSet whether a SET may have run. pgpool-II sends that to every server, as it does DISCARD ALL, but a
 * script only to the primary.
 */
export async function clearSession(
  connection: Connection,
  dialect: Dialect,
  bound: Bound,
  { mayHaveSet, sharesLocks }: { mayHaveSet: boolean; sharesLocks: boolean },
): Promise<boolean> {
  let text = mayHaveSet && connection.clearsByDiscard ? "discard all" : CLEARS[dialect];
  if (sharesLocks) text = text?.replace(UNLOCK_ALL, "");
  return text !== undefined && await succeeds(() => sendText(connection, text), bound);
}
