/**
 * Checks that a replica has reached a required WAL position, by a query in the same request as the caller's statements.
 * A pooler switches servers only after ReadyForQuery, so the query and the statements reach the same server.
 *
 * The query may wait for the replica to catch up. It has its own transaction, so the statements take their snapshot
 * after that wait, at every isolation level. If the replica still lags, the statements run anyway and their outcome is
 * discarded. Stopping them would take an error, which would fill the server's log.
 *
 * @module
 */

import type { PositionCheck } from "../../../../../src/model/replication-position.ts";
import { isRefusal } from "../../../../shared/postgres/admin/internal-query.ts";
import {
  positionQuery,
  readServerPosition,
} from "../../../../shared/postgres/admin/replication-position.ts";
import { COMMAND, Step } from "../step.ts";
import { leaveTransaction, Run, type Settle } from "./run.ts";
import type { StatementSender } from "./statement-sender.ts";

/**
 * Creates a `Run` that executes the position query, if there is a `check`, and then the statements in `steps`. The
 * caller sends the run. With a `check`, no step may be a simple query.
 */
export function checkedRun(
  sender: StatementSender,
  steps: readonly Step[],
  settle: Settle,
  check: PositionCheck | undefined,
): Run {
  if (!check) return new Run(sender, steps, settle);
  const { pipeline } = sender;
  // Nothing would keep the query and the statements on one server.
  if (sender.status.isSequential) {
    return new Run(
      sender,
      [new Step("select", [], COMMAND)],
      (failure) => settle(failure ?? check.decline(), 0),
    );
  }
  const { text, params } = positionQuery(check);
  const positionStep = new Step(text, params, COMMAND);
  const ahead = [new Step("begin", [], COMMAND), positionStep, new Step("commit", [], COMMAND)];
  return new Run(sender, [...ahead, ...steps], (failure, completed) => {
    if (pipeline.state === "ended" && completed < ahead.length) return settle(failure, 0);
    const refusal = completed >= ahead.length
      ? check.judge(readServerPosition(positionStep.answer))
      : (isRefusal(failure) ? check.judge(undefined) : undefined) ?? failure;
    if (!refusal || failure?.connection === "broken") {
      return settle(failure, refusal ? 0 : completed - ahead.length);
    }
    leaveTransaction(sender, () => settle(refusal, 0));
  });
}
