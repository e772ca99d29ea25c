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

/** Statements that go before a batch's own in its request. */
export interface Preamble {
  readonly statements: readonly BoundText[];
  /** Takes their results, with raw text rows. If it throws, the batch's own results are not decoded. */
  readonly verify: (answers: readonly Answer[]) => void;
}

/** A batch of statements to send in one HTTP request. */
export interface CheckedBatch {
  readonly terms: TransactionTerms;
  /** Resolves to the results of the batch's own statements. */
  readonly send: (preamble: Preamble) => Promise<readonly Answer[]>;
  /** Queries the WAL position in a separate request. */
  readonly queryPosition: (reach: PositionWait) => Promise<ReplicationPosition | undefined>;
}

/**
 * Begins a new transaction of the same mode, on the same server. Under repeatable read, which may also be the default,
 * the batch would otherwise use the position query's snapshot. That is older than the position which the query reports.
 */
const NEW_SNAPSHOT: BoundText = { text: "commit and chain", params: [] };

/** SQLSTATEs after which the statement is sent again wherever the server stands: a refused write, a conflict. */
const SENT_AGAIN = /^(?:25006|40)/;
/** SQLSTATE classes of a server that lacks resources or time. Any other error may come of a missing row or table. */
const OF_LOAD = /^5[378]/;

/** Resolves to the batch's results, without the position query's. Rejects if the check or a statement fails. */
export async function runCheckedBatch(
  check: PositionCheck,
  { terms, send, queryPosition }: CheckedBatch,
): Promise<readonly Answer[]> {
  let isJudged = false;
  const judge = (reported: ReplicationPosition | undefined): void => {
    isJudged = true;
    const failure = check.judge(reported);
    if (failure !== undefined) throw failure;
  };
  // Position 0 asks for a primary, which has nothing to wait for.
  const isForReplica = check.position > 0n;
  const statements: BoundText[] = [positionQuery(check)];
  if (isForReplica && terms.isolation !== "read committed") statements.push(NEW_SNAPSHOT);
  try {
    return await send({
      statements,
      verify: ([first]) => judge(first && readServerPosition(first)),
    });
  } catch (error) {
    if (isJudged || !hidesPosition(error)) throw error;
    if (isRefusal(error, [CANNOT_COMMIT])) throw check.decline();
    // The same text, because the server may have refused that. Position 0 keeps it from waiting again.
    const reported = await queryPosition({ ...check, position: 0n });
    judge(reported);
    // The replica may have caught up since, or this may be another one. Position 0 has another server decide.
    const mayBeOfLag = error.origin === "server" && !OF_LOAD.test(error.code ?? "");
    if (isForReplica && mayBeOfLag) judge(reported && { ...reported, position: 0n });
    throw error;
  }
}

/** Whether the caller would get this error of the batch, which came in place of the position query's result. */
function hidesPosition(error: unknown): error is Failure {
  return error instanceof Failure && error.phase === "answering" &&
    error.connection === "usable" && !SENT_AGAIN.test(error.code ?? "");
}
