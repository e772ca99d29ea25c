/**
 * Turns an open transaction into a reserved connection, for a drop-in whose driver lets a statement end a transaction.
 *
 * @module
 */

import { ReservedConnection } from "./reserved.ts";
import type { Session } from "./session.ts";
import type { SessionHost } from "./streaming/host.ts";
import type { Transaction } from "./transaction.ts";
import { Reservation } from "./transactions/reservation.ts";
import type { TransactionConnection } from "./transactions/transaction-connection.ts";

/**
 * After the statements that were asked for. From then on the transaction's own commit and rollback do nothing: the caller has
 * to end it on the reserved connection, and to release that.
 *
 * @param timeoutMs of each later statement
 */
export async function handOver(
  transaction: Transaction,
  session: Session,
  timeoutMs: number,
): Promise<ReservedConnection> {
  const from = transaction["~transferHost"].owner as TransactionConnection;
  const host = session["~transferHost"] as SessionHost;
  const terms = await host.terms({ timeoutMs, idleTimeoutMs: 0 });
  await from.lastTurn;
  // It takes no snapshot, and brings the BEGIN that waits for a statement.
  if (from.begin) await transaction.query("show transaction_isolation");
  const to = new Reservation(from.scope, { ...terms, onPrimary: from.needsPrimary });
  from.handOver(to);
  to.rejectsFailedCommit = false;
  to.otherSettings = from.otherSettings;
  return new ReservedConnection(to, session["~statementOwner"]);
}
