/**
 * The result of a call, made of the connector's answer. An answer may carry a warning that makes it a failure: a commit
 * that no synchronous replica confirmed.
 *
 * @module
 */

import { judgeAnswer } from "../outcomes/answer-warnings.ts";
import type { Answer, Result } from "../model/result.ts";
import { LocalFailure } from "./local-failure.ts";
import type { HealthEndpoint } from "../health/state.ts";
import type { Operation } from "./operation.ts";

/** Throws a `LocalFailure` when the database warned that the commit may be lost. */
export function toResult<R>(
  endpoint: HealthEndpoint,
  operation: Operation,
  answer: Answer<R>,
): Result<R> {
  if (answer.warning !== undefined) {
    const outcome = judgeAnswer(answer);
    if (outcome !== undefined) throw new LocalFailure(outcome, answer.warning.message);
  }
  const { lastInsertId, command } = answer;
  // After a failover this shows whether the new primary lacks writes (`topology/rules/history.ts`).
  if (operation.work === "write" && answer.rowsAffected > 0 && command !== "SELECT") {
    endpoint.member.load.wroteAt = operation.startedAt;
    endpoint.member.load.acknowledgedAt = operation.now;
  }
  const result: Result<R> = {
    kind: answer.fields.length > 0 ? "rows" : "command",
    rows: answer.rows,
    fields: answer.fields,
    rowsAffected: answer.rowsAffected,
    servedBy: endpoint.member.endpoint.host?.of.id ?? endpoint.id,
    attempts: operation.attempts,
    elapsedMs: operation.now - operation.startedAt,
  };
  // Most results have neither: to spread what is absent would cost each call.
  if (lastInsertId === undefined && (command === undefined || !operation.raw)) return result;
  return {
    ...result,
    ...(lastInsertId === undefined ? undefined : { lastInsertId }),
    ...(operation.raw && command !== undefined ? { command } : undefined),
  };
}
