/**
 * Runs an HTTP batch, and checks that the server has reached a required WAL position (for read-your-writes). The
 * position query is the first statement of the batch, because two separate requests may reach different servers.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type {
  PositionCheck,
  PositionWait,
  ReplicationPosition,
} from "../../../src/model/replication-position.ts";
import type { Answer } from "../../../src/model/result.ts";
import type { BoundText, TransactionTerms } from "../../../src/model/transaction.ts";
import { isRefusal } from "../../shared/postgres/admin/internal-query.ts";
import { CANNOT_COMMIT } from "../../shared/postgres/admin/checked-statement.ts";
import {
  positionQuery,
  readServerPosition,
} from "../../shared/postgres/admin/replication-position.ts";

/** A batch of statements to send in one HTTP request. */
export interface CheckedBatch {
  readonly terms: TransactionTerms;
  /** Sends the batch with the `ahead` statements prepended. The results of `ahead` come first, with raw text rows. */
  readonly send: (ahead: readonly BoundText[]) => Promise<readonly Answer[]>;
  /** Queries the WAL position in a separate request. */
  readonly queryPosition: (reach?: PositionWait) => Promise<ReplicationPosition | undefined>;
}

/**
 * SQLSTATE classes of errors that may not be the statement's fault: a lagging replica lacks a row or table, or the
 * server refused the position query.
 */
const LAG_ERROR_CLASSES = /^(?:0A|2[12]|3F|42|55|P0)/;

/** Resolves to the batch's results, without the position query's. Rejects if the check or a statement fails. */
export async function runCheckedBatch(
  check: PositionCheck,
  { terms, send, queryPosition }: CheckedBatch,
): Promise<readonly Answer[]> {
  const verify = (reported: ReplicationPosition | undefined, isCertain = true): void => {
    const failure = check.judge(isCertain ? reported : reported && { ...reported, position: 0n });
    if (failure !== undefined) throw failure;
  };
  // The position query can wait for a replica to catch up. Under repeatable read or serializable, waiting inside the
  // batch is useless, because the transaction takes its only snapshot before the wait. So wait in a separate request
  // first, unless the isolation level is known to be read committed. Position 0 only asks for the role.
  const hasOneSnapshot = check.position > 0n && terms.isolation !== "read committed";
  const before = hasOneSnapshot ? await queryPosition(check) : undefined;
  if (hasOneSnapshot) verify(before);
  let answers: readonly Answer[];
  try {
    answers = await send([positionQuery(hasOneSnapshot ? { ...check, withinMs: 0 } : check)]);
  } catch (error) {
    if (isRefusal(error, [CANNOT_COMMIT])) throw check.decline();
    // An error response omits the position query's result, so the server's position is unknown. If lag could explain
    // the error, check as if the position were 0, so that the batch is retried on another server.
    const mayBeLagging = error instanceof Failure && error.origin === "server" &&
      error.connection === "usable" && LAG_ERROR_CLASSES.test(error.code ?? "");
    if (mayBeLagging) verify(await queryPosition(), false);
    throw error;
  }
  const [first, ...results] = answers;
  const reported = first && readServerPosition(first);
  verify(reported, !hasOneSnapshot || reported?.server === before?.server);
  return results;
}
