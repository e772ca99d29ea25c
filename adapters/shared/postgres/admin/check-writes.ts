/**
 * Checks whether a server accepts writes, without writing any data.
 *
 * @module
 */

import { firstRow, isRefusal, type RunQuery } from "./internal-query.ts";
import type { Refusals } from "./refusals.ts";
import { thenRollBack, type TransactingConnection } from "./transaction-blocks.ts";
import { clientFailure } from "../protocol/failure.ts";

/**
 * `transaction_read_only` is on in a hot standby and under `default_transaction_read_only`, which RDS, Azure and Cloud
 * SQL enable when the disk is full. The cast to text bypasses custom codecs; `random()` bypasses query caches.
 */
const READ_WRITE_QUERY =
  "select (current_setting('transaction_read_only') = 'off')::text as able, random() as uncached";

/** A server stops a few million transaction IDs before 2^31. */
const NEAR_LIMIT = "> 2100000000";

/** Columns that show in most cases whether a server accepts writes, without a transaction or a transaction ID. */
export const WRITE_COLUMNS: Readonly<Record<"readWrite" | "nearWraparound", string>> = {
  readWrite: "current_setting('transaction_read_only') = 'off'",
  nearWraparound: `(select age(oldest_xid) ${NEAR_LIMIT} from pg_control_checkpoint())`,
};

/**
 * Near wraparound a server looks writable, but may refuse to assign a transaction ID (SQLSTATE 54000). Only there is one
 * requested, because its rollback writes a WAL record. The second form is for a user who may not read the control file.
 * `txid_current` is used because `pg_current_xact_id` needs PostgreSQL 13.
 */
const ASSIGN_XID = [
  WRITE_COLUMNS.nearWraparound,
  `(select max(age(datfrozenxid)) ${NEAR_LIMIT} from pg_database)`,
].map((isNear) => `select case when ${isNear} then txid_current()::text end as id`);

/** SQLSTATEs of a server that refuses writes: read-only, out of transaction IDs, disk full. */
const NO_WRITES = ["25006", "54000", "53100"];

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
  const assignXid = ASSIGN_XID.filter((text) => refusals.allows(text)).slice(0, 1);
  // The lists are tried until the server supports one. A server that supports neither query counts as writable.
  for (const queries of [[READ_WRITE_QUERY, ...assignXid], [READ_WRITE_QUERY], []]) {
    const text = ["begin", ...queries].join("; ");
    const writable = await refusals.attempt(connection.runQuery, text, async () => {
      await transactionBlocks.begin(connection, "begin");
      return await thenRollBack(connection, couldWrite(connection.runQuery, queries));
    });
    if (writable !== undefined) return writable;
  }
  return true;
}

async function couldWrite(
  runQuery: RunQuery,
  [readWrite, assignXid]: readonly string[],
): Promise<boolean> {
  if (readWrite !== undefined && firstRow(await runQuery(readWrite, true))[0] !== "true") {
    return false;
  }
  try {
    if (assignXid !== undefined) await runQuery(assignXid, true);
    return true;
  } catch (error) {
    if (isRefusal(error, NO_WRITES)) return false;
    throw error;
  }
}
