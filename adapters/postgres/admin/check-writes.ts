/**
 * Checks whether a server accepts writes, without writing any data.
 *
 * @module
 */

import { firstRow, isRefusal, type RunQuery } from "./internal-query.ts";
import type { Refusals } from "./refusals.ts";
import type { TransactingConnection, TransactionBlocks } from "./transaction-blocks.ts";
import { clientFailure } from "../protocol/failure.ts";

/**
 * `transaction_read_only` is on in a hot standby and under `default_transaction_read_only`, which RDS, Azure and Cloud
 * SQL enable when the disk is full. The cast to text bypasses custom codecs; `random()` bypasses query caches.
 */
const READ_WRITE_QUERY =
  "select (current_setting('transaction_read_only') = 'off')::text as able, random() as uncached";

/**
 * Detects a server near transaction ID wraparound, which looks writable but refuses to assign an ID (SQLSTATE 54000).
 * The test is cheap: it uses one of 2^31 IDs, and its rollback writes a WAL record without waiting for disk or standby.
 * `txid_current` is used because `pg_current_xact_id` needs PostgreSQL 13.
 */
const ASSIGN_XID = "select txid_current()::text as id";

/** Columns that show in most cases whether a server accepts writes, without a transaction or a transaction ID. */
export const WRITE_COLUMNS = {
  readWrite: "current_setting('transaction_read_only') = 'off'",
  // A server stops a few million IDs before 2^31. Only `ASSIGN_XID` can tell whether it has.
  nearWraparound: "(select age(oldest_xid) > 2100000000 from pg_control_checkpoint())",
} as const;

/** SQLSTATEs of a server that refuses writes: read-only, out of transaction IDs, disk full. */
const NO_WRITES = ["25006", "54000", "53100"];

/**
 * The query lists for the test transaction, tried in order until the server supports a list. A server that supports
 * neither query counts as writable.
 */
const TEST_QUERIES: readonly (readonly string[])[] = [[READ_WRITE_QUERY, ASSIGN_XID], [
  READ_WRITE_QUERY,
], []];

/**
 * Returns whether the server accepts writes, by running a test transaction and rolling it back. Rejects with a
 * `Failure` on a transient error.
 */
export async function checkWrites(
  connection: TransactingConnection,
  refusals: Refusals,
): Promise<boolean> {
  // The check's rollback would end the caller's transaction.
  if (connection.isInTransaction()) {
    throw clientFailure("A transaction is open already", "BUSY", "connecting", "usable");
  }
  const { transactionBlocks } = refusals;
  // If a pooler refuses BEGIN, check only the read-only setting. `ASSIGN_XID` is skipped, because outside a transaction
  // block it would commit instead of rolling back.
  if (transactionBlocks.areRefused) {
    return (await refusals.row(connection.runQuery, READ_WRITE_QUERY))?.[0] !== "false";
  }
  for (const queries of TEST_QUERIES) {
    const text = ["begin", ...queries].join("; ");
    const work = (): Promise<boolean> => runTestTransaction(connection, transactionBlocks, queries);
    const writable = await refusals.attempt(connection.runQuery, text, work);
    if (writable !== undefined) return writable;
  }
  return true;
}

async function runTestTransaction(
  connection: TransactingConnection,
  transactionBlocks: TransactionBlocks,
  queries: readonly string[],
): Promise<boolean> {
  await transactionBlocks.begin(connection, "begin");
  let writable: boolean;
  try {
    writable = await couldWrite(connection.runQuery, queries);
  } catch (error) {
    // Throw the query's error even if the rollback fails too. In that case `rollBack` closes the connection.
    await rollBack(connection).catch(() => {});
    throw error;
  }
  await rollBack(connection);
  return writable;
}

async function couldWrite(runQuery: RunQuery, queries: readonly string[]): Promise<boolean> {
  if (
    queries.includes(READ_WRITE_QUERY) &&
    firstRow(await runQuery(READ_WRITE_QUERY, true))[0] !== "true"
  ) return false;
  try {
    if (queries.includes(ASSIGN_XID)) await runQuery(ASSIGN_XID, true);
    return true;
  } catch (error) {
    if (isRefusal(error, NO_WRITES)) return false;
    throw error;
  }
}

async function rollBack({ runQuery, destroy }: TransactingConnection): Promise<void> {
  try {
    await runQuery("rollback", false);
  } catch (error) {
    destroy();
    throw error;
  }
}
