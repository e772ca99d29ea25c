/**
 * A statement with a session's settings. Mostly their query is written with the statement's own messages
 * (`statement-sender.ts`), and both share the implicit transaction of the request. These are the other cases:
 *
 * - A procedure could commit that transaction, and go on without the settings. In a transaction block it cannot.
 * - A simple query is a request of its own, so a block has to hold the settings for it.
 * - Hyperdrive promises one session only to a block.
 *
 * @module
 */

import type { Failure } from "../../../../src/model/failure.ts";
import type { PositionCheck } from "../../../../src/model/place.ts";
import { COMMAND, Step } from "../step.ts";
import { checkedRun } from "./position-check.ts";
import { ask, type Run } from "./run.ts";
import type { StatementSender } from "./statement-sender.ts";

/** The step, behind one that takes the settings along if it cannot do that itself. */
export function stepsFor(sender: StatementSender, step: Step): Step[] {
  const settings = step.isSimple ? sender.missingSettings(step) : undefined;
  return settings ? [new Step("select", [], { ...COMMAND, settings }), step] : [step];
}

/** The run of one statement, with settings or without, not yet sent. It leaves no transaction of its own open. */
export function statementRun(
  sender: StatementSender,
  step: Step,
  settle: (failure: Failure | undefined) => void,
  check: PositionCheck | undefined,
): Run {
  const { pipeline } = sender;
  const { settings, mayCommit = false, safety = "write" } = step.options;
  const steps = stepsFor(sender, step);
  const needsBlock = settings !== undefined && (mayCommit || step.isSimple || sender.isHyperdrive);
  if (!needsBlock || pipeline.inTransaction) return checkedRun(sender, steps, settle, check);
  const commit = new Step("commit", [], { ...COMMAND, safety });
  return checkedRun(sender, [new Step("begin", [], COMMAND), ...steps, commit], (failure) => {
    if (step.result !== undefined) step.result.warning ??= commit.result?.warning;
    if (!pipeline.inTransaction || pipeline.state === "ended") return settle(failure);
    ask(sender, "rollback", (refusal) => {
      if (refusal !== undefined) pipeline.destroy();
      settle(failure);
    });
  }, check);
}
