/**
 * Statements behind a pooler, with the question for the server's position ahead of them in the same request. A pooler
 * lends another server only after ReadyForQuery, so both reach the same one.
 *
 * The question has a transaction of its own: the statements get a snapshot from after its wait at every isolation level,
 * and begin and fail as they do by themselves. They run also on a replica that is late, and their outcome is dropped
 * then: only an error could stop them, which the server would log.
 *
 * @module
 */

import type { PositionCheck } from "../../../../src/model/place.ts";
import { isRefusal } from "../../admin/ask.ts";
import { placeOf, positionQuery } from "../../admin/replication-position.ts";
import { COMMAND, Step } from "../step.ts";
import { ask, Run, type Settle } from "./run.ts";
import type { StatementSender } from "./statement-sender.ts";

/** The run, not yet sent. None of the steps may be a simple query. */
export function checkedRun(
  sender: StatementSender,
  steps: readonly Step[],
  settle: Settle,
  check: PositionCheck | undefined,
): Run {
  if (check === undefined) return new Run(sender, steps, settle);
  const { pipeline } = sender;
  const { text, params } = positionQuery(check);
  const question = new Step(text, params, COMMAND);
  const ahead = [new Step("begin", [], COMMAND), question, new Step("commit", [], COMMAND)];
  return new Run(sender, [...ahead, ...steps], (failure, completed) => {
    if (pipeline.state === "ended" && completed < ahead.length) return settle(failure, 0);
    const refusal = completed >= ahead.length
      ? check.judge(placeOf(question.answer))
      : (isRefusal(failure) ? check.judge(undefined) : undefined) ?? failure;
    if (refusal === undefined || failure?.connection === "broken") {
      return settle(failure, refusal === undefined ? completed - ahead.length : 0);
    }
    if (!pipeline.inTransaction) return settle(refusal, 0);
    ask(sender, "rollback", (lost) => {
      if (lost !== undefined) pipeline.destroy();
      settle(refusal, 0);
    });
  });
}
