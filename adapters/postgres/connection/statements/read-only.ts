/**
 * A statement in a read-only transaction that is rolled back, so that it notifies nobody either: BEGIN, the statement, the
 * release of advisory locks and ROLLBACK.
 *
 * After an error the server skips all up to the Sync. So the statement never runs without its BEGIN, and a failed
 * transaction stays open: a pooler in transaction mode keeps the session for the round trip that releases the locks.
 * Among other callers' requests, those behind a failed one fail at their BEGIN, and the last one ends the transaction.
 *
 * @module
 */

import type { Failure } from "../../../../src/model/failure.ts";
import type { PositionCheck } from "../../../../src/model/place.ts";
import { notRun } from "../../protocol/failure.ts";
import { COMMAND, Step } from "../step.ts";
import { checkedRun } from "./position-check.ts";
import { ask, type Run } from "./run.ts";
import type { StatementSender } from "./statement-sender.ts";
import { stepsFor } from "./with-settings.ts";

const UNLOCK = "select pg_catalog.pg_advisory_unlock_all()";
/** In a transaction again: if the release fails, a pooler must not give the session to another client. */
const CLEAN_UP = `rollback; begin read only; ${UNLOCK}; rollback`;
const IN_FAILED_TRANSACTION = "25P02";

/** The run, not yet sent. When it settles, the transaction has ended or the connection is closed. */
export function readOnlyRun(
  sender: StatementSender,
  step: Step,
  settle: (failure: Failure | undefined) => void,
  check?: PositionCheck,
): Run {
  const { pipeline } = sender;
  const command = (text: string): Step => new Step(text, [], COMMAND);
  const steps = [
    command("begin read only"),
    ...stepsFor(sender, step),
    command(UNLOCK),
    command("rollback"),
  ];
  return checkedRun(sender, steps, (failure, completed) => {
    const hasNotRun = completed === 0 && failure?.code === IN_FAILED_TRANSACTION;
    // The end of a connection whose result is too large is no failure.
    const isTooLarge = step.limit?.exceeded !== undefined && (check === undefined || completed > 0);
    const outcome = hasNotRun ? notRun("usable") : isTooLarge ? undefined : failure;
    const isLeftOpen = pipeline.inTransaction && pipeline.last === undefined;
    if (!isLeftOpen || pipeline.state === "ended") return settle(outcome);
    ask(sender, CLEAN_UP, (refusal) => {
      if (refusal !== undefined) pipeline.destroy();
      settle(outcome);
    });
  }, check);
}
