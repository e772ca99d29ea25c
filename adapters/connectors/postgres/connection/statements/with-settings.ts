/**
 * Runs a statement with a holdfast session's settings, which a preceding query applies for one transaction. Usually
 * that query shares the statement's request and implicit transaction (`statement-sender.ts`). Three cases need an
 * explicit transaction block:
 *
 * - A procedure could commit the implicit transaction, and continue without the settings.
 * - A simple query is a separate request.
 * - A proxy guarantees the same server session only within a transaction block. PgBouncer is the exception: it keeps
 *   the session until ReadyForQuery, and refuses a block in statement mode.
 *
 * @module
 */

import type { Failure } from "../../../../../src/model/failure.ts";
import type { PositionCheck } from "../../../../../src/model/replication-position.ts";
import { COMMAND, Step } from "../step.ts";
import { checkedRun } from "./position-check.ts";
import { leaveTransaction, type Run } from "./run.ts";
import { isUnsafeAlone, settingsStep } from "./sequential.ts";
import type { StatementSender } from "./statement-sender.ts";

/**
 * The statements to send for `step`. Settings can only be sent with an extended-protocol statement. So if a simple
 * query still needs its settings, an empty SELECT goes first to carry them.
 */
export function stepsFor(sender: StatementSender, step: Step): Step[] {
  const before = step.isSimple && settingsStep(sender, step);
  return before ? [before, step] : [step];
}

/**
 * Creates a `Run` that executes one statement; the caller sends it. If it needs a transaction block and none
 * is open, the statement is wrapped in BEGIN and COMMIT, with a ROLLBACK after a failure.
 */
export function statementRun(
  sender: StatementSender,
  step: Step,
  settle: (failure: Failure | undefined) => void,
  check?: PositionCheck,
): Run {
  const { pipeline, status, isHyperdrive } = sender;
  const { safety = "write", settings, mayCommit = false } = step.options;
  const steps = stepsFor(sender, step);
  const needsBlock = !pipeline.inTransaction &&
    (settings === undefined
      ? isUnsafeAlone(sender, step)
      : mayCommit || step.isSimple || status.isSequential || isHyperdrive ||
        (status.isPooled && !status.isPgBouncer));
  if (!needsBlock) return checkedRun(sender, steps, settle, check);
  const commit = new Step("commit", [], { ...COMMAND, safety });
  return checkedRun(sender, [new Step("begin", [], COMMAND), ...steps, commit], (failure) => {
    if (step.result) step.result.warning ??= commit.result?.warning;
    leaveTransaction(sender, () => settle(failure));
  }, check);
}
