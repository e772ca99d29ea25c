/**
 * Clears a session: removes what unknown code may have left on a connection, such as settings,
 * temporary tables and locks. A pooler's server session gets back its baseline (`baseline.ts`).
 *
 * @module
 */

import type { Dialect } from "../../model/statement.ts";
import type { RawRow } from "../../model/result.ts";
import type { Connection } from "../../ports/connector.ts";
import { type Bound, succeeds } from "../../async/wait.ts";
import { RAW, sendText } from "../send.ts";
import { UNLOCK_ALL } from "../../model/session-settings.ts";
import { baselineOfProcess } from "./baseline.ts";
import { checkSettings } from "./found-settings.ts";
import type { Reading, SessionReadings } from "./session-readings.ts";
import { CLEAR, resetTo } from "./text.ts";

/** Prepared statements stay: the driver needs its own, and a connection on which the caller has made some is closed. */
const NOT_TRANSACTIONAL = `${UNLOCK_ALL}; discard sequences`;

/** The parts of a pool that a reset depends on. */
interface ResetPool {
  readonly readings: SessionReadings;
}

/** How a caller has used its connection. */
export interface SessionUse {
  readonly dialect: Dialect;
  /** Whether a SET may have run. pgpool-II sends that to every server, as it does DISCARD ALL, but a script only to the primary. */
  readonly mayHaveSet: boolean;
  /** Whether the server session is known to belong to the connection. */
  readonly keepsSession: boolean;
  /** Behind a pooler. `undefined`: the caller is known to have changed no setting. */
  readonly reading: Reading | undefined;
}

/** Whether the connection is as good as new. Never rejects. */
export async function clearSession(
  connection: Connection,
  pool: ResetPool,
  bound: Bound,
  use: SessionUse,
): Promise<boolean> {
  if (use.dialect !== "postgres") return false;
  if (connection.mayHaveConnectQuery && pool.readings.isSupported) {
    return await succeeds(() => restoreSession(connection, pool, use), bound) && connection.usable;
  }
  const text = clearText(connection, use.mayHaveSet);
  return await succeeds(() => sendText(connection, text), bound);
}

/** Gives every setting the default of the session. */
function clearText(connection: Connection, mayHaveSet: boolean): string {
  if (mayHaveSet && connection.clearsByDiscard) return "discard all";
  return `${CLEAR}; ${NOT_TRANSACTIONAL}`;
}

/** If a command fails, its block stays open, and a pooler ends the session with the connection. */
async function restoreSession(
  connection: Connection,
  pool: ResetPool,
  { mayHaveSet, keepsSession, reading }: SessionUse,
): Promise<void> {
  const { readings } = pool, known = readings.beginReset(reading);
  // Nothing says what to restore. The pooler replaces a session that is left in a block, and runs its `connect_query` again.
  if (reading && !reading.found) {
    await sendText(connection, `begin; ${clearText(connection, false)}; commit; begin`);
    return connection.destroy();
  }
  // Other settings in a session that was not read may be the caller's. The failed check then ends the session.
  const expected = reading?.isComplete ? undefined : reading?.found?.settings;
  const isOwn = keepsSession && reading?.found !== undefined;
  if (isOwn && mayHaveSet && connection.clearsByDiscard) await sendText(connection, "discard all");
  const settings = baselineOfProcess(known, readings.usual?.settings);
  const commands = [
    "begin",
    // The driver has followed the caller's SET, and cannot see the commands of `resetTo`.
    ...isOwn ? [CLEAR] : [],
    ...expected === undefined ? [] : [checkSettings(expected, [...known.keys()])],
    resetTo({ settings }, ""),
    NOT_TRANSACTIONAL,
    "commit",
    "select pg_catalog.pg_backend_pid()",
  ];
  const { rows } = await sendText<RawRow>(connection, commands.join("; "), RAW);
  const reached = Number(rows[0]?.[0]);
  if (known.has(reached)) readings.noteRestored(reached);
}
