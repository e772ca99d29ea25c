/**
 * One query in a read-only transaction that the connector begins and rolls back in the same round trip. It is routed and
 * retried as a read, and fails as a transaction does. Only `holdfast/hono` uses it.
 *
 * @module
 */

import { query } from "./call/query.ts";
import type { Batch } from "./call/state.ts";
import { DeadlineError, isHoldfastError } from "./errors.ts";
import { changed, type Failure } from "./model/failure.ts";
import type { Answer, Result } from "./model/result.ts";
import type { BoundText } from "./model/transaction.ts";
import { statementOf, traced } from "./observability/trace.ts";
import type { TransactionOptions } from "./options/call.ts";
import { readSql } from "./options/statement.ts";
import { classifyFailure } from "./outcomes/classify-failure.ts";
import { asFailure } from "./pool/pool-failure.ts";
import type { Session } from "./session.ts";
import type { SessionScope } from "./sessions/state.ts";
import { planFor } from "./statement/statement-cache.ts";
import { checkStatement, planOfBatch } from "./transactions/batch.ts";
import { runsSteps } from "./transactions/steps.ts";
import type { TransactionCall } from "./transactions/queued-statement.ts";
import { tooLate } from "./transactions/transaction-connection.ts";
import { type RunRequest, send } from "./pool/send.ts";
import type { DriverOptions } from "./ports/connector.ts";
import { isPureRead } from "./statement/classify.ts";
import { STATEMENT } from "./outcomes/outcome.ts";

/** Resolves to `undefined`, with nothing sent, if a connector cannot do this, or the session has settings. */
export async function queryReadOnly(
  session: Session,
  { text, params }: { readonly text: string; readonly params: readonly unknown[] | undefined },
  options: TransactionOptions,
  read: DriverOptions,
): Promise<Result | undefined> {
  if (session["~defaults"].settings !== undefined) return undefined;
  const call = await session["~transactionCall"](options);
  const given = readSql(session["~statementOwner"], text, params);
  return await runReadOnly(session["~parts"].scope, given, call, read);
}

async function runReadOnly(
  scope: SessionScope,
  given: BoundText,
  call: TransactionCall,
  read: DriverOptions,
): Promise<Result | undefined> {
  const { client } = scope;
  if (!runsSteps(scope)) return undefined;
  const statement = checkStatement(client, given, 0);
  const { pace, cost, session, classification } = planFor(client.plans, given.text, client.dialect);
  const options = { ...read, prepare: true, readOnly: true };
  const steps = [{ text: statement.text, params: statement.params, options }];
  const request: RunRequest = { kind: "transaction", steps };
  let isSent = false;
  let isRefusedWrite = false;
  const judge = (failure: Failure): Failure => {
    isRefusedWrite = classifyFailure(failure, client.dialect).kind === "readOnly";
    // The transaction refused a write, not the endpoint: that is no reason to search for another primary.
    return isRefusedWrite ? changed(failure, { judged: STATEMENT }) : failure;
  };
  const runPipelined: Batch["runPipelined"] = (connection, pipeline) => {
    const isTaken = connection.runSteps !== undefined && send(connection, request, {
      expectsMore: pipeline.expectsMore,
      resolve: (answer) => pipeline.resolve(asBatchAnswer(answer)),
      reject: (failure) =>
        failure.passOn
          ? pipeline.resolve(asBatchAnswer(failure.passOn))
          : pipeline.reject(judge(failure)),
    });
    isSent ||= isTaken;
    return isTaken;
  };
  const isPlainRead = isPureRead(classification) && !session;
  const batch: Batch = {
    statements: [statement],
    request,
    // A batch's plan, so that the text is never sent without its transaction.
    plan: { ...planOfBatch([statement]), pace, cost },
    run: async (connection) => {
      isSent = true;
      try {
        return asBatchAnswer(connection.runSteps ? await send(connection, request) : undefined);
      } catch (thrown) {
        const failure = asFailure(thrown);
        if (failure.passOn) return asBatchAnswer(failure.passOn);
        throw judge(failure);
      }
    },
    runPipelined: isPlainRead ? runPipelined : undefined,
  };
  const { timeoutMs, signal, preference, bookmark } = call;
  try {
    const describe = () => statementOf(client, given);
    const result = await traced(
      client,
      describe,
      (trace) =>
        query<Wrapped>(scope, {
          text: batch.plan.text,
          params: statement.params,
          batch,
          intent: "read",
          hedge: false,
          timeoutMs,
          signal,
          preference,
          bookmark,
          trace,
        }),
    );
    const answer = result.rows[0]?.answer;
    if (answer === undefined) return undefined;
    if (answer instanceof Error) throw answer;
    return { ...result, kind: "rows", rows: answer.rows, fields: answer.fields, command: "SELECT" };
  } catch (error) {
    if (!isSent || !isHoldfastError(error)) throw error;
    const { attempts, endpoint } = error;
    if (error instanceof DeadlineError && endpoint !== undefined) {
      throw tooLate(timeoutMs, { attempts, endpoint });
    }
    // Whether the query ran or not, nothing of it is kept.
    const kind = isRefusedWrite ? "readOnly" : error.kind;
    throw Object.assign(error, { executed: "no", statement: 0, kind });
  }
}

/** The only row of the batch's answer. An error is the limit's refusal, which is no failed call of the endpoint. */
type Wrapped = { readonly answer: Answer | Error | undefined };

function asBatchAnswer(answer: Wrapped["answer"]): Answer<Wrapped> {
  return { rows: [{ answer }], fields: [], rowsAffected: 0 };
}
