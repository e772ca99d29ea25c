/**
 * The result of a call, made of the connector's answer. An answer may carry a warning that makes it a failure: a commit
 * that no synchronous replica confirmed.
 *
 * @module
 */

import { judgeAnswer } from "../outcomes/answer-warnings.ts";
import type { Answer, Result, Row } from "../model/result.ts";
import type { Classification, QueryType, Statement } from "../model/statement.ts";
import { LocalFailure } from "./local-failure.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Operation } from "./state.ts";
import type { DriverOptions } from "../ports/connector.ts";

/** Throws a `LocalFailure` when the database warned that the commit may be lost. */
export function toResult<R>(
  endpoint: HealthEndpoint,
  operation: Operation,
  answer: Answer<R>,
): Result<R> {
  if (answer.warning) {
    const outcome = judgeAnswer(answer);
    if (outcome) throw new LocalFailure(outcome, answer.warning.message);
  }
  // After a failover this shows whether the new primary lacks writes (`topology/rules/history.ts`).
  if (operation.work === "write" && answer.rowsAffected > 0 && answer.command !== "SELECT") {
    endpoint.member.load.wroteAt = operation.startedAt;
    endpoint.member.load.acknowledgedAt = operation.now;
  }
  if (operation.safety !== "read" && mayHaveWritten(endpoint, operation)) {
    endpoint.member.load.committedAt = operation.now;
  }
  const { lastInsertId, command = commandOf(operation.statement.classification) } = answer;
  const result: { -readonly [Key in keyof Result<R>]: Result<R>[Key] } = {
    kind: answer.fields.length > 0 ? "rows" : "command",
    rows: rowsOf(answer, operation.options),
    fields: answer.fields,
    rowsAffected: answer.rowsAffected,
    command: command ?? "",
    servedBy: endpoint.member.endpoint.host?.of.id ?? endpoint.id,
    attempts: operation.attempts,
    elapsedMs: operation.now - operation.startedAt,
  };
  // Nearly every result has a command and no id: a spread, or a later assignment, would cost each call.
  if (command === undefined) delete result.command;
  if (lastInsertId !== undefined) result.lastInsertId = lastInsertId;
  return result;
}

/** The result of each statement of a batch or a script, whose answers are the rows of `whole`. */
export function resultsOf(
  whole: Result<Answer>,
  options: DriverOptions | undefined,
  statements?: readonly Statement[],
): Result[] {
  const { servedBy, attempts, elapsedMs } = whole;
  return whole.rows.map((answer, index) => {
    const known = statements?.[index]?.classification;
    const { fields, rowsAffected, lastInsertId, command = known ? commandOf(known) : "" } = answer;
    return {
      kind: fields.length > 0 ? "rows" : "command",
      rows: rowsOf(answer, options),
      fields,
      rowsAffected,
      ...(lastInsertId === undefined ? undefined : { lastInsertId }),
      ...(command === undefined ? undefined : { command }),
      servedBy,
      attempts,
      elapsedMs,
    };
  });
}

/** For a database without command tags. */
function commandOf({ queryType, statements }: Classification): string | undefined {
  return statements === 1 ? COMMANDS[queryType] : undefined;
}

const COMMANDS: { readonly [Type in QueryType]?: string } = {
  select: "SELECT",
  insert: "INSERT",
  update: "UPDATE",
  delete: "DELETE",
};

/** The rows in the form that was asked for, also of a connector that only returns objects. */
function rowsOf<R>({ rows, fields }: Answer<R>, options: DriverOptions | undefined): R[] {
  if (options?.rowMode !== "array" || fields.length === 0 || Array.isArray(rows[0])) return rows;
  return rows.map((row) => fields.map(({ name }) => (row as Row)[name]) as R);
}

/** For `routing/rules/lone-replica.ts`. While the role is unknown, only a text that writes counts. */
function mayHaveWritten(
  { member: { role, load, said: lastReport }, announcedRole }: HealthEndpoint,
  { plan: { classification: { intent } }, mayOnlyRead, pinnedConnection }: Operation,
): boolean {
  if (role === "replica" || (mayOnlyRead && pinnedConnection)) return false;
  if (load.committedAt !== undefined) return true;
  if (intent === "read" || mayOnlyRead) {
    return (lastReport?.report.role ?? announcedRole) === "primary";
  }
  return intent !== "transaction" && intent !== "session";
}
