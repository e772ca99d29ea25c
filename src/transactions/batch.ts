/**
 * A batch: several statements in one transaction, all known beforehand. They go in one message if every connector supports
 * that (Neon over HTTP), otherwise as a transaction on one connection.
 *
 * @module
 */

import { isHoldfastError, UsageError } from "../errors.ts";
import type { ReadPreference } from "../model/read-preference.ts";
import type { Answer, Result } from "../model/result.ts";
import type { Classification, Statement } from "../model/statement.ts";
import type { BoundText } from "../model/transaction.ts";
import { bind } from "../statement/placeholders.ts";
import { psqlError } from "../statement/psql-commands.ts";
import { freshPace } from "../time/pace.ts";
import { unknownCost } from "../time/statement-cost.ts";
import { refuseTooMany } from "../call/prepare-operation.ts";
import { type Plan, planFor, refusalTogether } from "../statement/statement-cache.ts";
import { query } from "../call/query.ts";
import { resultsOf } from "../call/to-result.ts";
import { runTransaction } from "./retry-transaction.ts";
import type { OpenTransaction, TransactionCall } from "./transaction.ts";
import { runsSteps } from "./steps.ts";
import type { Batch } from "../call/state.ts";
import type { SessionClient, SessionScope } from "../sessions/state.ts";
import type { DriverOptions } from "../ports/connector.ts";
import { isPureRead } from "../statement/classify.ts";

/** The options of a batch, after they were checked. It may run again whenever nothing was kept. */
export type BatchCall = Omit<TransactionCall, "attempts"> & {
  readonly preference: ReadPreference | undefined;
  readonly options: DriverOptions | undefined;
  /** The caller allows it to be committed twice. */
  readonly idempotent?: boolean;
  /** Called with each result as it arrives. If it throws, the transaction is rolled back. */
  readonly onResult?: ((result: Result, index: number) => void) | undefined;
};

/** Runs a batch. Rejects as a transaction does; the error's `statement` is the index of the failed one, if known. */
export async function runBatch(
  scope: SessionScope,
  texts: readonly BoundText[],
  call: BatchCall,
): Promise<Result[]> {
  const { client } = scope;
  // A signal that has fired is refused below, as for any list.
  if (texts.length === 0 && call.signal?.aborted !== true) return [];
  const statements = checkBatch(client, texts);
  const writes = statements.some(({ classification: { intent, feared } }) =>
    intent !== "read" && intent !== "session" && feared !== true
  );
  if ([...client.endpoints.values()].every(({ connector }) => connector.batches === true)) {
    // All statements go in one message: one round trip.
    const { readOnly, isolation, deferrable, timeoutMs, signal, options } = call;
    const plan = planOfBatch(statements);
    const batch: Batch = { statements, terms: { readOnly, isolation, deferrable }, plan };
    const whole = await query<Answer>(scope, {
      text: plan.text,
      // All parameters, so that their values are redacted in messages.
      params: statements.flatMap(({ params }) => params),
      batch,
      // The database itself refuses writes in a read-only transaction.
      intent: readOnly ? "read" : "write",
      mayOnlyRead: !writes,
      idempotent: call.idempotent === true,
      timeoutMs,
      signal,
      preference: call.preference,
      bookmark: call.bookmark,
      options,
      settings: call.settings,
      comment: call.comment,
      trace: call.trace,
    });
    return resultsOf(whole, options, statements);
  }
  // A batch does nothing outside the database, so it is retried as often as a single statement.
  const attempts = client.settings.execution.retry.maxAttempts;
  const hasSteps = runsSteps(scope);
  // How safe it is to commit it twice. Its texts are only asked where that saves a round trip.
  const isRead = hasSteps &&
    (call.readOnly ||
      !call.idempotent && statements.every(({ classification }) => isPureRead(classification)));
  const safety = isRead ? "read" : call.idempotent ? "idempotent" : "write";
  // Any other COMMIT goes alone: a connection that is lost before it has certainly kept nothing.
  const isCommitSentAlong = safety !== "write" && call.onResult === undefined && hasSteps;
  const work = runEach(texts, call, isCommitSentAlong);
  return await runTransaction(scope, { ...call, attempts, safety, writes }, work);
}

/** Checks all statements before anything is sent. Throws for the first wrong one. */
export function checkBatch(
  client: SessionClient,
  texts: readonly BoundText[],
): readonly Statement[] {
  const statements = texts.map((one, index) => checkStatement(client, one, index));
  const refusal = refusalTogether(client.plans, texts.map(({ text }) => text), client.dialect);
  if (refusal !== undefined) throw new UsageError(refusal);
  return statements;
}

/**
 * The function that runs the statements in a transaction. With `isCommitSentAlong` it leaves them to the commit, and the
 * array that it returns is filled by then.
 */
export function runEach(
  texts: readonly BoundText[],
  { options, onResult }: BatchCall,
  isCommitSentAlong = false,
): (open: OpenTransaction) => Promise<Result[]> {
  return async (open) => {
    const results: Result[] = [];
    for (const [index, { text, params }] of texts.entries()) {
      const limit = options?.limit?.at(index);
      open.defer({
        call: { text, params, options: limit ? { ...options, limit } : options },
        // A caller that limits the size of the results has to see each before the next one is read.
        isAwaited: onResult !== undefined &&
          mayReturnRows(open.connection.planOf({ text, params })),
        onResult: (result) => {
          onResult?.(result, index);
          results.push(result);
        },
        toError: (error) => indexed(error, index),
      });
    }
    if (!isCommitSentAlong) await open.flush();
    return results;
  };
}

function mayReturnRows({ text, classification: { queryType } }: Plan): boolean {
  const changesRows = queryType === "insert" || queryType === "update" || queryType === "delete";
  return !changesRows || /returning/i.test(text);
}

/** Checks one statement, and binds its parameters. Its error gets the `index`. */
export function checkStatement(
  client: SessionClient,
  { text, params }: BoundText,
  index: number,
): Statement {
  try {
    refuseTooMany(client, params.length);
    const { classification, placeholders, psqlCommand } = planFor(
      client.plans,
      text,
      client.dialect,
    );
    if (psqlCommand) throw psqlError(psqlCommand);
    if (classification.statements > 1) {
      throw new UsageError("Each item of a batch must be one statement, but this one has several");
    }
    if (classification.intent === "transaction") {
      throw new UsageError(
        "A batch is a transaction, and cannot contain transaction control",
      );
    }
    return { text: placeholders.text, params: bind(placeholders, params), classification };
  } catch (error) {
    throw indexed(error, index);
  }
}

/** The plan of the statements as a whole. */
export function planOfBatch(statements: readonly Statement[]): Plan {
  const text = "batch";
  const classification: Classification = {
    intent: "write",
    queryType: "other",
    // Counted as one: if a batch fails nothing is kept, as with a single statement.
    statements: 1,
    leavesState: statements.some((one) => one.classification.leavesState),
    because: "",
  };
  return {
    text,
    classification,
    commitsOpen: false,
    placeholders: { text, expected: undefined, style: "none" },
    pace: freshPace(),
    cost: unknownCost(),
  };
}

/** Adds the index of a batch's statement to its error. */
export function indexed(error: unknown, index: number): unknown {
  return isHoldfastError(error) ? Object.assign(error, { statement: index }) : error;
}
