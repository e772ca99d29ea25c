/**
 * Whether a part of a MySQL transaction may be committed before its COMMIT. An implicit commit keeps the writes before
 * it and ends the transaction, so each later write commits by itself.
 *
 * @module
 */

import { AmbiguousWriteError, type HoldfastError } from "../../errors.ts";
import { TEMPORARY } from "../../model/error.ts";
import { detailsOfError } from "../../outcomes/error-details.ts";
import type { TransactionState } from "../../ports/connector.ts";
import type { Plan } from "../../statement/statement-cache.ts";

/** What the statements of a transaction may have done, including one that has no answer yet. */
export interface Progress {
  readonly mayHaveEnded: boolean;
  readonly mayHaveWritten: boolean;
}

export const JUST_BEGUN: Progress = { mayHaveEnded: false, mayHaveWritten: false };

/** MySQL's `ER_PARSE_ERROR`. */
const SYNTAX_ERROR = "1064";

export function afterSending(before: Progress, { classification, commitsOpen }: Plan): Progress {
  const { intent, callsUnknown } = classification;
  const writes = intent === "write" || intent === "ddl" || callsUnknown === true;
  return {
    mayHaveEnded: before.mayHaveEnded || commitsOpen,
    mayHaveWritten: before.mayHaveWritten || commitsOpen || writes,
  };
}

/**
 * A statement that did not take effect has written nothing. But MySQL commits before it runs the statement, so only a
 * text that was not parsed leaves the transaction open for certain.
 */
export function afterFailure(
  before: Progress,
  sent: Progress,
  { executed, sqlState }: HoldfastError,
  state: TransactionState | undefined,
): Progress {
  if (executed !== "no") return sent;
  if (sqlState === SYNTAX_ERROR && state === "open") return before;
  return { mayHaveEnded: sent.mayHaveEnded, mayHaveWritten: before.mayHaveWritten };
}

/**
 * The error of a transaction of which a part may be committed. A class that asks for another try is replaced. Any other
 * is kept, with fields such as `constraint`.
 */
export function partlyCommitted(error: HoldfastError): HoldfastError {
  const message = `${error.message.replace(/\.$/, "")}. ${PARTLY_COMMITTED}`;
  if (!TEMPORARY.includes(error.code)) {
    return Object.assign(error, { message, executed: "unknown" });
  }
  const { endpoint, attempts, kind, cause } = error;
  const facts = { endpoint, attempts, kind, cause, ...detailsOfError(error) };
  return new AmbiguousWriteError(message, facts);
}

const PARTLY_COMMITTED =
  "A part of the transaction may be committed: MySQL commits at a schema change and the like, a procedure may, " +
  "and each later statement then commits by itself. Check the data before you repeat any of it, and run " +
  "schema changes outside of transactions";
