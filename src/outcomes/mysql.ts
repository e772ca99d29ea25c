/**
 * MySQL's and MariaDB's error numbers → outcomes. The numbers are from the servers' own references; 2000–2999
 * are the client library's.
 *
 * @module
 */

import { lazy } from "../model/lazy.ts";
import type { Failure } from "../model/failure.ts";
import type { Outcome } from "../model/outcome.ts";
import { byWord } from "../statement/word-table.ts";
import { isDemoted, isOfStatement, isTransactionPoolFull, vitessOutcomes } from "./vitess.ts";
import {
  CANCELLED,
  CONFLICT,
  DISCONNECTED,
  MISCONFIGURED,
  outcome,
  OVERLOADED,
  READ_ONLY,
  STATEMENT,
  UNAVAILABLE,
} from "./outcome.ts";

/** Other statements may still run, as with PostgreSQL's class 53. */
const LACKS_RESOURCE: Outcome = outcome("overloaded", "statement", "no");

/** Judges the error of a MySQL or MariaDB server, or of a proxy in front of it. */
export function judgeMysql(failure: Failure): Outcome {
  const { code } = failure;
  if (isOfStatement(failure.message)) return STATEMENT;
  const known = mysqlOutcomes().get(code ?? "") ?? vitessOutcomes().get(code ?? "");
  if (failure.phase === "connecting") return judgeLogin(code, known);
  if (isDemoted(code, failure.message)) return { ...READ_ONLY, isThere: true };
  // 1290 names the option that forbids the statement. Only one of them means a read-only server.
  if (code === "1290") return /read[-_]only/i.test(failure.message) ? READ_ONLY : STATEMENT;
  // Vitess limits the writers that wait for one row.
  if (/^[^']*hot row protection/.test(failure.message)) return LACKS_RESOURCE;
  if (isTransactionPoolFull(failure)) return LACKS_RESOURCE;
  if (known) return known;
  // A plain error leaves the connection open. An unknown one with a closed connection is a disconnect.
  return failure.connection === "broken" || code === undefined ? DISCONNECTED : STATEMENT;
}

/** No statement has run, whatever the code is. `known` is the code's outcome for a statement. */
function judgeLogin(code: string | undefined, known: Outcome | undefined): Outcome {
  if (loginRefusals().has(code ?? "")) return MISCONFIGURED;
  if (known?.isThere) return known;
  return known?.kind === "overloaded" ? OVERLOADED : UNAVAILABLE;
}

/** Codes that refuse a login. For a running statement most of them are about other objects. */
const loginRefusals = lazy((): ReadonlySet<string> =>
  new Set([
    "1044", // access denied to the database
    "1045", // access denied
    "1049", // unknown database
    "1130", // host not allowed
    "1227", // a privilege is missing
    "1251", // the authentication protocol is not supported
    "1698", // access denied (socket authentication)
    "1820", // the password has to be changed
    "1862", // the password has expired
    "2026", // TLS
    "2049", // old password format
    "2054", // unknown authentication
    "2058", // unknown authentication plugin
    "2059", // the authentication plugin cannot be loaded
    "2061", // the authentication plugin failed
    "3118", // the account is locked
    "3159", // TLS is required
    "3955", // blocked after failed logins
    // Vitess
    "UNAUTHENTICATED",
    "PERMISSION_DENIED",
  ])
);

const mysqlOutcomes = lazy((): ReadonlyMap<string, Outcome> =>
  byWord<Outcome>([
    // 1836: "running in read-only mode". 1792 is absent, because there the caller began a read-only transaction.
    ["1836", READ_ONLY],

    // Lock wait timeout, deadlock, changed since the last read, XA deadlock, rolled back by the
    // group's certification, NOWAIT.
    ["1205 1213 1020 1614 3101 3572", CONFLICT],

    // Killed, max_execution_time, MariaDB's max_statement_time.
    ["1317 3024 1969", CANCELLED],

    // The sort buffer has a fixed size for each statement.
    ["1038", STATEMENT],
    // Disk full, out of memory, out of resources, table full.
    ["1021 1037 1041 1114", LACKS_RESOURCE],
    // Connections, threads, and a user's own limits.
    ["1040 1135 1203 1226", OVERLOADED],

    // Shutting down, aborted, broken packets, killed sessions, lost connections: the statement may have run.
    ["1053 1152 1158 1159 1160 1161 1184 1927 2006 2013 2055 3169", DISCONNECTED],
    // wait_timeout: the connection was idle for too long, and the statement reached a closed session.
    ["4031", outcome("disconnected", "client", "no")],
    // "Server isn't available".
    ["3168", UNAVAILABLE],

    // An error during the commit.
    ["1180 1181 3100", outcome("conflict", "statement", "unknown")],
    // "Unknown error": a Vitess proxy uses it for everything, from a syntax error to a lost tablet.
    ["1105", outcome("unavailable", "statement", "unknown")],
  ])
);
