/**
 * A statement whose values holdfast refuses fails its transaction, as one that PostgreSQL refuses. The server knows
 * nothing of it, and would commit the other statements. So holdfast answers as the server does in a failed transaction: a
 * ROLLBACK runs, also to a savepoint, a COMMIT rolls back, and every other statement gets the SQLSTATE 25P02.
 *
 * @module
 */

import type { InsideCall } from "../call/prepare-operation.ts";
import type { ClassifiedFailure } from "../call/state.ts";
import { QueryError, UsageError } from "../errors.ts";
import { Failure, messageOf } from "../model/failure.ts";
import type { Result } from "../model/result.ts";
import { scan } from "../statement/lists.ts";
import { wordAt } from "../statement/span.ts";
import type { Plan } from "../statement/statement-cache.ts";
import { splitStatements } from "../statement/statements.ts";
import { stepOf } from "../statement/transaction-control.ts";
import type { ConnectionHolder } from "./connection-holder.ts";

const IN_FAILED_TRANSACTION = "25P02";
/** The codes with which connectors refuse a value or a text. A serializer's own error has none. */
const OF_VALUES: readonly (string | undefined)[] = [
  "PARAMETER",
  "NUL",
  "NOT_UNICODE",
  "UNSENDABLE",
  undefined,
];

/** Other refusals, such as that of a SET behind a transaction pooler, let the caller go on in another way. */
export function isRefusedValue({ failure, outcome }: ClassifiedFailure): boolean {
  return failure?.origin === "client" && !failure.passOn && OF_VALUES.includes(failure.code) &&
    outcome.kind === "statement" && outcome.executed === "no";
}

/** Before a statement is sent while `holder.refused` is set: throws, unless the server would take it after an error. */
export function admitAfterRefusal(holder: ConnectionHolder, call: InsideCall): void {
  if (firstVerb(call.text) === "rollback") holder.refused = undefined;
  else if (call.transfer?.kind !== "close") throw inFailedTransaction(holder, call);
}

/**
 * Whether a statement would commit a transaction that has failed in this way, or with `isFailed` on the server. PostgreSQL
 * answers such a COMMIT with the tag ROLLBACK and no error, and runs the rest of its script.
 */
export function commitsFailed(
  { refused }: ConnectionHolder,
  call: InsideCall,
  isFailed: boolean,
): boolean {
  return (refused !== undefined || isFailed) && firstVerb(call.text) === "commit";
}

/** Sends a ROLLBACK in place of that statement. Rejects, except for a plain COMMIT of `holdfast/pg`, as `pg` does not. */
export async function rollBackInstead(
  holder: ConnectionHolder,
  call: InsideCall,
  send: (call: InsideCall) => Promise<Result>,
): Promise<Result> {
  const error = notCommitted(holder);
  const result = await send({ ...call, text: "rollback", plan: undefined });
  if (call.native && !call.isScript && !holder.planOf(call).control?.leavesOpen) return result;
  throw error;
}

/** For a connector that reports no failed state: whether the answer shows that a commit has rolled back. */
export function isRolledBackCommit({ control }: Plan, { command }: Result): boolean {
  const last = control?.commands.at(-1);
  return command === "ROLLBACK" && (last === "commit" || last === "prepare transaction");
}

/** The error of the commit. */
export function notCommitted({ refused }: ConnectionHolder): UsageError {
  if (!refused) {
    return new UsageError(
      "The transaction was rolled back, not committed: a statement in it had failed, and the " +
        "error was caught. Use a savepoint around a statement that may fail",
    );
  }
  const cause = refused.error;
  return new UsageError(`The transaction was rolled back, not committed: ${explain(cause)}`, {
    cause,
  });
}

/** `undefined`: the text's first statement neither commits nor rolls back. */
function firstVerb(text: string): "commit" | "rollback" | undefined {
  const [first] = splitStatements(scan(text, "postgres").tokens, "postgres");
  if (!first) return undefined;
  const word = wordAt(first, first.from), step = stepOf(first, "postgres");
  if (word === "rollback" || word === "abort") return "rollback";
  return step === "ends" || step === "chains" ? "commit" : undefined;
}

function inFailedTransaction(holder: ConnectionHolder, { native }: InsideCall): QueryError {
  const cause = holder.refused?.error, report = { severity: "ERROR" };
  const message = `current transaction is aborted: ${explain(cause)}`;
  const facts = { origin: "server", phase: "answering", connection: "usable" } as const;
  native?.onFailure?.(new Failure({ ...facts, code: IN_FAILED_TRANSACTION, message, report }));
  return new QueryError(message, IN_FAILED_TRANSACTION, report, {
    endpoint: holder.endpointId,
    kind: "statement",
    cause,
  });
}

function explain(cause: unknown): string {
  return `a statement in it was refused (${messageOf(cause)}). ` +
    "Use a savepoint around a statement that may fail";
}
