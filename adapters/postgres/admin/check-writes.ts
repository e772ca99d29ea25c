/**
 * Whether a transaction could write, found out without writing.
 *
 * @module
 */

import { type Ask, firstRow, isRefusal } from "./ask.ts";
import type { Refusals } from "./refusals.ts";
import type { TransactingConnection, TransactionBlocks } from "./transaction-blocks.ts";
import { clientFailure } from "../protocol/failure.ts";

/**
 * On in a hot standby, and by `default_transaction_read_only`, which is what managed databases switch on when their
 * disk is full (RDS, Azure, Cloud SQL). As text, which no custom type of the caller's reads otherwise; with `random()`,
 * which no cache on the way answers.
 */
const LOOK =
  "select (current_setting('transaction_read_only') = 'off')::text as able, random() as uncached";

/**
 * Where transaction ids run out, taking one is refused (54000), and nothing before it is. It costs one
 * id of 2^31 and, on rollback, a WAL record that nobody waits for, no disk and no standby. Of its
 * names the one that every server has: `pg_current_xact_id` came with 13.
 */
const TAKE_ID = "select txid_current()::text as id";

/** What a server says that would refuse a write: read-only, out of transaction ids, disk full. */
const NO_WRITES = ["25006", "54000", "53100"];

/** What a transaction asks, less and less of it: nothing speaks against a server that does not tell. */
const REHEARSALS: readonly (readonly string[])[] = [[LOOK, TAKE_ID], [LOOK], []];

/** Rehearses a transaction. Rejects with the `Failure` of a server that cannot begin, look or roll back just now. */
export async function checkWrites(
  connection: TransactingConnection,
  refusals: Refusals,
): Promise<boolean> {
  // Its rollback would end a transaction of somebody else's.
  if (connection.isInTransaction()) {
    throw clientFailure("A transaction is open already", "BUSY", "connecting", "usable");
  }
  const { transactionBlocks } = refusals;
  // No id is taken then: without a rollback it would be committed.
  if (transactionBlocks.areRefused) {
    return (await refusals.row(connection.ask, LOOK))?.[0] !== "false";
  }
  for (const questions of REHEARSALS) {
    const text = ["begin", ...questions].join("; ");
    const work = (): Promise<boolean> => rehearse(connection, transactionBlocks, questions);
    const writable = await refusals.attempt(connection.ask, text, work);
    if (writable !== undefined) return writable;
  }
  return true;
}

async function rehearse(
  connection: TransactingConnection,
  transactionBlocks: TransactionBlocks,
  questions: readonly string[],
): Promise<boolean> {
  await transactionBlocks.begin(connection, "begin");
  let writable: boolean;
  try {
    writable = await couldWrite(connection.ask, questions);
  } catch (error) {
    // What went wrong first is what the caller is told; a line still in a transaction is cut.
    await rollBack(connection).catch(() => {});
    throw error;
  }
  await rollBack(connection);
  return writable;
}

async function couldWrite(ask: Ask, questions: readonly string[]): Promise<boolean> {
  if (questions.includes(LOOK) && firstRow(await ask(LOOK, true))[0] !== "true") return false;
  try {
    if (questions.includes(TAKE_ID)) await ask(TAKE_ID, true);
    return true;
  } catch (error) {
    if (isRefusal(error, NO_WRITES)) return false;
    throw error;
  }
}

async function rollBack({ ask, destroy }: TransactingConnection): Promise<void> {
  try {
    await ask("rollback", false);
  } catch (error) {
    destroy();
    throw error;
  }
}
