/**
 * Verbs: statements that are classified by their first word alone.
 *
 * @module
 */

import { lazy } from "../model/lazy.ts";
import type { Dialect, Intent, QueryType } from "../model/statement.ts";
import type { Finding } from "./finding.ts";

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

const sharedVerbs = lazy((): readonly [string, StatementFinding][] => [
  ...each("call", RUNS_PROCEDURE),
  // A DO runs code of its own. The session state that it leaves is unknown.
  ...each("do", classified("write", "procedure", "runs a block of code", true)),
  ...each("create alter drop comment grant revoke", classified("ddl", "ddl", "changes the schema")),
  ...each("truncate", classified("write", "other", "empties a table")),
  ...each(
    "begin commit rollback savepoint release",
    TRANSACTION,
  ),
]);

const postgresVerbs = lazy((): ReadonlyMap<string, StatementFinding> =>
  new Map([
    ...sharedVerbs(),
    ...each("start end abort", TRANSACTION),
    ...each("reassign security import", classified("ddl", "ddl", "changes the schema")),
    ...each(
      "analyze analyse vacuum cluster reindex refresh repack",
      classified("write", "other", "maintains tables"),
    ),
    ...each("checkpoint", classified("write", "other", "acts on the server")),
    ...each("lock", classified("write", "other", "locks a table")),
    ...each("notify", classified("write", "other", "sends a notification")),
    ...each("listen", classified("session", "session", "listens on its connection", true)),
    ...each(
      "unlisten reset execute fetch move close",
      classified("session", "session", "depends on its connection"),
    ),
    // They may also remove the driver's own prepared statements.
    ...each("discard deallocate", classified("session", "session", "clears its connection", true)),
    ...each(
      "prepare load set",
      classified("session", "session", "leaves something on its connection", true),
    ),
  ])
);

const mysqlVerbs = lazy((): ReadonlyMap<string, StatementFinding> =>
  new Map([
    ...sharedVerbs(),
    ...each("xa", TRANSACTION),
    ...each("rename", classified("ddl", "ddl", "changes the schema")),
    ...each("load", classified("write", "copy", "loads rows")),
    ...each(
      "analyze optimize repair check checksum cache import",
      classified("write", "other", "maintains tables"),
    ),
    ...each(
      "start stop kill shutdown restart purge change binlog clone install uninstall reset",
      classified("write", "other", "acts on the server"),
    ),
    ...each("flush", classified("write", "other", "acts on the server, and may lock it", true)),
    ...each(
      "execute signal resignal unlock",
      classified("session", "session", "depends on its connection"),
    ),
    ...each(
      "set use prepare lock handler get",
      classified("session", "session", "leaves something on its connection", true),
    ),
    ...each("deallocate", classified("session", "session", "clears its connection", true)),
  ])
);

/** The classification by the first word; `undefined`: the first word is not enough. */
export function readVerb(word: string, dialect: Dialect): StatementFinding | undefined {
  return (dialect === "mysql" ? mysqlVerbs() : postgresVerbs()).get(word);
}

function each(words: string, reading: StatementFinding): [string, StatementFinding][] {
  return words.split(" ").map((word) => [word, reading]);
}

export function classified(
  intent: Intent,
  queryType: QueryType,
  because: string,
  leavesState = false,
): StatementFinding {
  return { intent, queryType, leavesState, because };
}
