/**
 * Runs a statement in a read-only transaction: BEGIN, the statement, the release of advisory locks, and ROLLBACK, which
 * also discards any NOTIFY.
 *
 * After an error the server skips to the Sync. So the statement never runs without its BEGIN, and a failed transaction
 * stays open, which makes a transaction pooler keep the session until the locks are released. Requests pipelined after
 * a failed one fail at their BEGIN, and the last of them ends the transaction.
 *
 * @module
 */

import type { Failure } from "../../../../../src/model/failure.ts";
import type { PositionCheck } from "../../../../../src/model/replication-position.ts";
import { notRun } from "../../../../shared/postgres/protocol/failure.ts";
import { COMMAND, Step } from "../step.ts";
import { checkedRun } from "./position-check.ts";
import { leaveTransaction, type Run } from "./run.ts";
import type { StatementSender } from "./statement-sender.ts";
import { stepsFor } from "./with-settings.ts";
import { UNLOCK_ALL } from "../../../../../src/model/session-settings.ts";

/**
 * Ends a failed transaction and releases the advisory locks. The release runs in a new transaction block, which stays
 * open on an error. A pooler then cannot pass the session, with its locks, to another client.
 */
const cleanUp = (reset: string): string => `rollback; begin read only; ${reset}; rollback`;
const IN_FAILED_TRANSACTION = "25P02";

/**
 * Creates a `Run` that executes the statement read-only; the caller sends it. A transaction left open by a failure is
 * cleaned up before `settle` is called, unless later pipelined requests will end it.
 */
export function readOnlyRun(
  sender: StatementSender,
  step: Step,
  settle: (failure: Failure | undefined) => void,
  check?: PositionCheck,
): Run {
  const { pipeline } = sender;
  const command = (text: string): Step => new Step(text, [], COMMAND);
  const reset = step.options.reset ?? UNLOCK_ALL;
  const steps = [
    command("begin read only"),
    ...stepsFor(sender, step),
    command(reset),
    command("rollback"),
  ];
  return checkedRun(sender, steps, (failure, completed) => {
    const hasNotRun = completed === 0 && failure?.code === IN_FAILED_TRANSACTION;
    const outcome = hasNotRun ? notRun("usable") : failure;
    if (pipeline.last) return settle(outcome);
    leaveTransaction(sender, () => settle(outcome), cleanUp(reset));
  }, check);
}
