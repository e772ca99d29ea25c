/**
 * A request over HTTP whose first statement asks for the server's position: two requests may reach two servers.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Place, PositionCheck, Reach } from "../../../src/model/place.ts";
import type { Answer } from "../../../src/model/result.ts";
import type { BoundText, TransactionTerms } from "../../../src/model/transaction.ts";
import { isRefusal } from "../../postgres/admin/ask.ts";
import { CANNOT_COMMIT } from "../../postgres/admin/checked-statement.ts";
import { placeOf, positionQuery } from "../../postgres/admin/replication-position.ts";

/** The statements of one request. */
export interface CheckedBatch {
  readonly terms: TransactionTerms;
  /** Sends them behind `ahead`, whose answers come first and as texts. */
  readonly send: (ahead: readonly BoundText[]) => Promise<readonly Answer[]>;
  /** Asks for the position in a request of its own. */
  readonly place: (reach?: Reach) => Promise<Place | undefined>;
}

/** The classes of errors that may come of rows or tables that are not there yet, or of a refused question. */
const OF_A_LATE_SERVER = /^(?:0A|2[12]|3F|42|55|P0)/;

/** Resolves to the answers of the batch's own statements. Rejects with the check's failure or theirs. */
export async function runCheckedBatch(
  check: PositionCheck,
  { terms, send, place }: CheckedBatch,
): Promise<readonly Answer[]> {
  const judge = (told: Place | undefined, isCertain = true): void => {
    const failure = check.judge(isCertain ? told : told && { ...told, position: 0n });
    if (failure !== undefined) throw failure;
  };
  // Where the transaction may have one snapshot, that is from before the question: the server has to be there earlier.
  const hasOneSnapshot = terms.isolation !== "read committed";
  const before = hasOneSnapshot ? await place(check) : undefined;
  if (hasOneSnapshot) judge(before);
  let answers: readonly Answer[];
  try {
    answers = await send([positionQuery(hasOneSnapshot ? { ...check, withinMs: 0 } : check)]);
  } catch (error) {
    if (isRefusal(error, [CANNOT_COMMIT])) throw check.decline();
    // An error comes without the answers before it, so another server has to show whether it is the statement's own.
    const mayBeLate = error instanceof Failure && error.origin === "server" &&
      error.connection === "usable" && OF_A_LATE_SERVER.test(error.code ?? "");
    if (mayBeLate) judge(await place(), false);
    throw error;
  }
  const [first, ...own] = answers;
  const told = first && placeOf(first);
  judge(told, !hasOneSnapshot || told?.server === before?.server);
  return own;
}
