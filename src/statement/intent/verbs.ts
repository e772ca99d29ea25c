/**
 * Verbs: statements that are classified by their first word alone.
 *
 * @module
 */

import { lazy } from "../../model/lazy.ts";
import type { Dialect, Intent, QueryType } from "../../model/statement.ts";
import type { Finding } from "../finding.ts";
import { byWord, type WordRow } from "../word-table.ts";

/** The classification of one statement. */
export interface StatementFinding extends Finding {
  readonly queryType: QueryType;
}

/** The classification of a statement that is unknown or cannot be read. */
export function notUnderstood(because: string): StatementFinding {
  return { intent: "unknown", queryType: "other", leavesState: true, because };
}

/** The classification of BEGIN, COMMIT and the like. */
export const TRANSACTION: StatementFinding = classified(
  "transaction",
  "transaction",
  "controls a transaction",
);

const RUNS_PROCEDURE: StatementFinding = {
  ...classified("write", "procedure", "runs a procedure"),
  callsUnknown: true,
};

const sharedVerbs = lazy((): readonly WordRow<StatementFinding>[] => [
  ["call", RUNS_PROCEDURE],
  // A DO runs code of its own. The session state that it leaves is unknown.
  ["do", classified("write", "procedure", "runs a block of code", true)],
  ["create alter drop comment grant revoke", classified("ddl", "ddl", "changes the schema")],
  ["show", classified("read", "other", "")],
  ["truncate", classified("write", "other", "empties a table")],
  ["begin commit rollback savepoint release", TRANSACTION],
]);

const postgresVerbs = lazy((): ReadonlyMap<string, StatementFinding> =>
  byWord([
    ...sharedVerbs(),
    ["start end abort", TRANSACTION],
    ["reassign security import", classified("ddl", "ddl", "changes the schema")],
    [
      "analyze analyse vacuum cluster reindex refresh repack",
      classified("write", "other", "maintains tables"),
    ],
    ["checkpoint", classified("write", "other", "acts on the server")],
    ["lock", classified("write", "other", "locks a table")],
    ["notify", classified("write", "other", "sends a notification")],
    ["declare", classified("session", "session", "opens a cursor on its connection")],
    ["listen", classified("session", "session", "listens on its connection", true)],
    [
      "unlisten reset execute fetch move close",
      classified("session", "session", "depends on its connection"),
    ],
    // They may also remove the driver's own prepared statements.
    ["discard deallocate", classified("session", "session", "clears its connection", true)],
    [
      "prepare load set",
      classified("session", "session", "leaves something on its connection", true),
    ],
  ])
);

const mysqlVerbs = lazy((): ReadonlyMap<string, StatementFinding> =>
  byWord([
    ...sharedVerbs(),
    ["help", classified("read", "other", "")],
    ["xa", TRANSACTION],
    ["rename", classified("ddl", "ddl", "changes the schema")],
    ["load", classified("write", "copy", "loads rows")],
    [
      "analyze optimize repair check checksum cache import",
      classified("write", "other", "maintains tables"),
    ],
    [
      "start stop kill shutdown restart purge change binlog clone install uninstall reset",
      classified("write", "other", "acts on the server"),
    ],
    ["flush", classified("write", "other", "acts on the server, and may lock it", true)],
    [
      "execute signal resignal unlock",
      classified("session", "session", "depends on its connection"),
    ],
    [
      "set use prepare lock handler get",
      classified("session", "session", "leaves something on its connection", true),
    ],
    ["deallocate", classified("session", "session", "clears its connection", true)],
  ])
);

/** The classification by the first word; `undefined`: the first word is not enough. */
export function readVerb(word: string, dialect: Dialect): StatementFinding | undefined {
  return (dialect === "mysql" ? mysqlVerbs() : postgresVerbs()).get(word);
}

export function classified(
  intent: Intent,
  queryType: QueryType,
  because: string,
  leavesState = false,
): StatementFinding {
  return { intent, queryType, leavesState, because };
}
