/**
 * Vitess's error codes (vtrpc.proto) → outcomes: the errors of its proxy when MySQL itself gave no number.
 *
 * @module
 */

import type { Failure } from "../model/failure.ts";
import { lazy } from "../model/lazy.ts";
import type { Outcome } from "../model/outcome.ts";
import { byWord } from "../statement/word-table.ts";
import { MISCONFIGURED, NOT_READY, OVERLOADED, READ_ONLY, STATEMENT } from "./outcome.ts";

/** A tablet is gone or did not answer. The statement may have run there. */
const LOST: Outcome = { kind: "unavailable", scope: "endpoint", executed: "unknown" };
/** The statement was refused while a shard changes its primary. */
const NO_PRIMARY = NOT_READY;

/** The outcomes for a running statement. */
export const vitessOutcomes: () => ReadonlyMap<string, Outcome> = lazy(() =>
  byWord<Outcome>([
    ["INVALID_ARGUMENT NOT_FOUND ALREADY_EXISTS OUT_OF_RANGE UNIMPLEMENTED", STATEMENT],
    // An ACL on a table, or a denied table: about the statement's objects.
    ["PERMISSION_DENIED FAILED_PRECONDITION", STATEMENT],
    ["UNAUTHENTICATED", MISCONFIGURED],
    // Cancelled on request or by the tablet's own limit. A write over several tablets may be done on others.
    ["CANCELED DEADLINE_EXCEEDED", { kind: "cancelled", scope: "statement", executed: "unknown" }],
    // "transaction …: ended at …": the transaction is gone, by the tablet's limit or with the tablet.
    ["ABORTED", { kind: "conflict", scope: "statement", executed: "unknown" }],
    // A tablet's pool is full, or the transaction was throttled: refused before it ran.
    ["RESOURCE_EXHAUSTED", OVERLOADED],
    ["CLUSTER_EVENT", NO_PRIMARY],
    // A tablet cannot connect to its MySQL.
    ["2002 2003", NO_PRIMARY],
    // Vitess has answered, with an error that says neither that it is unwell nor how far the statement came.
    ["UNKNOWN", { ...STATEMENT, executed: "unknown" }],
    ["READ_ONLY", READ_ONLY],
    ["UNAVAILABLE DATA_LOSS", LOST],
    ["INTERNAL", { kind: "unavailable", scope: "statement", executed: "unknown" }],
  ])
);

/** Whether the code is that of a refusal during a change of primary. */
export function isReparent(code = ""): boolean {
  return vitessOutcomes().get(code) === NO_PRIMARY;
}

/**
 * Whether a shard's primary has refused a write as read-only. Vitess takes that for the start of a reparent
 * (`VtRpcErrorCode` in sql_error.go).
 */
export function isDemoted(code: string | undefined, message: string): boolean {
  return code === "1290" && /\.primary: vttablet: .*read[-_]only/.test(message);
}

/** Whether a tablet had no connection for a transaction or a write (tx_pool.go). Its reads have another pool. */
export function isTransactionPoolFull({ code, message }: Failure): boolean {
  return code === "RESOURCE_EXHAUSTED" && /^[^']*transaction pool connection limit/.test(message);
}

/**
 * Errors of one statement that share their code with a full pool, a full disk or a lost transaction: the limits on
 * rows, on the size of a message, on tables and on a temporary table, and DDL on a branch with safe migrations. A write
 * has no large result, so it was refused or rolled back (`execDMLLimit` in query_executor.go).
 */
export function isOfStatement(message: string): boolean {
  return /^[^']*(?:row count exceeded|larger than (?:configured )?max|payload size above|table limit of|direct DDL is disabled|table '[^']*#sql[^']*' is full)/i
    .test(message);
}
